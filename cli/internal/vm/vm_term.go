package vm

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func vmDelete(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete VM...", Aliases: []string{"rm"}, Short: "Delete VMs and their disks", Args: a.WantArgs(1, -1, "VM"),
		Long: "Permanently delete VMs and their disks. The server rejects the request for a VM that has deletion protection.\n\n" +
			"Data volumes are kept unless you pass --delete-volumes; you can list and delete them separately. If the project has a recycle bin, " +
			"the VM is stopped and moved there, and `hcpctl vm restore` restores it. --now deletes the VM immediately, even if it is already in the recycle bin.",
		Example: command.Examples(command.Example("Delete after a confirmation prompt", "vm delete web-1"),
			command.Example("Delete several VMs without a confirmation prompt", "vm delete web-1 web-2 --yes"),
			command.Example("Delete a VM and its data volumes, bypassing the recycle bin", "vm delete web-1 --delete-volumes --now"),
			command.Example("Delete all VMs with a label, unless more than 20 match", "vm delete -l run=42 --max 20 --yes")),
		ValidArgsFunction: a.CompleteMany(a.VMNames),
	}
	w, picked := a.AddWaitFlags(cmd), a.AddPickFlags(cmd)
	yes := command.ConfirmFlag(cmd)
	way := client.DeleteVMOptions{}
	cmd.Flags().BoolVar(&way.Now, "now", false, "delete immediately, bypassing the recycle bin")
	cmd.Flags().BoolVar(&way.Volumes, "delete-volumes", false, "also delete the data volumes")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		names, err := a.Meant(cmd.Context(), picked, args)
		if err != nil {
			return err
		}
		disks, undo := "All disks except data volumes are also deleted.", "This cannot be undone unless the project has a recycle bin."
		if way.Volumes {
			disks = "All disks, including data volumes, are also deleted."
		}
		if way.Now {
			undo = "This cannot be undone."
		}
		if err := a.Confirm(*yes, "vm delete", names, "VM", disks+" "+undo); err != nil {
			return err
		}
		if picked.IsGiven() {
			pick, err := picked.Pick()
			if err != nil {
				return err
			}
			return mutateBulk(cmd.Context(), a, "delete", w, func(ctx context.Context, p *client.Project, key client.CallOption) (v1.Bulk, error) {
				return p.DeleteVMs(ctx, v1.DeleteVMs{PickVMs: pick, Now: way.Now, DeleteVolumes: way.Volumes}, key)
			})
		}
		return a.MutateAll(cmd.Context(), "vm", "delete", w, args,
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				accepted, err := p.DeleteVMWith(ctx, name, way, opts...)
				if err == nil && a.IsDryRun {
					warnAboutReferrers(ctx, a, accepted.Resource)
				}
				return accepted, err
			})
	}
	return cmd
}

func vmRestore(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "restore VM", Short: "Restore a VM from the recycle bin", Args: a.WantArgs(1, 1, "VM"),
		Long: "Restore a VM from the recycle bin. The VM stays stopped. If another VM now has its name, choose a new one with --name.",
		Example: command.Examples(command.Example("Restore a VM under its original name", "vm restore web-1"),
			command.Example("Restore a VM under a new name", "vm restore web-1 --name web-old")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	name := cmd.Flags().String("name", "", "new name for the restored VM")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.ProjectFor(args[0])
		if err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := p.RestoreVM(cmd.Context(), args[0], v1.RestoreVM{Name: *name}, client.WithKey(key))
		return command.Changed(a, "vm", args[0], "restore", key, command.VMListing, v, err)
	}
	return cmd
}

func vmUnmanage(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "unmanage VM", Short: "Stop managing a VM without deleting it (operators)", Args: a.WantArgs(1, 1, "VM"),
		Long: "Stop managing a VM. HCP removes its ownership marker and its record of the VM. The VM stays on the hypervisor in its current power state, with all " +
			"its disks, and is listed by cluster orphans. Its quota is released, and its ports on subnets are removed. To manage it again, use cluster adopt.",
		Example: command.Examples(command.Example("Release a VM after a confirmation prompt", "vm unmanage web-1 --project demo --reason moved"),
			command.Example("Skip the confirmation prompt", "vm unmanage vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --reason moves --yes")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	reason := command.ReasonFlag(cmd)
	w := a.AddWaitFlags(cmd)
	yes := command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		if err := command.WantReason(*reason); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		vm, where, err := a.OpsVMToChange(cmd.Context(), o, args[0])
		if err != nil {
			return err
		}
		if err := a.Confirm(*yes, "vm unmanage", args, "VM",
			where+"The VM stays on the hypervisor, but HCP no longer manages it. If it has ports on subnets, it loses them."); err != nil {
			return err
		}
		return a.OpsMutate(cmd.Context(), o, "vm", args[0], "unmanage", w,
			func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
				return o.UnmanageVM(ctx, vm, *reason, opts...)
			})
	}
	return cmd
}

// warnAboutReferrers names the resources that the delete of a VM leaves without their target. Copies of its data do not need it.
func warnAboutReferrers(ctx context.Context, a *command.App, vm hcp.VMView) {
	referrers, err := a.Referrers(ctx, vm.LRN)
	if err != nil {
		a.Warn("cannot list the resources that refer to " + vm.Name + ": " + a.About("", "", "").Failed(err).Message)
	}
	for _, r := range referrers {
		if k, isKind := a.Kind(r.Kind); isKind && len(k.CopyOf) == 0 {
			a.Warn(k.Noun + " " + r.Name + " refers to VM " + vm.Name + " and would lose this target")
		}
	}
}
