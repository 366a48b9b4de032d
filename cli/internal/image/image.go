package image

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/checksum"
)

func Commands(a *command.App) *cobra.Command {
	tenant := command.Reads[v1.Image]{
		App:     a,
		Noun:    "image",
		Listing: imageListing,
		List:    command.OfProject(a, (*client.Project).ListImages),
		Get:     command.OneOfProject(a, (*client.Project).GetImage),
	}
	ops := command.Reads[v1.OpsImage]{
		App:     a,
		Noun:    "image",
		Listing: opsImageListing,
		List:    command.OfOps(a, (*client.Ops).ListImages),
		Get:     command.OneOfOps(a, (*client.Ops).GetImage),
	}
	return a.Group("image", "Manage images",
		a.ListCommand("List images", tenant, ops, command.Example("list the available images", "image list"),
			command.Example("include checksums, as JSON", "image list -o json")),
		a.GetCommand("image", "Show images", tenant, ops, command.Example("show an image", "image get tiny"),
			command.Example("show all fields", "image get tiny -o yaml")),
		imageCreate(a), imageImport(a), imageDistribute(a), imageArtefact(a), imageUpdate(a),
		imageState(a, "deprecate", "Mark images as deprecated; they remain usable", hcp.ImageDeprecated),
		imageState(a, "retire", "Retire images so that no new VM can use them", hcp.ImageRetired),
		imageState(a, "activate", "Reactivate deprecated or retired images", hcp.ImageActive),
		a.DeleteCommand("image", "Delete images that no VM uses",
			"HCP deletes its record and its file. The artifacts on the clusters remain until an operator prunes them; see hcpctl "+
				"cluster prune-images.", a.ImageNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				if isOps, _ := a.IsOps(); isOps { // The command has already reported an error.
					return o.DeleteImage(ctx, name, key)
				}
				p, err := a.Project()
				if err != nil {
					return err
				}
				return p.DeleteImage(ctx, name, key)
			},
			command.Example("delete after confirmation", "image delete old"),
			command.Example("delete an earlier version without a prompt", "image delete debian-13@1 --yes")))
}

func imageCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Register an image without importing a file (operators)", Args: a.WantArgs(1, 1, "image name"),
		Long: "Register an image that already exists on a cluster (--cluster and --artefact), or whose artifacts you add later with image artefact. " +
			"To import a file or a URL, use image import.",
		Example: command.Examples(
			command.Example("compute the checksum from a file", "image create tiny --version 1 --file tiny.img"),
			command.Example("register an artifact that exists on a cluster",
				"image create tiny --version 1 --sha256 4355a46b19d348dc2f57c046f8ef63d4538ebb936000f3c9ee954a27460dd865 --cluster lab "+
					"--artefact tiny-1")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	in := v1.CreateImage{}
	var file, firmware, cluster, artefact string
	cmd.Flags().StringVar(&in.Version, "version", "", "image version (required)")
	cmd.Flags().StringVar(&in.SHA256, "sha256", "", "SHA-256 of the image file, as a digest or a checksum line (or --file)")
	cmd.Flags().StringVar(&file, "file", "", "compute the SHA-256 from this file, without uploading it")
	cmd.Flags().StringVar(&firmware, "firmware", string(hcp.FirmwareBIOS), "bios or uefi; the firmware of a template overrides the default")
	osFlag(cmd, &in.OS)
	cmd.Flags().IntVar(&in.MinDiskGiB, "min-disk-gib", 0, "minimum disk size in GiB")
	cmd.Flags().IntVar(&in.MinMemoryMiB, "min-memory-mib", 0, "minimum memory in MiB")
	cmd.Flags().StringVar(&cluster, "cluster", "", "cluster that has the artifact")
	cmd.Flags().StringVar(&artefact, "artefact", "", "the image's reference on that cluster")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if in.Name = args[0]; cmd.Flags().Changed("firmware") {
			in.Firmware = hcp.Firmware(firmware)
		}
		switch {
		case in.Version == "":
			return failure.Usage("missing_flag", "hcpctl image create requires --version")
		case (in.SHA256 == "") == (file == ""):
			return failure.Usage("missing_flag", "hcpctl image create requires exactly one of --sha256 and --file")
		case (cluster == "") != (artefact == ""):
			return failure.Usage("missing_flag", "--cluster and --artefact must be used together")
		}
		if file != "" {
			sum, err := sumOfFile(a.ExpandHome(file), checksum.Sum{})
			if err != nil {
				return err
			}
			in.SHA256 = sum
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		image, err := createImage(cmd.Context(), o, in, client.WithKey(key))
		if err == nil && cluster != "" {
			id := string(image.ID)
			image, err = o.SetArtefact(cmd.Context(), id, cluster, artefact, client.WithKey(key))
			if err != nil && hcp.AsError(err).Reason == "firmware_mismatch" {
				_ = o.DeleteImage(cmd.Context(), id) // An image's firmware cannot change, so a retry needs its name.
			}
		}
		return command.Changed(a, "image", in.Name, "create", key, opsImageListing, image, err)
	}
	return cmd
}

