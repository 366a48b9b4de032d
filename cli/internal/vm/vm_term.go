package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (a *app) vmDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete VM...", Aliases: []string{"rm"}, Short: "Delete VMs and their disks", Args: a.wantArgs(1, -1, "VM"),
		Long: "Permanently delete VMs and their disks. The server rejects the request for a VM that has deletion protection.\n\n" +
			"Data volumes are kept unless you pass --delete-volumes; you can list and delete them separately. If the project has a recycle bin, " +
			"the VM is stopped and moved there, and `hcpctl vm restore` restores it. --now deletes the VM immediately, even if it is already in the recycle bin.",
		Example: examples(example{"Delete after a confirmation prompt", "vm delete web-1"}, example{"Delete several VMs without a confirmation prompt", "vm delete web-1 web-2 --yes"},
			example{"Delete a VM and its data volumes, bypassing the recycle bin", "vm delete web-1 --delete-volumes --now"},
			example{"Delete all VMs with a label, unless more than 20 match", "vm delete -l run=42 --max 20 --yes"}),
		ValidArgsFunction: a.completeMany(a.vmNames),
	}
	w, picked := a.addWaitFlags(cmd), a.addPickFlags(cmd)
	yes := confirmFlag(cmd)
	way := client.DeleteVMOptions{}
	cmd.Flags().BoolVar(&way.Now, "now", false, "delete immediately, bypassing the recycle bin")
	cmd.Flags().BoolVar(&way.Volumes, "delete-volumes", false, "also delete the data volumes")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		names, err := a.meant(cmd.Context(), picked, args)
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
		if err := a.confirm(*yes, "vm delete", names, "VM", disks+" "+undo); err != nil {
			return err
		}
		if picked.isGiven() {
			pick, err := picked.pick()
			if err != nil {
				return err
			}
			return a.mutateBulk(cmd.Context(), "delete", w, func(ctx context.Context, p *client.Project, key client.CallOption) (v1.Bulk, error) {
				return p.DeleteVMs(ctx, v1.DeleteVMs{PickVMs: pick, Now: way.Now, DeleteVolumes: way.Volumes}, key)
			})
		}
		return a.mutateAll(cmd.Context(), "vm", "delete", w, args, func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return p.DeleteVMWith(ctx, name, way, opts...)
		})
	}
	return cmd
}

func (a *app) vmRestore() *cobra.Command {
	cmd := &cobra.Command{
		Use: "restore VM", Short: "Restore a VM from the recycle bin", Args: a.wantArgs(1, 1, "VM"),
		Long:              "Restore a VM from the recycle bin. The VM stays stopped. If another VM now has its name, choose a new one with --name.",
		Example:           examples(example{"Restore a VM under its original name", "vm restore web-1"}, example{"Restore a VM under a new name", "vm restore web-1 --name web-old"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	name := cmd.Flags().String("name", "", "new name for the restored VM")
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.projectFor(args[0])
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := p.RestoreVM(cmd.Context(), args[0], v1.RestoreVM{Name: *name}, client.WithKey(key))
		return changed(a, "vm", args[0], "restore", key, vmListing, v, err)
	}
	return cmd
}

// expiryText reads --expires: a time, a duration from now, or never.
func (a *app) expiryText(value string) (string, error) {
	if value == "" || value == "never" {
		return "", nil
	}
	return a.timeFlag("expires", value, 1)
}

func (a *app) projectUpdate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "update PROJECT", Short: "Set a project's recycle bin retention period", Args: a.wantArgs(1, 1, "project"),
		Example:           examples(example{"Keep deleted VMs for three days", "project update demo --bin-hours 72"}, example{"Disable the recycle bin", "project update demo --bin-hours 0"}),
		ValidArgsFunction: a.completeOne(a.projectNames),
	}
	hours := cmd.Flags().Int("bin-hours", 0, "hours that a deleted VM can be restored; 0 disables the recycle bin (required)")
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !a.given("bin-hours") {
			return usage("nothing_to_change", "nothing to change: specify --bin-hours")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.UpdateProject(cmd.Context(), args[0], v1.UpdateProject{BinHours: hours}, client.WithKey(key))
		return changed(a, "project", args[0], "update", key, projectListing, v, err)
	}
	return cmd
}
