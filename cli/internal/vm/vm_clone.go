package vm

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func vmClone(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "clone SOURCE NAME", Short: "Create a VM from the disks of a stopped VM",
		Args: a.WantArgs(2, 2, "source VM and a name for the clone"),
		Long: "Copy a stopped VM and its attached data volumes into a new VM, and wait until that is running.\n" +
			"The clone gets its own host name, MAC addresses and IP addresses. Jobs of the source wait until its disks are copied.",
		Example: command.Examples(
			command.Example("Clone a VM and start the clone", "vm clone web-1 web-2"),
			command.Example("Choose the clone's IP address and leave it stopped", "vm clone web-1 web-2 --network front=10.0.0.12 --stopped")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	settings, w := a.CopyFlags(cmd, "clone"), a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in, err := settings(args[1])
		if err != nil {
			return err
		}
		return a.MutateAll(cmd.Context(), "vm", "clone", w, args[:1],
			func(ctx context.Context, p *client.Project, source string, opts ...client.CallOption) (client.Accepted, error) {
				return p.CloneVM(ctx, source, in, opts...)
			})
	}
	return cmd
}

func vmRebuild(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rebuild VM", Short: "Replace a VM's boot disk with a new one from an image", Args: a.WantArgs(1, 1, "VM"),
		Long: "Erase the boot disk of a VM and install an image on it. The VM keeps its ID, name, MAC and IP addresses, data volumes\n" +
			"and power state. The server rejects the request for a VM that has deletion protection or snapshots.",
		Example: command.Examples(
			command.Example("Rebuild a VM from its own image, after a confirmation prompt", "vm rebuild web-1"),
			command.Example("Rebuild a VM from another image without a prompt", "vm rebuild web-1 --image tiny --yes")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	var in v1.RebuildVM
	cmd.Flags().StringVar(&in.Image, "image", "", "image name, ID or LRN (default: the image version that the VM has)")
	a.CompleteFlag(cmd, "image", a.ImageNames)
	w, yes := a.AddWaitFlags(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		const lost = "Settings that an operator made on the hypervisor, such as HA, autostart and backup jobs, are not kept."
		const consequence = "Everything on the boot disk is erased. Data volumes are kept. This cannot be undone.\n" + lost
		if a.IsDryRun {
			a.Note("%s", lost)
		}
		if err := a.Confirm(*yes, "vm rebuild", args, "VM", consequence); err != nil {
			return err
		}
		return a.MutateAll(cmd.Context(), "vm", "rebuild", w, args,
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return p.RebuildVM(ctx, name, in, opts...)
			})
	}
	return cmd
}
