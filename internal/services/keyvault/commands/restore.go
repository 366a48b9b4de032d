package commands

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

var restoredListing = command.Listing[v1.RestoredItem]{
	Noun: "restored keys or secrets", Name: func(r v1.RestoredItem) string { return r.ID },
	Columns: []command.Column[v1.RestoredItem]{
		{Head: "KIND", Keep: true, Cell: func(_ *command.App, r v1.RestoredItem) string { return r.Kind }},
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, r v1.RestoredItem) string { return r.Name }},
		{Head: "PROJECT", Keep: true, Cell: func(_ *command.App, r v1.RestoredItem) string { return string(r.Project) }},
		{Head: "OWNER", Cell: func(_ *command.App, r v1.RestoredItem) string { return r.Owner }},
		{Head: "STATE", Keep: true, Cell: func(_ *command.App, r v1.RestoredItem) string { return r.State }},
		{Head: "VERSION", Keep: true, Right: true, Cell: func(_ *command.App, r v1.RestoredItem) string { return strconv.Itoa(r.Version) }},
		{Head: "ROTATION WAS DUE", Keep: true, Cell: func(_ *command.App, r v1.RestoredItem) string { return display.YesNo(r.RotationWasDue) }},
		{Head: "VERSION AGE", IsWide: true, Cell: func(a *command.App, r v1.RestoredItem) string { return a.When(r.VersionCreatedAt) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, r v1.RestoredItem) string { return r.ID }},
	},
}

func restoredCommand(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "restored", Short: "List the keys and secrets that a restore may have set back (operators)", Args: a.WantArgs(0, 0, ""),
		Long: "List the keys and secrets that were in the backup from which HCP's database was restored. Each may have lost later " +
			"versions, and may have been disabled or deleted after the backup was taken.",
		Example: command.Examples(command.Example("List them", "key restored"),
			command.Example("Export the list for their owners", "key restored -o csv")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			items, err := command.Collect(client.All(func(token string) (v1.Page[v1.RestoredItem], error) {
				return o.RestoredKeys(cmd.Context(), command.MaxPage, token)
			}), 0)
			return command.ListPage(a, "key", restoredListing, v1.Page[v1.RestoredItem]{Items: items}, err)
		},
	}
}

type acknowledgement struct {
	Acknowledged bool `json:"acknowledged"`
	DryRun       bool `json:"dry_run,omitempty"`
}

func acknowledgeCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "acknowledge-restore", Short: "Record that the restored keys and secrets have been reviewed (operators)",
		Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("Empty the list of hcpctl key restored", "key acknowledge-restore"),
			command.Example("Skip the confirmation", "key acknowledge-restore --yes")),
	}
	keyFlag, yes := command.KeyFlag(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		const consequence = "hcpctl key restored will list nothing afterwards. This cannot be undone."
		if err := a.Confirm(*yes, "key acknowledge-restore", []string{"keys and secrets"}, "all", consequence); err != nil {
			return err
		}
		key := a.Key(keyFlag)
		if err := o.AcknowledgeRestoredKeys(cmd.Context(), client.WithKey(key)); err != nil {
			return a.About("key", "", cmd.Name()).WithKey(key).Failed(err)
		}
		text := "The restore is acknowledged.\n"
		if a.IsDryRun {
			text = "The restore would be acknowledged.\n"
		}
		return show(a, acknowledgement{!a.IsDryRun, a.IsDryRun}, []byte(text))
	}
	return cmd
}
