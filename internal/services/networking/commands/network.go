package commands

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var networkListing = command.Listing[v1.Network]{
	Noun: "networks", Name: func(n v1.Network) string { return n.Name },
	Columns: []command.Column[v1.Network]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, n v1.Network) string { return n.Name }},
		{Head: "ZONE", Cell: func(_ *command.App, n v1.Network) string { return n.Zone }},
		{Head: "ADDRESSES", Cell: func(_ *command.App, n v1.Network) string { return n.CIDR }},
		{Head: "GATEWAY", Cell: func(_ *command.App, n v1.Network) string { return n.Gateway }},
		{Head: "ALLOCATION RANGE", IsWide: true, Cell: func(_ *command.App, n v1.Network) string { return string(n.AllocationRange) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, n v1.Network) string { return string(n.ID) }},
	},
}

var opsNetworkListing = func() command.Listing[v1.OpsNetwork] {
	l := command.MapListing(networkListing, func(n v1.OpsNetwork) v1.Network { return n.Network })
	l.Columns = append(l.Columns, command.Column[v1.OpsNetwork]{Head: "ON", Cell: func(_ *command.App, n v1.OpsNetwork) string {
		return strings.Join(slices.Compact(slices.Sorted(maps.Values(n.On))), ",")
	}})
	return l
}()

func networkCommands(a *command.App) *cobra.Command {
	tenant := command.Reads[v1.Network]{
		App:     a,
		Noun:    "network",
		Listing: networkListing,
		List:    command.OfProject(a, (*client.Project).ListNetworks),
		Get:     command.OneOfProject(a, (*client.Project).GetNetwork),
	}
	ops := command.Reads[v1.OpsNetwork]{
		App:     a,
		Noun:    "network",
		Listing: opsNetworkListing,
		List:    command.OfOps(a, (*client.Ops).ListNetworks),
		Get:     command.OneOfOps(a, (*client.Ops).GetNetwork),
	}
	return a.Group("network", "Manage networks",
		a.ListCommand("List networks", tenant, ops, command.Example("List the networks that VMs can attach to", "network list"),
			command.Example("Include IDs", "network list -o wide")),
		a.GetCommand("network", "Show networks", tenant, ops, command.Example("Look up by name", "network get front"),
			command.Example("Print the result as JSON", "network get front -o json")),
		networkCreate(a), networkUpdate(a), networkAddresses(a), networkFree(a), networkTrace(a),
		a.DeleteCommand("network", "Delete networks (operators)", "New VMs can no longer use it.", networkIDs(a),
			func(ctx context.Context, o *client.Ops, id string, key client.CallOption) error {
				return o.DeleteNetwork(ctx, id, key)
			},
			command.Example("Delete after a confirmation prompt", "network delete back"),
			command.Example("Skip the confirmation prompt", "network delete net_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --yes")))
}

func networkIDs(a *command.App) command.WordsFunc {
	return func(ctx context.Context, _ string) ([]string, error) {
		o, err := a.Ops()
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
}

func networkCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a network in a zone (operators)", Args: a.WantArgs(1, 1, "network name"),
		Example: command.Examples(command.Example("Use a bridge on a Proxmox VE cluster", "network create front --zone prod --cluster pve=vmbr0"),
			command.Example("Create a network with static IP addresses",
				"network create back --zone lab --cluster lab=default --cidr 192.168.122.0/24 --gateway 192.168.122.1")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	in := v1.CreateNetwork{}
	cmd.Flags().StringVar(&in.Zone, "zone", "", "zone name (required)")
	cmd.Flags().StringVar(&in.CIDR, "cidr", "", "subnet for static IP addresses, for example 10.0.0.0/24 (default: none)")
	cmd.Flags().StringVar((*string)(&in.AllocationRange), "allocation-range", "", allocationRangeHelp)
	cmd.Flags().StringVar(&in.Gateway, "gateway", "", "default gateway for VMs with a static IP address")
	cmd.Flags().StringSliceVar(&in.DNS, "dns", nil, "DNS servers for VMs with a static IP address")
	cmd.Flags().BoolVar(&in.ServicesOnly, "services-only", false, "reserve it for the VMs of managed services, and hide it from tenants")
	clusters := cmd.Flags().StringArray("cluster", nil, "backing bridge, port group, switch or libvirt network, as cluster=NAME (repeatable)")
	a.CompleteFlag(cmd, "zone", a.ZoneNames)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name = args[0]
		if in.Zone == "" {
			return failure.Usage("missing_flag", "hcpctl network create requires --zone")
		}
		var err error
		if in.Clusters, err = command.ParsePairs("cluster", *clusters); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		n, err := o.CreateNetwork(cmd.Context(), in, client.WithKey(key))
		warnUnchecked(a, n)
		return command.Changed(a, "network", in.Name, "create", key, opsNetworkListing, n, err)
	}
	return cmd
}
