package system

import (
	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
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
			"as of the last drift scan. The setting provider.remove_orphans removes them.",
		Example: command.Examples(command.Example("List the orphans", "system orphans"),
			command.Example("Print only the IDs", "system orphans -o name")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			page, err := o.ListProviderOrphans(cmd.Context())
			return command.ListPage(a, "system", orphanListing, page, err)
		},
	}
}
