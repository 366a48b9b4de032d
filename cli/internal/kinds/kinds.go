package kinds

import (
	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Commands returns one command group for each registered kind.
func Commands(a *command.App) (groups []*cobra.Command) {
	for _, descriptor := range a.Kinds {
		k := command.Kind{Kind: descriptor, App: a}
		verbs := []*cobra.Command{listCommand(k), getCommand(k), explainCommand(k), historyCommand(k)}
		for _, verb := range k.Verbs {
			verbs = append(verbs, verbCommand(k, verb))
		}
		if own := k.Additions().Commands; own != nil {
			verbs = append(verbs, own(k)...)
		}
		group := a.Group(k.Name, "Manage "+k.PluralNoun(), verbs...)
		group.Long = group.Short + ". " + k.Summary + "."
		groups = append(groups, group)
	}
	return groups
}

func ListCommand(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "kinds", Short: "List the kinds of resources that the server has registered", Args: a.WantArgs(0, 0, ""),
		Long: "List the registered kinds of resources. Each has a command of the same name. Built-in resources, such as VMs and images, are not listed.",
		Example: command.Examples(command.Example("List the kinds", "kinds"),
			command.Example("Print their fields and operations", "kinds -o yaml")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			t, err := a.SignedIn()
			if err != nil {
				return err
			}
			c, err := a.Connect(t)
			if err != nil {
				return err
			}
			kinds, err := c.Kinds(cmd.Context())
			return command.ListPage(a, "kinds", kindListing, v1.Page[v1.Kind]{Items: kinds}, err)
		},
	}
}
