package commands

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var vlanListing = command.Listing[v1.VLANMapping]{
	Noun: "VLAN mappings", Name: func(m v1.VLANMapping) string { return m.Subnet },
	Columns: []command.Column[v1.VLANMapping]{
		{Head: "SUBNET", Keep: true, Cell: func(_ *command.App, m v1.VLANMapping) string { return m.Subnet }},
		{Head: "NAME", Cell: func(_ *command.App, m v1.VLANMapping) string { return m.SubnetName }},
		{Head: "VLAN", Right: true, Cell: func(_ *command.App, m v1.VLANMapping) string { return strconv.Itoa(m.VLAN) }},
		{Head: "CLUSTERS", Cell: func(_ *command.App, m v1.VLANMapping) string {
			var pairs []string
			for _, cluster := range slices.Sorted(maps.Keys(m.Clusters)) {
				pairs = append(pairs, cluster+"="+m.Clusters[cluster])
			}
			return strings.Join(pairs, ",")
		}},
		{Head: "PROJECT", IsWide: true, Keep: true, Cell: func(_ *command.App, m v1.VLANMapping) string { return string(m.Project) }},
	},
}

func vlanCommands(a *command.App) *cobra.Command {
	vlan := command.Reads[v1.VLANMapping]{
		App:     a,
		Noun:    "vlan",
		Listing: vlanListing,
		List:    command.OfOps(a, (*client.Ops).ListVLANMappings),
		Get:     command.OneOfOps(a, (*client.Ops).GetVLANMapping),
	}
	get := a.GetCommand("subnet", "Show the VLAN mappings of subnets", vlan, nil,
		command.Example("Look up by project and subnet name", "vlan get demo/web"),
		command.Example("Print the result as JSON", "vlan get demo/web -o json"))
	remove := a.DeleteCommand("vlan", "Remove VLAN mappings that no VM uses", "The subnet is no longer bridged to the VLAN.", vlan.Words,
		func(ctx context.Context, o *client.Ops, subnet string, key client.CallOption) error {
			return o.DeleteVLANMapping(ctx, subnet, key)
		},
		command.Example("Delete after a confirmation prompt", "vlan delete demo/web"),
		command.Example("Skip the confirmation prompt", "vlan delete demo/web --yes"))
	remove.Use = "delete SUBNET..."
	return a.Group("vlan", "Map subnets to VLANs for clusters without OVN (operators)",
		a.ListCommand("List VLAN mappings", vlan, nil, command.Example("List all mappings", "vlan list"),
			command.Example("Include projects", "vlan list -o wide")),
		get, vlanSet(a, vlan.Words), remove)
}

func vlanSet(a *command.App, subnets command.WordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "set SUBNET", Short: "Map a subnet to a VLAN", Args: a.WantArgs(1, 1, "subnet"), ValidArgsFunction: a.CompleteOne(subnets),
		Long: "Bridge a subnet to a VLAN, so that VMs without port security can join it on clusters that do not run OVN. " +
			"SUBNET is an ID, an LRN or PROJECT/NAME. The clusters replace those of an existing mapping.",
		Example: command.Examples(
			command.Example("Use a tagged bridge on a Proxmox VE cluster", "vlan set demo/web --vlan 120 --cluster pve=vmbr0:120"),
			command.Example("Add a vSphere port group", "vlan set demo/web --vlan 120 --cluster pve=vmbr0:120 --cluster vc=tenant-120")),
	}
	var in v1.SetVLANMapping
	cmd.Flags().IntVar(&in.VLAN, "vlan", 0, "VLAN ID from 1 to 4094 (required)")
	clusters := cmd.Flags().StringArray("cluster", nil, "bridge, port group, switch or libvirt network that carries the VLAN, as cluster=NAME (required, repeatable)")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if !a.Given("vlan") || len(*clusters) == 0 {
			return failure.Usage("missing_flag", "hcpctl vlan set requires --vlan and --cluster")
		}
		if in.Clusters, err = command.ParsePairs("cluster", *clusters); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		mapping, err := o.SetVLANMapping(cmd.Context(), args[0], in, client.WithKey(key))
		if len(mapping.Unchecked) > 0 {
			a.Warn("could not verify that the provider network exists on these clusters: " + strings.Join(mapping.Unchecked, ", "))
		}
		warnMissing(a, mapping.MissingOn)
		return command.Changed(a, "vlan", args[0], "set", key, vlanListing, mapping, err)
	}
	return cmd
}
