package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/checksum"
)

func (a *app) imageCommands() *cobra.Command {
	tenant := reads[v1.Image]{a, "image", imageListing, ofProject(a, (*client.Project).ListImages), oneOfProject(a, (*client.Project).GetImage)}
	ops := reads[v1.OpsImage]{a, "image", opsImageListing, ofOps(a, (*client.Ops).ListImages), oneOfOps(a, (*client.Ops).GetImage)}
	return a.group("image", "Manage images",
		a.listCommand("List images", tenant, ops, example{"list the available images", "image list"}, example{"include checksums, as JSON", "image list -o json"}),
		a.getCommand("image", "Show images", tenant, ops, example{"show an image", "image get tiny"}, example{"show all fields", "image get tiny -o yaml"}),
		a.imageCreate(), a.imageImport(), a.imageDistribute(), a.imageArtefact(), a.imageUpdate(),
		a.imageState("deprecate", "Mark images as deprecated; they remain usable", hcp.ImageDeprecated),
		a.imageState("retire", "Retire images so that no new VM can use them", hcp.ImageRetired),
		a.imageState("activate", "Reactivate deprecated or retired images", hcp.ImageActive),
		a.deleteCommand("image", "Delete images that no VM uses", "HCP deletes its record and its file. The artifacts on the clusters remain until an operator prunes them; see hcpctl cluster prune-images.", a.imageNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				if isOps, _ := a.isOps(); isOps { // The command has already reported an error.
					return o.DeleteImage(ctx, name, key)
				}
				p, err := a.project()
				if err != nil {
					return err
				}
				return p.DeleteImage(ctx, name, key)
			},
			example{"delete after confirmation", "image delete old"}, example{"delete an earlier version without a prompt", "image delete debian-13@1 --yes"}))
}

func (a *app) imageCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Register an image without importing a file (operators)", Args: a.wantArgs(1, 1, "image name"),
		Long: "Register an image that already exists on a cluster (--cluster and --artefact), or whose artifacts you add later with image artefact. " +
			"To import a file or a URL, use image import.",
		Example: examples(
			example{"compute the checksum from a file", "image create tiny --version 1 --file tiny.img"},
			example{"register an artifact that exists on a cluster", "image create tiny --version 1 --sha256 4355a46b19d348dc2f57c046f8ef63d4538ebb936000f3c9ee954a27460dd865 --cluster lab --artefact tiny-1"}),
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
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if in.Name = args[0]; cmd.Flags().Changed("firmware") {
			in.Firmware = hcp.Firmware(firmware)
		}
		switch {
		case in.Version == "":
			return usage("missing_flag", "hcpctl image create requires --version")
		case (in.SHA256 == "") == (file == ""):
			return usage("missing_flag", "hcpctl image create requires exactly one of --sha256 and --file")
		case (cluster == "") != (artefact == ""):
			return usage("missing_flag", "--cluster and --artefact must be used together")
		}
		if file != "" {
			sum, err := sumOfFile(a.expandHome(file), checksum.Sum{})
			if err != nil {
				return err
			}
			in.SHA256 = sum
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		image, err := createImage(cmd.Context(), o, in, client.WithKey(key))
		if err == nil && cluster != "" {
			id := string(image.ID)
			image, err = o.SetArtefact(cmd.Context(), id, cluster, artefact, client.WithKey(key))
			if err != nil && hcp.AsError(err).Reason == "firmware_mismatch" {
				_ = o.DeleteImage(cmd.Context(), id) // An image's firmware cannot change, so a retry needs its name.
			}
		}
		return changed(a, "image", in.Name, "create", key, opsImageListing, image, err)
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

func (a *app) imageState(verb, short string, state hcp.ImageState) *cobra.Command {
	return changeCommand(a, "image", verb, short+" (operators)", opsImageListing, a.imageNames,
		func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (v1.OpsImage, error) {
			return o.UpdateImage(ctx, name, v1.UpdateImage{State: &state}, key)
		},
		example{verb + " one image", "image " + verb + " tiny"}, example{verb + " several images", "image " + verb + " tiny old -o json"})
}
