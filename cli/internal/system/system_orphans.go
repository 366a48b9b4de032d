package system

import (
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
		{Head: "PROVIDER", Cell: func(_ *command.App, o v1.ProviderOrphan) string { return o.Provider }},
	},
}

func systemOrphans(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "orphans", Short: "List the providers' objects that the database has no record of", Args: a.WantArgs(0, 0, ""),
		Long: "List the network and DNS objects and the storage keys that have this installation's mark and no record in the database, " +
			"as of the last drift scan. The command fails until every provider has been scanned after a restore. " +
			"The setting provider.remove_orphans removes the orphans.",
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
		Message: "the orphans of " + strings.Join(list.Uncompared, ", ") + " are unknown, because no comparison has finished since the restore",
		Hint:    "a comparison begins once HCP has left observe mode, no freeze covers everything, and the provider is reachable",
	}
}
