package image

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func imageArtefact(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "artefact IMAGE", Short: "Register or upload an image's artifact on one cluster (operators)", Args: a.WantArgs(1, 1, "image"),
		Long: "Register an artifact that already exists on a cluster, such as a template. With --file, stream an uncompressed qcow2 or raw disk " +
			"to the cluster without storing it in HCP. The artifact replaces the previous one for new VMs on that cluster.",
		Example: command.Examples(
			command.Example("register a Proxmox VE template by its VMID", "image artefact tiny --cluster pve-a --artefact 9000"),
			command.Example("upload a file directly to a cluster", "image artefact tiny --cluster lab --file tiny.img")),
		ValidArgsFunction: a.CompleteOne(a.ImageNames),
	}
	cluster := cmd.Flags().String("cluster", "", "cluster name, ID or LRN (required)")
	artefact := cmd.Flags().String("artefact", "", "the image's reference on that cluster (or --file)")
	file := cmd.Flags().String("file", "", "image file to upload (or --artefact)")
	a.CompleteFlag(cmd, "cluster", a.ClusterNames)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *cluster == "" {
			return failure.Usage("missing_flag", "hcpctl image artefact requires --cluster")
		}
		if (*artefact == "") == (*file == "") {
			return failure.Usage("missing_flag", "hcpctl image artefact requires exactly one of --artefact and --file")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		var image v1.OpsImage
		if *file == "" {
			image, err = o.SetArtefact(cmd.Context(), args[0], *cluster, *artefact, client.WithKey(key))
			return command.Changed(a, "image", args[0], "artefact", key, opsImageListing, image, err)
		}
		f, err := openImage(cmd.Context(), a, *file)
		if err != nil {
			return err
		}
		defer f.Close()
		a.Note("Sending %s, %d MiB.", *file, display.Mebibytes(f.size))
		image, err = o.UploadArtefact(cmd.Context(), args[0], *cluster, f.content(), f.size, client.WithKey(key))
		if isGatewayBodyLimit(err) {
			failed := a.About("image", args[0], "artefact").Failed(err)
			failed.Hint = "use hcpctl image import, which uploads in chunks, or run this command directly against a node"
			return failed
		}
		return command.Changed(a, "image", args[0], "artefact", key, opsImageListing, image, err)
	}
	return cmd
}
