package cli

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

var addressListing = listing[v1.NetworkAddress]{
	noun: "addresses", name: func(n v1.NetworkAddress) string { return n.Address },
	columns: []column[v1.NetworkAddress]{
		{head: "ADDRESS", keep: true, cell: func(_ *app, n v1.NetworkAddress) string { return n.Address }},
		{head: "VM", cell: func(_ *app, n v1.NetworkAddress) string { return n.Name }},
		{head: "STATE", state: true, cell: func(_ *app, n v1.NetworkAddress) string {
			if n.Left {
				return "left"
			}
			return "used"
		}},
		{head: "VM ID", isWide: true, cell: func(_ *app, n v1.NetworkAddress) string { return string(n.VM) }},
		{head: "PROJECT", isWide: true, cell: func(a *app, n v1.NetworkAddress) string { return a.nameOf(string(n.Project)) }},
	},
}

func (a *app) networkAddresses() *cobra.Command {
	return &cobra.Command{
		Use: "addresses NETWORK [ADDRESS]", Short: "List the static IP addresses allocated in a network (operators)", Args: a.wantArgs(1, 2, "network"),
		Long: "List the static IP addresses allocated in a network. An address is marked as left if its VM was unmanaged or could not be deleted, and so may still be running on the hypervisor. " +
			"Such an address is not reused until you release it with network free.",
		Example: examples(example{"Look up the network by name, if only one zone has that name", "network addresses back"},
			example{"Show which VM has an address", "network addresses back 10.7.0.5"},
			example{"Include VM IDs", "network addresses net_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o wide"}),
		ValidArgsFunction: a.completeOne(a.networkIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			if len(args) == 2 {
				address, err := o.GetNetworkAddress(cmd.Context(), args[0], args[1])
				return showItem(a, "network", args[0], addressListing, address, err)
			}
			page, err := o.NetworkAddresses(cmd.Context(), args[0])
			return listPage(a, "address", addressListing, page, err)
		},
	}
}

func (a *app) networkFree() *cobra.Command {
	cmd := &cobra.Command{
		Use: "free NETWORK ADDRESS", Short: "Release an IP address left by a VM that HCP no longer manages (operators)", Args: a.wantArgs(2, 2, "network and the IP address"),
		Example: examples(example{"Release an address after a confirmation prompt", "network free net_0193a5b2c4d87e0f9a1b2c3d4e5f6071 10.7.0.5"},
			example{"Skip the confirmation prompt", "network free net_0193a5b2c4d87e0f9a1b2c3d4e5f6071 10.7.0.5 --yes"}),
		ValidArgsFunction: a.completeOne(a.networkIDs),
	}
	flag, yes := keyFlag(cmd), confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		if err := a.confirm(*yes, "network free", args[1:], "address", "The address can be assigned to another VM. Make sure that the previous VM no longer uses it."); err != nil {
			return err
		}
		key := a.key(flag)
		err = o.FreeAddress(cmd.Context(), args[0], args[1], client.WithKey(key))
		return changed(a, "address", args[1], "free", key, removedListing, a.gone(args[1]), err)
	}
	return cmd
}
