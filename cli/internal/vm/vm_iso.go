package vm

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func isoCommands(a *command.App) *cobra.Command {
	return a.Group("iso", "Insert and eject ISO images", isoInsert(a), isoEject(a))
}

func isoInsert(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "insert VM IMAGE", Short: "Insert an ISO image in a VM's drive", Args: a.WantArgs(2, 2, "VM and the ISO image"),
		Long: "Insert an ISO image in a VM's drive, in place of any other. Some hypervisors require the VM to be stopped to add the drive or to change the boot order.",
		Example: command.Examples(
			command.Example("Give the guest a driver disc", "vm iso insert web-1 virtio-win"),
			command.Example("Boot a rescue system at the next start", "vm iso insert web-1 rescue --boot")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	w := a.AddWaitFlags(cmd)
	boot := cmd.Flags().Bool("boot", false, "boot from the ISO before the disk, until it is ejected")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.MutateAll(cmd.Context(), "vm", "iso insert", w, args[:1],
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return p.InsertISO(ctx, name, v1.InsertISO{Image: args[1], Boot: *boot}, opts...)
			})
	}
	return cmd
}

func isoEject(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "eject VM...", Short: "Eject the ISO images of VMs", Args: a.WantArgs(1, -1, "VM"),
		Example: command.Examples(command.Example("Eject the ISO after an installation", "vm iso eject web-1"),
			command.Example("Eject the ISOs of several VMs", "vm iso eject web-1 web-2")),
		ValidArgsFunction: a.CompleteMany(a.VMNames),
	}
	w, reason := a.AddWaitFlags(cmd), operatorReasonFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if isOperatorPower(a, &command.PickFlags{}) {
			return opsPower(cmd.Context(), a, "iso eject", w, args, *reason, func(string) error { return nil },
				func(ctx context.Context, o *client.Ops, vm string, opts ...client.CallOption) (client.Accepted, error) {
					return o.EjectISO(ctx, vm, *reason, opts...)
				})
		}
		return a.MutateAll(cmd.Context(), "vm", "iso eject", w, args,
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return p.EjectISO(ctx, name, opts...)
			})
	}
	return cmd
}

func isoText(iso *hcp.ISOView) string {
	switch {
	case iso == nil:
		return ""
	case iso.BootsFirst:
		return iso.Name + " " + iso.Version + " (boots before the disk)"
	}
	return iso.Name + " " + iso.Version
}
