package commands

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

var addressListing = command.Listing[v1.NetworkAddress]{
	Noun: "addresses", Name: func(n v1.NetworkAddress) string { return n.Address },
	Columns: []command.Column[v1.NetworkAddress]{
		{Head: "ADDRESS", Keep: true, Cell: func(_ *command.App, n v1.NetworkAddress) string { return n.Address }},
		{Head: "VM", Cell: func(_ *command.App, n v1.NetworkAddress) string { return n.Name }},
		{Head: "STATE", State: true, Cell: func(_ *command.App, n v1.NetworkAddress) string {
			if n.Left {
				return "left"
			}
			return "used"
		}},
		{Head: "VM ID", IsWide: true, Cell: func(_ *command.App, n v1.NetworkAddress) string { return string(n.VM) }},
		{Head: "PROJECT", IsWide: true, Cell: func(a *command.App, n v1.NetworkAddress) string { return a.NameOf(string(n.Project)) }},
	},
}

func networkAddresses(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "addresses NETWORK [ADDRESS]", Short: "List the static IP addresses allocated in a network (operators)",
		Args: a.WantArgs(1, 2, "network"),
		Long: "List the static IP addresses allocated in a network. An address is marked as left if its VM was unmanaged or could not be deleted, and so may still be running on the hypervisor. " +
			"Such an address is not reused until you release it with network free.",
		Example: command.Examples(command.Example("Look up the network by name, if only one zone has that name", "network addresses back"),
			command.Example("Show which VM has an address", "network addresses back 10.7.0.5"),
			command.Example("Include VM IDs", "network addresses net_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o wide")),
		ValidArgsFunction: a.CompleteOne(networkIDs(a)),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			if len(args) == 2 {
				address, err := o.GetNetworkAddress(cmd.Context(), args[0], args[1])
				return command.ShowItem(a, "network", args[0], addressListing, address, err)
			}
			page, err := o.NetworkAddresses(cmd.Context(), args[0])
			return command.ListPage(a, "address", addressListing, page, err)
		},
	}
}

func networkFree(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "free NETWORK ADDRESS", Short: "Release an IP address left by a VM that HCP no longer manages (operators)",
		Args: a.WantArgs(2, 2, "network and the IP address"),
		Example: command.Examples(
			command.Example("Release an address after a confirmation prompt", "network free net_0193a5b2c4d87e0f9a1b2c3d4e5f6071 10.7.0.5"),
			command.Example("Skip the confirmation prompt", "network free net_0193a5b2c4d87e0f9a1b2c3d4e5f6071 10.7.0.5 --yes")),
		ValidArgsFunction: a.CompleteOne(networkIDs(a)),
	}
	flag, yes := command.KeyFlag(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		if err := a.Confirm(*yes, "network free", args[1:], "address",
			"The address can be assigned to another VM. Make sure that the previous VM no longer uses it."); err != nil {
			return err
		}
		key := a.Key(flag)
		err = o.FreeAddress(cmd.Context(), args[0], args[1], client.WithKey(key))
		return command.Changed(a, "address", args[1], "free", key, command.RemovedListing, a.Gone(args[1]), err)
	}
	return cmd
}
