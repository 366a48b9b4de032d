package cli

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) clusterPruneImages() *cobra.Command {
	cmd := &cobra.Command{
		Use: "prune-images CLUSTER", Short: "Delete unused image copies from a cluster", Args: a.wantArgs(1, 1, "cluster"),
		Long: "Delete the image copies that no image refers to and no disk depends on. HCP keeps copies that another cluster or " +
			"installation may use, and lists them with the reason. On Proxmox VE and vSphere, it deletes only ISOs, and lists unused templates.",
		Example: examples(example{"Show what would be deleted", "cluster prune-images lab --dry-run"},
			example{"Delete without a confirmation prompt", "cluster prune-images lab --yes"}),
		ValidArgsFunction: a.completeOne(a.clusterNames),
	}
	yes := confirmFlag(cmd)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		if err := a.confirm(*yes, "prune-images", args, "cluster", "HCP deletes the unused image copies from the hosts."); err != nil {
			return err
		}
		key := a.key(flag)
		page, err := o.PruneImages(cmd.Context(), args[0], client.WithKey(key))
		if err != nil {
			return a.about("cluster", args[0], "prune-images").withKey(key).failed(err)
		}
		return showMany(a, unusedArtefactListing, page.Items)
	}
	return cmd
}

var unusedArtefactListing = listing[hcp.UnusedArtefact]{
	noun: "unused image copies", name: func(u hcp.UnusedArtefact) string { return u.Artefact },
	columns: []column[hcp.UnusedArtefact]{
		{head: "ARTEFACT", keep: true, cell: func(_ *app, u hcp.UnusedArtefact) string { return u.Artefact }},
		{head: "HOST", cell: func(_ *app, u hcp.UnusedArtefact) string { return u.Host }},
		{head: "SIZE MIB", right: true, cell: func(_ *app, u hcp.UnusedArtefact) string { return strconv.FormatInt(mebibytes(u.SizeBytes), 10) }},
		{head: "RESULT", keep: true, cell: func(a *app, u hcp.UnusedArtefact) string {
			switch {
			case u.KeptBecause != "":
				return "kept: " + u.KeptBecause
			case a.isDryRun:
				return "would be deleted"
			}
			return "deleted"
		}},
	},
}
