package cli

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (a *app) imageArtefact() *cobra.Command {
	cmd := &cobra.Command{
		Use: "artefact IMAGE", Short: "Register or upload an image's artifact on one cluster (operators)", Args: a.wantArgs(1, 1, "image"),
		Long: "Register an artifact that already exists on a cluster, such as a template. With --file, stream an uncompressed qcow2 or raw disk " +
			"to the cluster without storing it in HCP. The artifact replaces the previous one for new VMs on that cluster.",
		Example: examples(example{"register a Proxmox VE template by its VMID", "image artefact tiny --cluster pve-a --artefact 9000"},
			example{"upload a file directly to a cluster", "image artefact tiny --cluster lab --file tiny.img"}),
		ValidArgsFunction: a.completeOne(a.imageNames),
	}
	cluster := cmd.Flags().String("cluster", "", "cluster name, ID or LRN (required)")
	artefact := cmd.Flags().String("artefact", "", "the image's reference on that cluster (or --file)")
	file := cmd.Flags().String("file", "", "image file to upload (or --artefact)")
	a.completeFlag(cmd, "cluster", a.clusterNames)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *cluster == "" {
			return usage("missing_flag", "hcpctl image artefact requires --cluster")
		}
		if (*artefact == "") == (*file == "") {
			return usage("missing_flag", "hcpctl image artefact requires exactly one of --artefact and --file")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		var image v1.OpsImage
		if *file == "" {
			image, err = o.SetArtefact(cmd.Context(), args[0], *cluster, *artefact, client.WithKey(key))
			return changed(a, "image", args[0], "artefact", key, opsImageListing, image, err)
		}
		f, err := a.openImage(cmd.Context(), *file)
		if err != nil {
			return err
		}
		defer f.Close()
		a.note("Sending %s, %d MiB.", *file, mebibytes(f.size))
		image, err = o.UploadArtefact(cmd.Context(), args[0], *cluster, f.content(), f.size, client.WithKey(key))
		if isGatewayBodyLimit(err) {
			failed := a.about("image", args[0], "artefact").failed(err)
			failed.Hint = "use hcpctl image import, which uploads in chunks, or run this command directly against a node"
			return failed
		}
		return changed(a, "image", args[0], "artefact", key, opsImageListing, image, err)
	}
	return cmd
}

func mebibytes(n int64) int64 { return (n + 1<<20 - 1) >> 20 }
