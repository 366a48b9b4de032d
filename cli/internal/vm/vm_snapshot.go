package vm

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

var snapshotListing = command.Listing[hcp.SnapshotView]{
	Noun: "snapshots",
	Name: func(s hcp.SnapshotView) string { return s.Name },
	Columns: []command.Column[hcp.SnapshotView]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, s hcp.SnapshotView) string { return s.Name }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, s hcp.SnapshotView) string { return string(s.State) }},
		{Head: "MEMORY", Cell: func(_ *command.App, s hcp.SnapshotView) string { return display.YesNo(s.HasMemory) }},
		{Head: "SIZES", Cell: func(_ *command.App, s hcp.SnapshotView) string {
			return command.SizeText(s.Flavor.VCPUs, s.Flavor.MemoryMiB, s.Flavor.DiskGiB)
		}},
		{Head: "AGE", Keep: true, Cell: func(a *command.App, s hcp.SnapshotView) string { return a.When(s.CreatedAt) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, s hcp.SnapshotView) string { return string(s.ID) }},
	},
}

// snapshotAfter shows the snapshot of that name as the command left it.
func snapshotAfter(name string) command.Listing[command.Mutation] {
	return command.MapListing(snapshotListing, func(m command.Mutation) hcp.SnapshotView {
		among := m.Resource.Snapshots
		if m.Job.Kind == hcp.JobDeleteSnapshot {
			among = m.Before.Snapshots
		}
		s := hcp.SnapshotView{Name: name}
		if i := slices.IndexFunc(among, func(s hcp.SnapshotView) bool { return command.RefersTo(name, s.ID, s.Name) }); i >= 0 {
			s = among[i]
		}
		if m.Job.Kind == hcp.JobDeleteSnapshot {
			s.State = "deleted"
		}
		return s
	})
}

func snapshotText(all []hcp.SnapshotView) string {
	names := make([]string, len(all))
	for i, s := range all {
		names[i] = s.Name
	}
	return strings.Join(names, ", ")
}

func snapshotCommands(a *command.App) *cobra.Command {
	return a.Group("snapshot", "Manage VM snapshots",
		snapshotCreate(a), snapshotList(a), snapshotGet(a), snapshotRevert(a), snapshotDelete(a))
}

func snapshotCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create VM SNAPSHOT", Short: "Create a snapshot of a VM", Args: a.WantArgs(2, 2, "VM and the snapshot name"),
		Long: "Create a snapshot of a VM's disk and size settings. Data that the guest has not written to disk is included only with --memory.",
		Example: command.Examples(
			command.Example("Create a snapshot before an upgrade", "vm snapshot create web-1 before-upgrade"),
			command.Example("Include memory, so that a revert resumes the running VM", "vm snapshot create web-1 warm --memory")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	w := a.AddWaitFlags(cmd)
	memory := cmd.Flags().Bool("memory", false, "include the memory of the running VM")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.MutateAndShow(cmd.Context(), "vm", "snapshot", w, args[:1], snapshotAfter(args[1]),
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return p.CreateSnapshot(ctx, name, v1.CreateSnapshot{Name: args[1], Memory: *memory}, opts...)
			})
	}
	return cmd
}

func snapshotList(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "list VM", Aliases: []string{"ls"}, Short: "List the snapshots of a VM, oldest first", Args: a.WantArgs(1, 1, "VM"),
		Example: command.Examples(command.Example("List snapshots with their sizes", "vm snapshot list web-1"),
			command.Example("Print only the names", "vm snapshot list web-1 -o name")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := a.ProjectFor(args[0])
			if err != nil {
				return err
			}
			items, err := p.SnapshotsVM(cmd.Context(), args[0])
			if err != nil {
				return a.About("vm", args[0], "get").Failed(err)
			}
			return command.ShowMany(a, snapshotListing, items)
		},
	}
}

func snapshotDelete(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete VM SNAPSHOT", Short: "Delete a snapshot without changing the VM", Args: a.WantArgs(2, 2, "VM and the snapshot name"),
		Example: command.Examples(
			command.Example("Delete after a confirmation prompt", "vm snapshot delete web-1 before-upgrade"),
			command.Example("Skip the confirmation prompt", "vm snapshot delete web-1 before-upgrade --yes")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	w := a.AddWaitFlags(cmd)
	yes := command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if _, err := a.ProjectFor(args[0]); err != nil {
			return err
		}
		if err := a.Confirm(*yes, "vm snapshot delete", args, "VM", "You can no longer revert to this snapshot."); err != nil {
			return err
		}
		send := func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return p.DeleteSnapshot(ctx, name, args[1], opts...)
		}
		return a.MutateAndShow(cmd.Context(), "vm", "delete", w, args[:1], snapshotAfter(args[1]), send)
	}
	return cmd
}

func snapshotGet(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "get VM SNAPSHOT", Aliases: []string{"show"}, Short: "Show a snapshot of a VM", Args: a.WantArgs(2, 2, "VM and the snapshot name"),
		Example: command.Examples(command.Example("Look up by name", "vm snapshot get web-1 before-upgrade"),
			command.Example("Print its ID", "vm snapshot get web-1 before-upgrade --jq .id")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := a.ProjectFor(args[0])
			if err != nil {
				return err
			}
			snapshot, err := p.GetSnapshot(cmd.Context(), args[0], args[1])
			return command.ShowItem(a, "vm", args[0], snapshotListing, snapshot, err)
		},
	}
}
