package cli

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const ipPoolRangeHelp = "addresses that HCP may assign, as FIRST-LAST (required)"

var ipPoolListing = listing[v1.IPPool]{
	noun: "IP pools", name: func(p v1.IPPool) string { return p.Name },
	columns: []column[v1.IPPool]{
		{head: "NAME", keep: true, cell: func(_ *app, p v1.IPPool) string { return p.Name }},
		{head: "VERSION", cell: func(_ *app, p v1.IPPool) string { return "IPv" + strconv.Itoa(p.IPVersion) }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, p v1.IPPool) string { return p.ID }},
	},
}

var opsIPPoolListing = listing[v1.OpsIPPool]{
	noun: "IP pools", name: func(p v1.OpsIPPool) string { return p.Name },
	columns: []column[v1.OpsIPPool]{
		{head: "NAME", keep: true, cell: func(_ *app, p v1.OpsIPPool) string { return p.Name }},
		{head: "CIDR", cell: func(_ *app, p v1.OpsIPPool) string { return p.CIDR }},
		{head: "GATEWAY", cell: func(_ *app, p v1.OpsIPPool) string { return p.Gateway }},
		{head: "RANGE", cell: func(_ *app, p v1.OpsIPPool) string { return string(p.Range) }},
		{head: "USED", right: true, cell: func(_ *app, p v1.OpsIPPool) string { return strconv.Itoa(p.Used) }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, p v1.OpsIPPool) string { return p.ID }},
	},
}

var ipPoolAddressListing = listing[v1.IPPoolAddress]{
	noun: "addresses in use", name: func(u v1.IPPoolAddress) string { return u.Address },
	columns: []column[v1.IPPoolAddress]{
		{head: "ADDRESS", keep: true, cell: func(_ *app, u v1.IPPoolAddress) string { return u.Address }},
		{head: "KIND", cell: func(_ *app, u v1.IPPoolAddress) string { return u.Kind }},
		{head: "NAME", cell: func(_ *app, u v1.IPPoolAddress) string { return u.Name }},
		{head: "PROJECT", keep: true, cell: func(_ *app, u v1.IPPoolAddress) string { return string(u.Project) }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, u v1.IPPoolAddress) string { return u.Resource }},
	},
}

func (a *app) ipPoolCommands() *cobra.Command {
	tenant := reads[v1.IPPool]{a, "ip-pool", ipPoolListing, ofProject(a, (*client.Project).ListIPPools), oneOfProject(a, (*client.Project).GetIPPool)}
	ops := reads[v1.OpsIPPool]{a, "ip-pool", opsIPPoolListing, ofOps(a, (*client.Ops).ListIPPools), oneOfOps(a, (*client.Ops).GetIPPool)}
	return a.group("ip-pool", "Manage pools of public IP addresses",
		a.listCommand("List IP pools", tenant, ops, example{"List the pools that floating IPs can come from", "ip-pool list"}, example{"Include IDs", "ip-pool list -o wide"}),
		a.getCommand("ip-pool", "Show IP pools", tenant, ops, example{"Look up by name", "ip-pool get public"}, example{"Print the result as JSON", "ip-pool get public -o json"}),
		a.ipPoolCreate(), a.ipPoolUpdate(ops.words), a.ipPoolAddresses(ops.words),
		a.deleteCommand("ip-pool", "Delete IP pools that have no address in use (operators)", "New VPCs and floating IPs can no longer use it.", ops.words,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteIPPool(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "ip-pool delete public"}, example{"Skip the confirmation prompt", "ip-pool delete public --yes"}))
}

func (a *app) ipPoolCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a pool of public IP addresses (operators)", Args: a.wantArgs(1, 1, "IP pool name"), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Create a pool on the network provider's public network. VPCs get their NAT addresses from it, and projects their floating IPs.",
		Example: examples(example{"Create an IPv4 pool", "ip-pool create public --cidr 203.0.113.0/24 --gateway 203.0.113.1 --range 203.0.113.10-203.0.113.250"},
			example{"Create an IPv6 pool", "ip-pool create public6 --cidr 2001:db8::/64 --gateway 2001:db8::1 --range 2001:db8::100-2001:db8::ffff"}),
	}
	var in v1.CreateIPPool
	cmd.Flags().StringVar(&in.CIDR, "cidr", "", "prefix of the public network (required)")
	cmd.Flags().StringVar(&in.Gateway, "gateway", "", "default gateway on that network (required)")
	cmd.Flags().StringVar((*string)(&in.Range), "range", "", ipPoolRangeHelp)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if in.Name = args[0]; in.CIDR == "" || in.Gateway == "" || in.Range == "" {
			return usage("missing_flag", "hcpctl ip-pool create requires --cidr, --gateway and --range")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		pool, err := o.CreateIPPool(cmd.Context(), in, client.WithKey(key))
		return changed(a, "ip-pool", in.Name, "create", key, opsIPPoolListing, pool, err)
	}
	return cmd
}

func (a *app) ipPoolUpdate(names wordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update POOL", Short: "Change the range of an IP pool (operators)", Args: a.wantArgs(1, 1, "IP pool"), ValidArgsFunction: a.completeOne(names),
		Example: examples(example{"Extend the range", "ip-pool update public --range 203.0.113.2-203.0.113.254"},
			example{"Check whether the range can shrink", "ip-pool update public --range 203.0.113.10-203.0.113.99 --dry-run"}),
	}
	addresses, flag := cmd.Flags().String("range", "", ipPoolRangeHelp), keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *addresses == "" {
			return usage("nothing_to_change", "nothing to change: specify --range")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		pool, err := o.UpdateIPPool(cmd.Context(), args[0], v1.UpdateIPPool{Range: (*hcp.AddressRange)(addresses)}, client.WithKey(key))
		return changed(a, "ip-pool", args[0], "update", key, opsIPPoolListing, pool, err)
	}
	return cmd
}

func (a *app) ipPoolAddresses(names wordsFunc) *cobra.Command {
	return &cobra.Command{
		Use: "addresses POOL [ADDRESS]", Short: "List the addresses in use and their holders (operators)", Args: a.wantArgs(1, 2, "IP pool"), ValidArgsFunction: a.completeOne(names),
		Example: examples(example{"Show which resource has which address", "ip-pool addresses public"}, example{"Look up one address", "ip-pool addresses public 203.0.113.10"}),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			if len(args) == 2 {
				address, err := o.GetIPPoolAddress(cmd.Context(), args[0], args[1])
				return showItem(a, "ip-pool", args[0], ipPoolAddressListing, address, err)
			}
			page, err := o.IPPoolAddresses(cmd.Context(), args[0])
			if err != nil {
				return a.about("ip-pool", args[0], "addresses").failed(err)
			}
			return showMany(a, ipPoolAddressListing, page.Items)
		},
	}
}
