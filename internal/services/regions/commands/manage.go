package commands

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func updateCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update NAME", Short: "Change the addresses of a region", Args: a.WantArgs(1, 1, "region"),
		Long: "Change the addresses of a region. Run this in the home region.",
		Example: command.Examples(command.Example("Change the endpoint", "region update us --endpoint https://cloud.example.org/us"),
			command.Example("Change the address for other regions", "region update us --peer-url https://hcp.us.example.org")),
		ValidArgsFunction: a.CompleteOne(a.RegionNames),
	}
	var in v1.RegionAddresses
	addressFlags(cmd, &in, "")
	change(a, cmd, func(ctx context.Context, o *client.Ops, args []string, key string) error {
		if in == (v1.RegionAddresses{}) {
			return failure.Usage("nothing_to_change", "nothing to change: specify --endpoint or --peer-url")
		}
		r, err := o.UpdateRegion(ctx, args[0], in, client.WithKey(key))
		return command.Changed(a, "region", args[0], "update", key, regionListing, r, err)
	})
	return cmd
}

func promoteCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "promote", Short: "Make this region the home region", Args: a.WantArgs(0, 0, ""),
		Long: "Make the region that you are connected to the home region. If the present home answers, it hands over and no change is lost.",
		Example: command.Examples(command.Example("Move the home before maintenance", "region promote"),
			command.Example("Replace a home region that is down", "region promote --force")),
	}
	var in v1.PromoteRegion
	cmd.Flags().BoolVar(&in.Force, "force", false, "promote although the home region does not answer, and discard changes that only it has")
	cmd.Flags().BoolVar(&in.DiscardNewer, "discard-newer", false, "promote although another region has newer changes, and discard those")
	change(a, cmd, func(ctx context.Context, o *client.Ops, _ []string, key string) error {
		r, err := o.PromoteRegion(ctx, in, client.WithKey(key))
		return command.Changed(a, "region", "", "promote", key, regionListing, r, err)
	})
	return cmd
}

var discardedListing = command.Listing[string]{
	Noun:    "discarded changes",
	Name:    func(change string) string { return change },
	Columns: []command.Column[string]{{Head: "CHANGE", Keep: true, Cell: func(_ *command.App, change string) string { return change }}},
}

func discardedCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "discarded", Short: "List the changes of identities that a promotion has undone", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("List the changes", "region discarded"),
			command.Example("Clear the list after you have made them again", "region discarded --clear")),
	}
	clears := cmd.Flags().Bool("clear", false, "clear the list after showing it")
	change(a, cmd, func(ctx context.Context, o *client.Ops, _ []string, key string) error {
		discarded, err := o.DiscardedChanges(ctx)
		if err == nil && *clears {
			err = o.ClearDiscardedChanges(ctx, client.WithKey(key))
		}
		if err != nil {
			return a.About("region", "", "discarded").Failed(err)
		}
		if a.IsDocument() {
			return a.PrintDocument(discarded)
		}
		return command.ShowMany(a, discardedListing, discarded.Changes)
	})
	return cmd
}

func deleteCommand(a *command.App) *cobra.Command {
	return a.DeleteCommand("region", "Remove regions from the cloud",
		"Their resources stay. Their tokens stop working in the other regions, and they get no further changes of identities.", a.RegionNames,
		func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
			return o.RemoveRegion(ctx, name, key)
		},
		command.Example("Remove a region after a confirmation prompt", "region delete us"),
		command.Example("Skip the confirmation prompt", "region delete us --yes"))
}

func leaveCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "leave", Short: "Make this region a separate installation again", Args: a.WantArgs(0, 0, ""),
		Long: "Make the region that you are connected to a separate installation. It keeps its resources and its copy of the identities. " +
			"First remove it in the home region.",
		Example: command.Examples(command.Example("Leave after a confirmation prompt", "region leave"),
			command.Example("Skip the confirmation prompt", "region leave --yes")),
	}
	var in v1.LeaveRegion
	cmd.Flags().BoolVar(&in.Force, "force", false, "leave although the cloud has not confirmed that it has deleted this region")
	yes := command.ConfirmFlag(cmd)
	change(a, cmd, func(ctx context.Context, o *client.Ops, _ []string, key string) error {
		regions, err := a.Regions(ctx)
		if err != nil {
			return err
		}
		var name string
		if i := slices.IndexFunc(regions, func(r v1.Region) bool { return r.Local }); i >= 0 {
			name = regions[i].Name
		}
		const consequence = "Access that the cloud revokes later stays valid here."
		if err := a.Confirm(*yes, "region leave", []string{name}, "region", consequence); err != nil {
			return err
		}
		if err := o.LeaveRegion(ctx, in, client.WithKey(key)); err != nil {
			return a.About("region", "", "leave").WithKey(key).Failed(err)
		}
		return command.ShowOne(a, command.RemovedListing, a.Gone(name))
	})
	return cmd
}
