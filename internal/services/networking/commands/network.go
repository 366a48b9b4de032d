package cli

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

var networkListing = listing[v1.Network]{
	noun: "networks", name: func(n v1.Network) string { return n.Name },
	columns: []column[v1.Network]{
		{head: "NAME", keep: true, cell: func(_ *app, n v1.Network) string { return n.Name }},
		{head: "ZONE", cell: func(_ *app, n v1.Network) string { return n.Zone }},
		{head: "ADDRESSES", cell: func(_ *app, n v1.Network) string { return n.CIDR }},
		{head: "GATEWAY", cell: func(_ *app, n v1.Network) string { return n.Gateway }},
		{head: "ALLOCATION RANGE", isWide: true, cell: func(_ *app, n v1.Network) string { return string(n.AllocationRange) }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, n v1.Network) string { return string(n.ID) }},
	},
}

var opsNetworkListing = func() listing[v1.OpsNetwork] {
	l := mapListing(networkListing, func(n v1.OpsNetwork) v1.Network { return n.Network })
	l.columns = append(l.columns, column[v1.OpsNetwork]{head: "ON", cell: func(_ *app, n v1.OpsNetwork) string {
		return strings.Join(slices.Compact(slices.Sorted(maps.Values(n.On))), ",")
	}})
	return l
}()

func (a *app) networkCommands() *cobra.Command {
	tenant := reads[v1.Network]{a, "network", networkListing, ofProject(a, (*client.Project).ListNetworks), oneOfProject(a, (*client.Project).GetNetwork)}
	ops := reads[v1.OpsNetwork]{a, "network", opsNetworkListing, ofOps(a, (*client.Ops).ListNetworks), oneOfOps(a, (*client.Ops).GetNetwork)}
	return a.group("network", "Manage networks",
		a.listCommand("List networks", tenant, ops, example{"List the networks that VMs can attach to", "network list"}, example{"Include IDs", "network list -o wide"}),
		a.getCommand("network", "Show networks", tenant, ops, example{"Look up by name", "network get front"}, example{"Print the result as JSON", "network get front -o json"}),
		a.networkCreate(), a.networkUpdate(), a.networkAddresses(), a.networkFree(),
		a.deleteCommand("network", "Delete networks (operators)", "New VMs can no longer use it.", a.networkIDs,
			func(ctx context.Context, o *client.Ops, id string, key client.CallOption) error {
				return o.DeleteNetwork(ctx, id, key)
			},
			example{"Delete after a confirmation prompt", "network delete back"},
			example{"Skip the confirmation prompt", "network delete net_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --yes"}))
}

func (a *app) networkIDs(ctx context.Context, _ string) ([]string, error) {
	o, err := a.ops()
	if err != nil {
		return nil, err
	}
	page, err := o.ListNetworks(ctx)
	var ids []string
	for _, n := range page.Items {
		ids = append(ids, string(n.ID))
	}
	return ids, err
}

func (a *app) networkCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a network in a zone (operators)", Args: a.wantArgs(1, 1, "network name"),
		Example: examples(example{"Use a bridge on a Proxmox VE cluster", "network create front --zone prod --cluster pve=vmbr0"},
			example{"Create a network with static IP addresses", "network create back --zone lab --cluster lab=default --cidr 192.168.122.0/24 --gateway 192.168.122.1"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	in := v1.CreateNetwork{}
	cmd.Flags().StringVar(&in.Zone, "zone", "", "zone name (required)")
	cmd.Flags().StringVar(&in.CIDR, "cidr", "", "subnet for static IP addresses, for example 10.0.0.0/24 (default: none)")
	cmd.Flags().StringVar((*string)(&in.AllocationRange), "allocation-range", "", allocationRangeHelp)
	cmd.Flags().StringVar(&in.Gateway, "gateway", "", "default gateway for VMs with a static IP address")
	cmd.Flags().StringSliceVar(&in.DNS, "dns", nil, "DNS servers for VMs with a static IP address")
	clusters := cmd.Flags().StringArray("cluster", nil, "backing bridge, port group, switch or libvirt network, as cluster=NAME (repeatable)")
	a.completeFlag(cmd, "zone", a.zoneNames)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name = args[0]
		if in.Zone == "" {
			return usage("missing_flag", "hcpctl network create requires --zone")
		}
		var err error
		if in.Clusters, err = parsePairs("cluster", *clusters); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		n, err := o.CreateNetwork(cmd.Context(), in, client.WithKey(key))
		a.warnUnchecked(n)
		return changed(a, "network", in.Name, "create", key, opsNetworkListing, n, err)
	}
	return cmd
}
