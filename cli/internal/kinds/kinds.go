package kinds

import (
	"slices"
	"strings"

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
		for _, read := range k.Reads {
			verbs = append(verbs, readCommand(k, read))
		}
		if k.KeepsDeleted {
			verbs = append(verbs, listDeletedCommand(k), undeleteCommand(k))
		}
		if own := k.Additions().Commands; own != nil {
			for _, cmd := range own(k) {
				verbs = slices.DeleteFunc(verbs, func(generic *cobra.Command) bool { return generic.Name() == cmd.Name() })
				verbs = append(verbs, cmd)
			}
		}
		group := a.Group(k.Name, "Manage "+k.PluralNoun(), verbs...)
		group.Long = group.Short + ". " + k.Summary + "."
		switch {
		case k.IsHidden():
			group.Long += " These commands need an operator token."
		case k.OpsScope:
			group.Long += " Tenants can list and get them. The other commands need an operator token."
		}
		if scope, isScoped := k.NameScope(); isScoped {
			parent, _ := a.Kind(scope.Ref)
			group.Long += " A name is unique within its " + parent.Noun + ". If several have the same name, use " +
				strings.ToUpper(parent.Name) + "/NAME."
		}
		groups = append(groups, group)
	}
	return groups
}

func ListCommand(a *command.App) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "kinds", Short: "List the kinds of resources that the server has registered", Args: a.WantArgs(0, 0, ""),
		Long: "List the registered kinds of resources. Each has a command of the same name. " +
			"VMs, volumes and operator-scope kinds are listed only with --all, and other built-in resources, such as images, are not listed.",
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
			list := c.Kinds
			if all {
				list = c.AllKinds
			}
			kinds, err := list(cmd.Context())
			return command.ListPage(a, "kinds", kindListing, v1.Page[v1.Kind]{Items: kinds}, err)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "also describe VMs, volumes and operator-scope kinds")
	return cmd
}
