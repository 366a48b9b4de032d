package kinds

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// deleteConsequence is what the confirmation of a delete says.
func deleteConsequence(k command.Kind) string {
	if len(k.CopyOf) > 0 {
		return "All data that it keeps is lost for good, and it may be the only copy. This cannot be undone."
	}
	if !k.KeepsDeleted {
		return "This cannot be undone."
	}
	return "It stops working now. hcpctl " + k.Name + " undelete brings it back until its waiting period ends. Then it is destroyed for good."
}

// deletedListing goes by IDs, because several deleted resources may have had the same name.
func deletedListing(k command.Kind) command.Listing[v1.DeletedResource] {
	type row = v1.DeletedResource
	return command.Listing[row]{
		Noun: "deleted " + k.PluralNoun(), Name: func(r row) string { return r.ID },
		Columns: []command.Column[row]{
			{Head: "NAME", Keep: true, Cell: func(_ *command.App, r row) string { return r.Name }},
			{Head: "ID", Keep: true, Cell: func(_ *command.App, r row) string { return r.ID }},
			{Head: "DELETED", Cell: func(a *command.App, r row) string { return a.When(r.DeletedAt) }},
			{Head: "PURGE AT", Keep: true, Cell: func(_ *command.App, r row) string { return r.PurgeAt.UTC().Format(time.RFC3339) }},
			{Head: "DELETED BY", IsWide: true, Cell: func(_ *command.App, r row) string { return r.DeletedBy }},
		},
	}
}

func listDeleted(ctx context.Context, k command.Kind) ([]v1.DeletedResource, error) {
	resources, err := k.Resources("")
	if err != nil {
		return nil, err
	}
	return command.Collect(client.All(func(token string) (v1.Page[v1.DeletedResource], error) {
		return resources.Deleted(ctx, command.MaxPage, token)
	}), 0)
}

func listDeletedCommand(k command.Kind) *cobra.Command {
	return &cobra.Command{
		Use: "list-deleted", Short: "List the deleted " + k.PluralNoun() + " that can be undeleted, newest first", Args: k.App.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("Show when each is destroyed", k.Name+" list-deleted"),
			command.Example("Print their IDs", k.Name+" list-deleted -o name")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			items, err := listDeleted(cmd.Context(), k)
			return command.ListPage(k.App, k.Name, deletedListing(k), v1.Page[v1.DeletedResource]{Items: items}, err)
		},
	}
}

func undeleteCommand(k command.Kind) *cobra.Command {
	cmd := &cobra.Command{
		Use: "undelete " + display.Upper(k.Name), Short: "Undelete " + k.Indefinite(), Args: k.App.WantArgs(1, 1, k.Noun),
		Example: command.Examples(k.ExampleFor("Bring it back", "undelete"),
			k.ExampleFor("Give it a new name, because another one has the old name", "undelete", "--name recovered")),
		ValidArgsFunction: k.App.CompleteOne(func(ctx context.Context, _ string) ([]string, error) {
			items, err := listDeleted(ctx, k)
			return command.WordsOf(items, err, func(r v1.DeletedResource) (string, string) { return r.ID, r.Name })
		}),
	}
	var in v1.Undelete
	cmd.Flags().StringVar(&in.Name, "name", "", "new name (default: the name that it had)")
	run := withoutJob(k, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return run(cmd.Context(), args,
			func(ctx context.Context, r client.UntypedResources, ref string, opts ...client.CallOption) (command.ResourceResult, error) {
				return r.Undelete(ctx, ref, in, opts...)
			})
	}
	return cmd
}
