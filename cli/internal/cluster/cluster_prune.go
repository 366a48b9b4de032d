package cluster

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

func clusterPruneImages(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "prune-images CLUSTER", Short: "Delete unused image copies from a cluster", Args: a.WantArgs(1, 1, "cluster"),
		Long: "Delete the image copies that no image refers to and no disk depends on. HCP keeps copies that another cluster or " +
			"installation may use, and lists them with the reason. On Proxmox VE and vSphere, it deletes only ISOs, and lists unused templates.",
		Example: command.Examples(command.Example("Show what would be deleted", "cluster prune-images lab --dry-run"),
			command.Example("Delete without a confirmation prompt", "cluster prune-images lab --yes")),
		ValidArgsFunction: a.CompleteOne(a.ClusterNames),
	}
	yes := command.ConfirmFlag(cmd)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		if err := a.Confirm(*yes, "prune-images", args, "cluster", "HCP deletes the unused image copies from the hosts."); err != nil {
			return err
		}
		key := a.Key(flag)
		page, err := o.PruneImages(cmd.Context(), args[0], client.WithKey(key))
		if err != nil {
			return a.About("cluster", args[0], "prune-images").WithKey(key).Failed(err)
		}
		return command.ShowMany(a, unusedArtefactListing, page.Items)
	}
	return cmd
}

var unusedArtefactListing = command.Listing[hcp.UnusedArtefact]{
	Noun: "unused image copies", Name: func(u hcp.UnusedArtefact) string { return u.Artefact },
	Columns: []command.Column[hcp.UnusedArtefact]{
		{Head: "ARTEFACT", Keep: true, Cell: func(_ *command.App, u hcp.UnusedArtefact) string { return u.Artefact }},
		{Head: "HOST", Cell: func(_ *command.App, u hcp.UnusedArtefact) string { return u.Host }},
		{Head: "SIZE MIB", Right: true, Cell: func(_ *command.App, u hcp.UnusedArtefact) string {
			return strconv.FormatInt(display.Mebibytes(u.SizeBytes), 10)
		}},
		{Head: "RESULT", Keep: true, Cell: func(a *command.App, u hcp.UnusedArtefact) string {
			switch {
			case u.KeptBecause != "":
				return "kept: " + u.KeptBecause
			case a.IsDryRun:
				return "would be deleted"
			}
			return "deleted"
		}},
	},
}
