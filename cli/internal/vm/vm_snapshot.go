package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var snapshotListing = listing[hcp.SnapshotView]{
	noun: "snapshots",
	name: func(s hcp.SnapshotView) string { return s.Name },
	columns: []column[hcp.SnapshotView]{
		{head: "NAME", keep: true, cell: func(_ *app, s hcp.SnapshotView) string { return s.Name }},
		{head: "STATE", state: true, keep: true, cell: func(_ *app, s hcp.SnapshotView) string { return string(s.State) }},
		{head: "MEMORY", cell: func(_ *app, s hcp.SnapshotView) string { return yesNo(s.HasMemory) }},
		{head: "SIZES", cell: func(_ *app, s hcp.SnapshotView) string {
			return sizeText(s.Flavor.VCPUs, s.Flavor.MemoryMiB, s.Flavor.DiskGiB)
		}},
		{head: "AGE", keep: true, cell: func(a *app, s hcp.SnapshotView) string { return a.when(s.CreatedAt) }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, s hcp.SnapshotView) string { return string(s.ID) }},
	},
}

// snapshotAfter shows the snapshot of that name as the command left it.
func snapshotAfter(name string) listing[mutation] {
	return mapListing(snapshotListing, func(m mutation) hcp.SnapshotView {
		among := m.Resource.Snapshots
		if m.Job.Kind == hcp.JobDeleteSnapshot {
			among = m.before.Snapshots
		}
		s := hcp.SnapshotView{Name: name}
		if i := slices.IndexFunc(among, func(s hcp.SnapshotView) bool { return refersTo(name, s.ID, s.Name) }); i >= 0 {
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

func (a *app) snapshotCommands() *cobra.Command {
	return a.group("snapshot", "Manage VM snapshots",
		a.snapshotCreate(), a.snapshotList(), a.snapshotGet(), a.snapshotRevert(), a.snapshotDelete())
}

func (a *app) snapshotCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create VM SNAPSHOT", Short: "Create a snapshot of a VM", Args: a.wantArgs(2, 2, "VM and the snapshot name"),
		Long: "Create a snapshot of a VM's disk and size settings. Data that the guest has not written to disk is included only with --memory.",
		Example: examples(
			example{"Create a snapshot before an upgrade", "vm snapshot create web-1 before-upgrade"},
			example{"Include memory, so that a revert resumes the running VM", "vm snapshot create web-1 warm --memory"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	w := a.addWaitFlags(cmd)
	memory := cmd.Flags().Bool("memory", false, "include the memory of the running VM")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.mutateAndShow(cmd.Context(), "vm", "snapshot", w, args[:1], snapshotAfter(args[1]), func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return p.CreateSnapshot(ctx, name, v1.CreateSnapshot{Name: args[1], Memory: *memory}, opts...)
		})
	}
	return cmd
}

func (a *app) snapshotList() *cobra.Command {
	return &cobra.Command{
		Use: "list VM", Aliases: []string{"ls"}, Short: "List the snapshots of a VM, oldest first", Args: a.wantArgs(1, 1, "VM"),
		Example:           examples(example{"List snapshots with their sizes", "vm snapshot list web-1"}, example{"Print only the names", "vm snapshot list web-1 -o name"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := a.projectFor(args[0])
			if err != nil {
				return err
			}
			items, err := p.SnapshotsVM(cmd.Context(), args[0])
			if err != nil {
				return a.about("vm", args[0], "get").failed(err)
			}
			return showMany(a, snapshotListing, items)
		},
	}
}

func (a *app) snapshotDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete VM SNAPSHOT", Short: "Delete a snapshot without changing the VM", Args: a.wantArgs(2, 2, "VM and the snapshot name"),
		Example: examples(
			example{"Delete after a confirmation prompt", "vm snapshot delete web-1 before-upgrade"},
			example{"Skip the confirmation prompt", "vm snapshot delete web-1 before-upgrade --yes"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	w := a.addWaitFlags(cmd)
	yes := confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if _, err := a.projectFor(args[0]); err != nil {
			return err
		}
		if err := a.confirm(*yes, "vm snapshot delete", args, "VM", "You can no longer revert to this snapshot."); err != nil {
			return err
		}
		send := func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return p.DeleteSnapshot(ctx, name, args[1], opts...)
		}
		return a.mutateAndShow(cmd.Context(), "vm", "delete", w, args[:1], snapshotAfter(args[1]), send)
	}
	return cmd
}
