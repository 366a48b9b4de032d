package image

import (
	"cmp"
	"context"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/checksum"
)

func imageImport(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "import FILE|URL", Aliases: []string{"upload"}, Short: "Import an image and copy it to the clusters (operators)",
		Args: a.WantArgs(1, 1, "image file or URL"),
		Long: "Import an image from a file or a URL and copy it to the clusters. The disk can be qcow2, raw, VMDK, VHDX, VHD or VDI, on its own or " +
			"in an OVA or tar archive, and compressed with xz, gzip, bzip2 or zstd. An ISO 9660 or UDF file becomes an ISO image. The checksum applies to the file as published. " +
			"If FILE is - or a pipe, hcpctl first copies it to a temporary file. To resume an interrupted import, run the same command again.",
		Example: command.Examples(command.Example("upload a file", "image import debian-13.qcow2.xz"),
			command.Example("set the name, version and clusters", "image import erp.ova --name erp --version 7 --cluster lab --cluster pve-a"),
			command.Example("read from standard input", "image import - --name erp < erp.qcow2"),
			command.Example("download from a URL",
				"image import https://images.example.org/debian-13.qcow2 --checksum https://images.example.org/SHA512SUMS"),
			command.Example("publish a new version under an existing name", "image import debian-13.qcow2 --new-version")),
	}
	in := v1.CreateImage{}
	cmd.Flags().StringVar(&in.Name, "name", "", "image name (default: the file name without its extensions)")
	cmd.Flags().StringVar(&in.Version, "version", "1", "image version; with --new-version, the default is the next number")
	cmd.Flags().BoolVar(&in.NewVersion, "new-version", false, "if the name exists, import a new version that takes over the name when it is ready")
	cmd.Flags().StringVar(&in.Checksum, "checksum", "", "SHA-256 or SHA-512: a digest, a checksum line, or the path or URL of a checksum file; required for a URL")
	cmd.Flags().StringVar(&in.SHA256, "sha256", "", "like --checksum, but SHA-256 only")
	cmd.Flags().StringVar((*string)(&in.Firmware), "firmware", string(hcp.FirmwareBIOS), "bios or uefi; an OVA or the current version overrides the default")
	osFlag(cmd, &in.OS)
	cmd.Flags().IntVar(&in.MinDiskGiB, "min-disk-gib", 0, "minimum disk size in GiB; raised to the image's virtual size")
	cmd.Flags().IntVar(&in.MinMemoryMiB, "min-memory-mib", 0, "minimum memory in MiB")
	cmd.Flags().StringArrayVar(&in.Orgs, "org", nil, "organization that can use the image, repeatable (default: all, or those of the current version)")
	cmd.Flags().StringVar((*string)(&in.Format), "format", "", "raw: accept a disk without a partition table (default: detect the format)")
	cmd.Flags().StringArrayVar(&in.Clusters, "cluster", nil, "cluster to copy the image to, repeatable (default: all that support image import)")
	a.CompleteFlag(cmd, "cluster", a.ClusterNames)
	noWait := cmd.Flags().Bool("no-wait", false, "do not wait for a download or for the copies to the clusters")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		file := filepath.Base(args[0])
		if checksum.IsURL(args[0]) {
			in.URL, file = args[0], checksum.FileOfURL(args[0])
		}
		if in.Name == "" && isUnnamedPipe(args[0]) {
			return failure.Usage("missing_flag", "an import from a pipe requires --name")
		}
		name := nameOfFile(file)
		if in.Format == "" { // A hybrid ISO that is imported as a raw disk keeps the name that earlier releases gave it.
			name = strings.TrimSuffix(strings.TrimSuffix(name, ".iso"), ".ISO")
		}
		in.Name = cmp.Or(in.Name, name)
		if !cmd.Flags().Changed("firmware") { // The server takes it from an OVA or the current version.
			in.Firmware = ""
		}
		want, err := wantedChecksum(cmd.Context(), a, in, file)
		if err != nil {
			return err
		}
		i := importing{a: a, line: newTransferLine(a), in: in, hasVersion: cmd.Flags().Changed("version")}
		i.in.SHA256, i.in.Checksum = want.Hex, ""
		if in.URL == "" {
			if i.file, err = openImage(cmd.Context(), a, args[0]); err != nil {
				return err
			}
			defer i.file.Close()
			i.in.SizeBytes = i.file.size
			if i.in.SHA256, err = sumOf(i.file.content(), want); err != nil {
				return err
			}
		} else if want.Algorithm == checksum.SHA512 {
			i.in.SHA256, i.in.Checksum = "", want.Hex
		}
		if i.ops, err = a.Ops(); err != nil {
			return err
		}
		image, err := i.run(cmd.Context(), !*noWait)
		i.line.end()
		if err != nil {
			return a.About("image", in.Name, "import").Failed(err)
		}
		return command.ShowOne(a, opsImageListing, image)
	}
	return cmd
}