// createImage also works with a server of an earlier release, which requires the firmware.
func createImage(ctx context.Context, o *client.Ops, in v1.CreateImage, opts ...client.CallOption) (v1.OpsImage, error) {
	image, err := o.CreateImage(ctx, in, opts...)
	if err != nil && in.Firmware == "" && hcp.AsError(err).Reason == "required" {
		in.Firmware = hcp.FirmwareBIOS
		return o.CreateImage(ctx, in, opts...)
	}
	return image, err
}

// osFlag is --os; the server says what it takes.
func osFlag(cmd *cobra.Command, os *hcp.OSKind) {
	cmd.Flags().StringVar((*string)(os), "os", "", "linux or windows; Windows guests get host names of at most 15 characters")
}

func imageState(a *command.App, verb, short string, state hcp.ImageState) *cobra.Command {
	return command.ChangeCommand(a, "image", verb, short+" (operators)", opsImageListing, a.ImageNames,
		func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (v1.OpsImage, error) {
			return o.UpdateImage(ctx, name, v1.UpdateImage{State: &state}, key)
		},
		command.Example(verb+" one image", "image "+verb+" tiny"), command.Example(verb+" several images", "image "+verb+" tiny old -o json"))
}

func imageUpdate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update IMAGE", Short: "Update an image's OS type, minimum sizes or visibility (operators)", Args: a.WantArgs(1, 1, "image"),
		Example: command.Examples(command.Example("Raise the minimum disk size", "image update tiny --min-disk-gib 2"),
			command.Example("Restrict the image to one organization", "image update tiny --org acme"),
			command.Example("Mark the image as Windows", "image update server-2025 --os windows")),
		ValidArgsFunction: a.CompleteOne(a.ImageNames),
	}
	disk := cmd.Flags().Int("min-disk-gib", 0, "minimum disk size in GiB")
	memory := cmd.Flags().Int("min-memory-mib", 0, "minimum memory in MiB")
	var os hcp.OSKind
	osFlag(cmd, &os)
	orgs := cmd.Flags().StringArray("org", nil, "organization that can see and use the image (repeatable; replaces the current list)")
	all := cmd.Flags().Bool("all-orgs", false, "make the image available to all organizations")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var in v1.UpdateImage
		switch {
		case *all && len(*orgs) > 0:
			return failure.Usage("invalid_flag", "--org and --all-orgs are mutually exclusive")
		case *all:
			in.Orgs = &[]string{}
		case len(*orgs) > 0:
			in.Orgs = orgs
		}
		if a.Given("min-disk-gib") {
			in.MinDiskGiB = disk
		}
		if a.Given("min-memory-mib") {
			in.MinMemoryMiB = memory
		}
		if a.Given("os") {
			in.OS = &os
		}
		if in == (v1.UpdateImage{}) {
			return failure.Usage("nothing_to_change", "nothing to change: specify --os, --min-disk-gib, --min-memory-mib, --org or --all-orgs")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := o.UpdateImage(cmd.Context(), args[0], in, client.WithKey(key))
		return command.Changed(a, "image", args[0], "update", key, opsImageListing, v, err)
	}
	return cmd
}
