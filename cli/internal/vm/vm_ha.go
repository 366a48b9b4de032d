package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (a *app) vmHA() *cobra.Command {
	enable := a.setHA(true, &cobra.Command{
		Use: "enable VM", Short: "Have the hypervisor restart a VM when its host fails (operators)",
		Long: "Put a VM under the hypervisor's own high availability, which restarts it on another host when its host fails. " +
			"All of its disks must be on shared storage. Its power state does not change.",
		Example: examples(example{"Protect a VM", "vm ha enable db-1 --project demo"},
			example{"Protect a VM by its ID", "vm ha enable vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"}),
	})
	disable := a.setHA(false, &cobra.Command{
		Use: "disable VM", Short: "Take a VM out of the hypervisor's high availability (operators)",
		Long: "Remove a VM from the hypervisor's own high availability, with the settings that it has there. Its power state does not change.",
		Example: examples(example{"Stop protecting a VM", "vm ha disable db-1 --project demo"},
			example{"Show the job without running it", "vm ha disable db-1 --project demo --dry-run"}),
	})
	return a.group("ha", "Set the hypervisor's high availability for a VM (operators)", enable, disable)
}

func (a *app) setHA(isOn bool, cmd *cobra.Command) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = a.wantArgs(1, 1, "VM"), a.completeOne(a.vmNames)
	w := a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		vm, _, err := a.opsVMToChange(cmd.Context(), o, args[0])
		if err != nil {
			return err
		}
		send := func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
			return o.SetHA(ctx, vm, v1.SetHA{Enabled: isOn}, opts...)
		}
		return a.opsMutate(cmd.Context(), o, "vm", args[0], "ha "+cmd.Name(), w, send)
	}
	return cmd
}
