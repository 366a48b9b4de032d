package vm

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func vmMigrate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "migrate VM", Short: "Migrate a VM to another host or storage class (operators)", Args: a.WantArgs(1, 1, "VM"),
		Long: "Migrate a VM with its local disks to another host of its cluster. A running VM keeps running, and a stopped one stays stopped. " +
			"HCP chooses a host that has enough capacity, is not cordoned and satisfies the VM's placement group. " +
			"Open consoles are disconnected.\n\n" +
			"With --storage-class, the VM stays on its host, and its boot disk goes to the pool of that class. " +
			"A linked clone becomes a full copy. Data volumes stay where they are; see hcpctl volume migrate.",
		Example: command.Examples(command.Example("Let HCP choose the host", "vm migrate web-1 --project demo"),
			command.Example("Put the boot disk on shared storage", "vm migrate web-1 --project demo --storage-class shared"),
			command.Example("Check whether a host can take the VM", "vm migrate vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --to-host host-2 --dry-run")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	var in v1.MigrateVM
	cmd.Flags().StringVar(&in.ToHost, "to-host", "", "name of the target host (default: the best one)")
	cmd.Flags().StringVar(&in.StorageClass, "storage-class", "", "migrate the boot disk to this storage class instead")
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		vm, _, err := a.OpsVMToChange(cmd.Context(), o, args[0])
		if err != nil {
			return err
		}
		if a.IsDryRun {
			plan, err := o.PlanMigration(cmd.Context(), vm, in)
			if err != nil {
				return a.About("vm", args[0], "migrate").Failed(err)
			}
			return showMigration(a, plan)
		}
		return a.OpsMutate(cmd.Context(), o, "vm", args[0], "migrate", w,
			func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
				return o.MigrateVM(ctx, vm, in, opts...)
			})
	}
	return cmd
}

func showMigration(a *command.App, plan hcp.MigrationPlan) error {
	mode := "cold"
	if plan.Live {
		mode = "live"
	}
	details := [][2]string{{"VM", string(plan.VM)}, {"From host", plan.From}, {"To host", plan.To}, {"Mode", mode}}
	if plan.StorageClass != "" {
		details = [][2]string{{"VM", string(plan.VM)}, {"Host", plan.From}, {"To storage class", plan.StorageClass}, {"Mode", mode}}
	}
	for _, r := range plan.Rejected {
		details = append(details, [2]string{"Rejected", r.Host + ": " + r.Message})
	}
	return command.ShowDetails(a,
		command.Listing[hcp.MigrationPlan]{Noun: "plans", Name: func(p hcp.MigrationPlan) string { return string(p.VM) }}, plan, details)
}
