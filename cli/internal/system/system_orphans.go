package system

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var orphanListing = command.Listing[v1.ProviderOrphan]{
	Noun: "orphans", Name: func(o v1.ProviderOrphan) string { return o.ID },
	Columns: []command.Column[v1.ProviderOrphan]{
		{Head: "ID", Keep: true, Cell: func(_ *command.App, o v1.ProviderOrphan) string { return o.ID }},
		{Head: "KIND", Keep: true, Cell: func(_ *command.App, o v1.ProviderOrphan) string { return o.Kind }},
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, o v1.ProviderOrphan) string { return o.Name }},
		{Head: "PROJECT", Keep: true, Cell: func(_ *command.App, o v1.ProviderOrphan) string { return cmp.Or(o.ProjectName, string(o.Project)) }},
		{Head: "OWNER", Cell: func(_ *command.App, o v1.ProviderOrphan) string { return o.Owner }},
		{Head: "PART OF", Cell: func(_ *command.App, o v1.ProviderOrphan) string { return o.Parent }},
		{Head: "PROVIDER", Cell: func(_ *command.App, o v1.ProviderOrphan) string { return o.Provider }},
		{Head: "OBSTACLE", Keep: true, Cell: func(_ *command.App, o v1.ProviderOrphan) string { return o.Obstacle }},
		{Head: "CREATED", IsWide: true, Cell: func(a *command.App, o v1.ProviderOrphan) string { return a.When(o.CreatedAt) }},
	},
}

func systemOrphans(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "orphans", Short: "List what HCP has created and has no record of", Args: a.WantArgs(0, 0, ""),
		Long: "List what this installation has created and its database has no record of, as after a restore, with the former owners. " +
			"That covers the records in the recovery log, and the VMs, volumes, networks, DNS zones, buckets, shares and queues " +
			"at the providers. The command fails while a provider has not been compared.",
		Example: command.Examples(command.Example("List the orphans", "system orphans"),
			command.Example("Print only the IDs", "system orphans -o name")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			list, err := o.ListProviderOrphans(cmd.Context())
			if err != nil {
				return a.About("system", "", "list").Failed(err)
			}
			return showOrphans(a, list)
		},
	}
}

// showOrphans fails if the list may be incomplete, so that no script takes it for the absence of orphans.
func showOrphans(a *command.App, list v1.ProviderOrphans) error {
	if len(list.Uncompared) == 0 {
		return command.ShowMany(a, orphanListing, list.Items)
	}
	if len(list.Items) > 0 {
		if err := command.ShowMany(a, orphanListing, list.Items); err != nil {
			return err
		}
	}
	return &failure.Error{
		Code: hcp.CodeUnavailable, Reason: "not_compared", Try: "hcpctl system status",
		Message: "the orphans of " + strings.Join(list.Uncompared, ", ") + " are unknown, because no comparison has finished",
		Hint:    "a provider must be reachable; networks, DNS zones and storage keys are compared once HCP has left observe mode",
	}
}
