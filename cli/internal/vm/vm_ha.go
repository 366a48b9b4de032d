package vm

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func vmHA(a *command.App) *cobra.Command {
	enable := setHA(a, true, &cobra.Command{
		Use: "enable VM", Short: "Have the hypervisor restart a VM when its host fails (operators)",
		Long: "Put a VM under the hypervisor's own high availability, which restarts it on another host when its host fails. " +
			"All of its disks must be on shared storage. Its power state does not change.",
		Example: command.Examples(command.Example("Protect a VM", "vm ha enable db-1 --project demo"),
			command.Example("Protect a VM by its ID", "vm ha enable vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071")),
	})
	disable := setHA(a, false, &cobra.Command{
		Use: "disable VM", Short: "Take a VM out of the hypervisor's high availability (operators)",
		Long: "Remove a VM from the hypervisor's own high availability, with the settings that it has there. Its power state does not change.",
		Example: command.Examples(command.Example("Stop protecting a VM", "vm ha disable db-1 --project demo"),
			command.Example("Show the job without running it", "vm ha disable db-1 --project demo --dry-run")),
	})
	return a.Group("ha", "Set the hypervisor's high availability for a VM (operators)", enable, disable)
}

func setHA(a *command.App, isOn bool, cmd *cobra.Command) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = a.WantArgs(1, 1, "VM"), a.CompleteOne(a.VMNames)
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
		send := func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
			return o.SetHA(ctx, vm, v1.SetHA{Enabled: isOn}, opts...)
		}
		return a.OpsMutate(cmd.Context(), o, "vm", args[0], "ha "+cmd.Name(), w, send)
	}
	return cmd
}