// wantedChecksum resolves the checksum flags. The result is zero for an upload without one.
func wantedChecksum(ctx context.Context, a *command.App, in v1.CreateImage, file string) (checksum.Sum, error) {
	switch {
	case in.SHA256 != "" && in.Checksum != "":
		return checksum.Sum{}, failure.Usage("not_both", "--checksum and --sha256 are mutually exclusive")
	case in.Checksum != "":
		return findChecksum(ctx, a, in.Checksum, file, checksum.Any)
	case in.SHA256 != "":
		sum, err := findChecksum(ctx, a, in.SHA256, file, checksum.SHA256)
		if e := hcp.AsError(err); err != nil && e.Reason == checksum.ReasonSHA512 {
			err = e.WithHint("pass it with --checksum instead of --sha256")
		}
		return sum, err
	case in.URL != "":
		return checksum.Sum{}, failure.Usage("missing_flag", "an import from a URL requires --checksum or --sha256")
	}
	return checksum.Sum{}, nil
}

// nameOfFile is the file name without the extensions of compression, archives and disks.
// Scripts rely on the names that earlier releases derived, so the order matters and .vhd stays.
func nameOfFile(file string) string {
	for extension := range strings.FieldsSeq(".gz .xz .bz2 .zst .tgz .txz .tar .ova .vdi .qcow2 .img .raw .vmdk .vhdx") {
		file = strings.TrimSuffix(file, extension)
	}
	return file
}

// importing is one run of image import.
type importing struct {
	a    *command.App
	ops  *client.Ops
	line *transferLine
	in   v1.CreateImage
	file *imageFile // nil: the server fetches it
	// hasVersion is false if in.Version is the default.
	hasVersion bool
}

func (i importing) run(ctx context.Context, wait bool) (v1.OpsImage, error) {
	image, was, err := i.begin(ctx)
	if err != nil {
		return image, err
	}
	if i.file != nil && image.State == hcp.ImageImporting {
		if image, err = i.send(ctx, image); err != nil {
			return image, err
		}
		if image, err = i.awaitUnpacking(ctx, image); err != nil {
			return image, err
		}
	}
	if !wait {
		return image, nil
	}
	if was && image.State.IsUsable() { // the clusters that are named now may be others
		if image, err = i.ops.DistributeImage(ctx, string(image.ID), i.in.Clusters); err != nil {
			return image, err
		}
	}
	return followImage(ctx, i.a, i.ops, i.line, image, i.in.Clusters)
}

// begin makes the image, or finds the one that an earlier run has begun.
func (i importing) begin(ctx context.Context) (image v1.OpsImage, was bool, err error) {
	image, err = i.ops.GetImage(ctx, i.in.Name)
	switch {
	case command.IsMissing(err), err == nil && (image.State == hcp.ImageFailed || image.Name+"@"+image.Version == i.in.Name):
		image, err = createImage(ctx, i.ops, i.in) // It replaces a failed import.
		return image, false, err
	case err != nil:
		return image, false, err
	case i.in.NewVersion:
		return i.beginVersion(ctx, image)
	case !i.hasFile(image):
		return image, true, hcp.Errorf(hcp.CodeConflict, "name_taken", "an image named %q already exists with a different file", i.in.Name).
			WithHint("choose another name with --name, or import the file as a new version with --new-version")
	case image.File == nil:
		return image, true, hcp.Errorf(hcp.CodeConflict, "name_taken", "an image named %q already exists, and HCP does not store its file", i.in.Name).
			WithHint("use --name or --new-version, or upload the file to one cluster with hcpctl image artefact")
	case image.State == hcp.ImageImporting:
		i.a.Note("Resuming the import.")
	default:
		i.a.Note("The image already has this file.")
	}
	return image, true, nil
}

func importFailed(image v1.OpsImage) error {
	e := hcp.Errorf(hcp.CodeConflict, "import_failed", "the import failed").WithHint("correct the cause and import the image again")
	if image.Fault != nil {
		e.Message += ": " + image.Fault.Message
		e.Hint = cmp.Or(image.Fault.Hint, e.Hint)
	}
	return e
}

func isUnpacking(image v1.OpsImage) bool {
	f := image.File
	return image.State == hcp.ImageImporting && f != nil && f.SizeBytes > 0 && f.Offset == f.SizeBytes
}

// awaitUnpacking reports a refused archive with the same error as a refused plain disk.
func (i importing) awaitUnpacking(ctx context.Context, image v1.OpsImage) (_ v1.OpsImage, err error) {
	for isUnpacking(image) {
		i.line.say("unpacking")
		if image, err = pollImage(ctx, i.a, i.ops, image); err != nil {
			return image, err
		}
	}
	if f := image.Fault; image.State == hcp.ImageFailed && f != nil {
		return image, &hcp.Error{Code: f.Code, Reason: f.Reason, Message: f.Message, Hint: f.Hint, Details: f.Details}
	}
	return image, nil
}
