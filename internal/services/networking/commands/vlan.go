package cli

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

var vlanListing = listing[v1.VLANMapping]{
	noun: "VLAN mappings", name: func(m v1.VLANMapping) string { return m.Subnet },
	columns: []column[v1.VLANMapping]{
		{head: "SUBNET", keep: true, cell: func(_ *app, m v1.VLANMapping) string { return m.Subnet }},
		{head: "NAME", cell: func(_ *app, m v1.VLANMapping) string { return m.SubnetName }},
		{head: "VLAN", right: true, cell: func(_ *app, m v1.VLANMapping) string { return strconv.Itoa(m.VLAN) }},
		{head: "CLUSTERS", cell: func(_ *app, m v1.VLANMapping) string {
			var pairs []string
			for _, cluster := range slices.Sorted(maps.Keys(m.Clusters)) {
				pairs = append(pairs, cluster+"="+m.Clusters[cluster])
			}
			return strings.Join(pairs, ",")
		}},
		{head: "PROJECT", isWide: true, keep: true, cell: func(_ *app, m v1.VLANMapping) string { return string(m.Project) }},
	},
}

func (a *app) vlanCommands() *cobra.Command {
	vlan := reads[v1.VLANMapping]{a, "vlan", vlanListing, ofOps(a, (*client.Ops).ListVLANMappings), oneOfOps(a, (*client.Ops).GetVLANMapping)}
	get := a.getCommand("subnet", "Show the VLAN mappings of subnets", vlan, nil,
		example{"Look up by project and subnet name", "vlan get demo/web"}, example{"Print the result as JSON", "vlan get demo/web -o json"})
	remove := a.deleteCommand("vlan", "Remove VLAN mappings that no VM uses", "The subnet is no longer bridged to the VLAN.", vlan.words,
		func(ctx context.Context, o *client.Ops, subnet string, key client.CallOption) error {
			return o.DeleteVLANMapping(ctx, subnet, key)
		},
		example{"Delete after a confirmation prompt", "vlan delete demo/web"}, example{"Skip the confirmation prompt", "vlan delete demo/web --yes"})
	remove.Use = "delete SUBNET..."
	return a.group("vlan", "Map subnets to VLANs for clusters without OVN (operators)",
		a.listCommand("List VLAN mappings", vlan, nil, example{"List all mappings", "vlan list"}, example{"Include projects", "vlan list -o wide"}),
		get, a.vlanSet(vlan.words), remove)
}

func (a *app) vlanSet(subnets wordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "set SUBNET", Short: "Map a subnet to a VLAN", Args: a.wantArgs(1, 1, "subnet"), ValidArgsFunction: a.completeOne(subnets),
		Long: "Bridge a subnet to a VLAN, so that VMs without port security can join it on clusters that do not run OVN. " +
			"SUBNET is an ID, an LRN or PROJECT/NAME. The clusters replace those of an existing mapping.",
		Example: examples(example{"Use a tagged bridge on a Proxmox VE cluster", "vlan set demo/web --vlan 120 --cluster pve=vmbr0:120"},
			example{"Add a vSphere port group", "vlan set demo/web --vlan 120 --cluster pve=vmbr0:120 --cluster vc=tenant-120"}),
	}
	var in v1.SetVLANMapping
	cmd.Flags().IntVar(&in.VLAN, "vlan", 0, "VLAN ID from 1 to 4094 (required)")
	clusters := cmd.Flags().StringArray("cluster", nil, "bridge, port group, switch or libvirt network that carries the VLAN, as cluster=NAME (required, repeatable)")
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if !a.given("vlan") || len(*clusters) == 0 {
			return usage("missing_flag", "hcpctl vlan set requires --vlan and --cluster")
		}
		if in.Clusters, err = parsePairs("cluster", *clusters); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		mapping, err := o.SetVLANMapping(cmd.Context(), args[0], in, client.WithKey(key))
		if len(mapping.Unchecked) > 0 {
			a.warn("could not verify that the provider network exists on these clusters: " + strings.Join(mapping.Unchecked, ", "))
		}
		return changed(a, "vlan", args[0], "set", key, vlanListing, mapping, err)
	}
	return cmd
}
