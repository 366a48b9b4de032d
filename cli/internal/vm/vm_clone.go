package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) vmClone() *cobra.Command {
	cmd := &cobra.Command{
		Use: "clone SOURCE NAME", Short: "Create a VM from the disks of a stopped VM", Args: a.wantArgs(2, 2, "source VM and a name for the clone"),
		Long: "Copy a stopped VM and its attached data volumes into a new VM, and wait until that is running.\n" +
			"The clone gets its own host name, MAC addresses and IP addresses. Jobs of the source wait until its disks are copied.",
		Example: examples(
			example{"Clone a VM and start the clone", "vm clone web-1 web-2"},
			example{"Choose the clone's IP address and leave it stopped", "vm clone web-1 web-2 --network front=10.0.0.12 --stopped"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	settings, w := a.copyFlags(cmd, "clone"), a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in, err := settings(args[1])
		if err != nil {
			return err
		}
		return a.mutateAll(cmd.Context(), "vm", "clone", w, args[:1], func(ctx context.Context, p *client.Project, source string, opts ...client.CallOption) (client.Accepted, error) {
			return p.CloneVM(ctx, source, in, opts...)
		})
	}
	return cmd
}

// copyFlags adds the flags that a clone shares with a restore, and returns the function that reads them.
func (a *app) copyFlags(cmd *cobra.Command, noun string) func(name string) (v1.CloneVM, error) {
	var in v1.CloneVM
	networks := cmd.Flags().StringArray("network", nil, "subnet or network to attach instead of the source's; add =ADDRESS or =auto for a static IP address (repeat for each NIC)")
	groups := cmd.Flags().StringArray("security-group", nil, "security group to apply instead of the source's (repeatable)")
	noGroups := cmd.Flags().Bool("no-security-groups", false, "do not apply the source's security groups")
	labels := cmd.Flags().StringArrayP("label", "l", nil, "label to set, as key=value (repeatable)")
	expires := cmd.Flags().String("expires", "", "expiry, as a duration from now or a timestamp")
	stopped := cmd.Flags().Bool("stopped", false, "do not start the "+noun)
	cmd.Flags().StringVar(&in.Description, "description", "", "description of the "+noun)
	cmd.Flags().BoolVar(&in.DeletionProtection, "protect", false, "enable deletion protection")
	return func(name string) (_ v1.CloneVM, err error) {
		in.Name = name
		in.Networks, in.Addresses = parseNetworks(*networks)
		if *noGroups && len(*groups) > 0 {
			return in, usage("invalid_flag", "--security-group and --no-security-groups cannot be combined")
		} else if *noGroups || len(*groups) > 0 {
			in.SecurityGroups = new(append([]string{}, *groups...))
		}
		if *stopped {
			in.Power = hcp.PowerStopped
		}
		if in.ExpiresAt, err = a.expiryText(*expires); err != nil {
			return in, err
		}
		in.Labels, err = parseLabels("label", *labels)
		return in, err
	}
}

func (a *app) vmRebuild() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rebuild VM", Short: "Replace a VM's boot disk with a new one from an image", Args: a.wantArgs(1, 1, "VM"),
		Long: "Erase the boot disk of a VM and install an image on it. The VM keeps its ID, name, MAC and IP addresses, data volumes\n" +
			"and power state. The server rejects the request for a VM that has deletion protection or snapshots.",
		Example: examples(
			example{"Rebuild a VM from its own image, after a confirmation prompt", "vm rebuild web-1"},
			example{"Rebuild a VM from another image without a prompt", "vm rebuild web-1 --image tiny --yes"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	var in v1.RebuildVM
	cmd.Flags().StringVar(&in.Image, "image", "", "image name, ID or LRN (default: the image version that the VM has)")
	a.completeFlag(cmd, "image", a.imageNames)
	w, yes := a.addWaitFlags(cmd), confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		const lost = "Settings that an operator made on the hypervisor, such as HA, autostart and backup jobs, are not kept."
		const consequence = "Everything on the boot disk is erased. Data volumes are kept. This cannot be undone.\n" + lost
		if a.isDryRun {
			a.note("%s", lost)
		}
		if err := a.confirm(*yes, "vm rebuild", args, "VM", consequence); err != nil {
			return err
		}
		return a.mutateAll(cmd.Context(), "vm", "rebuild", w, args, func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return p.RebuildVM(ctx, name, in, opts...)
		})
	}
	return cmd
}
