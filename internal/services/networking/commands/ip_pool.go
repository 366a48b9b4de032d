package commands

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

const (
	ipPoolRangeHelp    = "addresses that HCP may assign, as FIRST-LAST"
	ipPoolDefaultHelp  = "make it the default pool of its IP version, for the projects that can use it"
	ipPoolProjectsHelp = "let only these projects see and use it (names or IDs, separated by commas)"
)

func defaultCell(p v1.IPPool) string {
	if p.Default {
		return "yes"
	}
	return "no"
}

func projectsCell(p v1.OpsIPPool) string {
	if p.Projects == nil {
		return "all"
	}
	var ids []string
	for _, id := range *p.Projects {
		ids = append(ids, string(id))
	}
	return strings.Join(ids, ",")
}

var ipPoolListing = command.Listing[v1.IPPool]{
	Noun: "IP pools", Name: func(p v1.IPPool) string { return p.Name },
	Columns: []command.Column[v1.IPPool]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, p v1.IPPool) string { return p.Name }},
		{Head: "VERSION", Cell: func(_ *command.App, p v1.IPPool) string { return "IPv" + strconv.Itoa(p.IPVersion) }},
		{Head: "DEFAULT", Cell: func(_ *command.App, p v1.IPPool) string { return defaultCell(p) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, p v1.IPPool) string { return p.ID }},
	},
}

var opsIPPoolListing = command.Listing[v1.OpsIPPool]{
	Noun: "IP pools", Name: func(p v1.OpsIPPool) string { return p.Name },
	Columns: []command.Column[v1.OpsIPPool]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, p v1.OpsIPPool) string { return p.Name }},
		{Head: "CIDR", Cell: func(_ *command.App, p v1.OpsIPPool) string { return p.CIDR }},
		{Head: "GATEWAY", Cell: func(_ *command.App, p v1.OpsIPPool) string { return p.Gateway }},
		{Head: "RANGE", Cell: func(_ *command.App, p v1.OpsIPPool) string { return string(p.Range) }},
		{Head: "USED", Right: true, Cell: func(_ *command.App, p v1.OpsIPPool) string { return strconv.Itoa(p.Used) }},
		{Head: "DEFAULT", Cell: func(_ *command.App, p v1.OpsIPPool) string { return defaultCell(p.IPPool) }},
		{Head: "PROJECTS", Cell: func(_ *command.App, p v1.OpsIPPool) string { return projectsCell(p) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, p v1.OpsIPPool) string { return p.ID }},
	},
}

var ipPoolAddressListing = command.Listing[v1.IPPoolAddress]{
	Noun: "addresses in use", Name: func(u v1.IPPoolAddress) string { return u.Address },
	Columns: []command.Column[v1.IPPoolAddress]{
		{Head: "ADDRESS", Keep: true, Cell: func(_ *command.App, u v1.IPPoolAddress) string { return u.Address }},
		{Head: "KIND", Cell: func(_ *command.App, u v1.IPPoolAddress) string { return u.Kind }},
		{Head: "NAME", Cell: func(_ *command.App, u v1.IPPoolAddress) string { return u.Name }},
		{Head: "PROJECT", Keep: true, Cell: func(_ *command.App, u v1.IPPoolAddress) string { return string(u.Project) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, u v1.IPPoolAddress) string { return u.Resource }},
	},
}

func ipPoolCommands(a *command.App) *cobra.Command {
	tenant := command.Reads[v1.IPPool]{
		App:     a,
		Noun:    "ip-pool",
		Listing: ipPoolListing,
		List:    command.OfProject(a, (*client.Project).ListIPPools),
		Get:     command.OneOfProject(a, (*client.Project).GetIPPool),
	}
	ops := command.Reads[v1.OpsIPPool]{
		App:     a,
		Noun:    "ip-pool",
		Listing: opsIPPoolListing,
		List:    command.OfOps(a, (*client.Ops).ListIPPools),
		Get:     command.OneOfOps(a, (*client.Ops).GetIPPool),
	}
	return a.Group("ip-pool", "Manage pools of public IP addresses",
		a.ListCommand("List IP pools", tenant, ops, command.Example("List the pools that floating IPs can come from", "ip-pool list"),
			command.Example("Include IDs", "ip-pool list -o wide")),
		a.GetCommand("ip-pool", "Show IP pools", tenant, ops, command.Example("Look up by name", "ip-pool get public"),
			command.Example("Print the result as JSON", "ip-pool get public -o json")),
		ipPoolCreate(a), ipPoolUpdate(a, ops.Words), ipPoolAddresses(a, ops.Words),
		a.DeleteCommand("ip-pool", "Delete IP pools that have no address in use (operators)", "New VPCs and floating IPs can no longer use it.",
			ops.Words,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteIPPool(ctx, name, key)
			},
			command.Example("Delete after a confirmation prompt", "ip-pool delete public"),
			command.Example("Skip the confirmation prompt", "ip-pool delete public --yes")))
}

func ipPoolCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a pool of public IP addresses (operators)", Args: a.WantArgs(1, 1, "IP pool name"),
		ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Create a pool on the network provider's public network. VPCs get their NAT addresses from it, and projects " +
			"their floating IPs. Unless it is the default, it is used only on request or when the earlier pools are full.",
		Example: command.Examples(
			command.Example("Create an IPv4 pool",
				"ip-pool create public --cidr 203.0.113.0/24 --gateway 203.0.113.1 --range 203.0.113.10-203.0.113.250"),
			command.Example("Create an IPv6 pool",
				"ip-pool create public6 --cidr 2001:db8::/64 --gateway 2001:db8::1 --range 2001:db8::100-2001:db8::ffff")),
	}
	var in v1.CreateIPPool
	cmd.Flags().StringVar(&in.CIDR, "cidr", "", "prefix of the public network (required)")
	cmd.Flags().StringVar(&in.Gateway, "gateway", "", "default gateway on that network (required)")
	cmd.Flags().StringVar((*string)(&in.Range), "range", "", ipPoolRangeHelp+" (required)")
	cmd.Flags().BoolVar(&in.Default, "default", false, ipPoolDefaultHelp)
	projects := cmd.Flags().StringSlice("projects", nil, ipPoolProjectsHelp)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if in.Name = args[0]; in.CIDR == "" || in.Gateway == "" || in.Range == "" {
			return failure.Usage("missing_flag", "hcpctl ip-pool create requires --cidr, --gateway and --range")
		}
		if cmd.Flags().Changed("projects") {
			in.Projects = projects
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		pool, err := o.CreateIPPool(cmd.Context(), in, client.WithKey(key))
		return command.Changed(a, "ip-pool", in.Name, "create", key, opsIPPoolListing, pool, err)
	}
	return cmd
}

func ipPoolUpdate(a *command.App, names command.WordsFunc) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update POOL", Short: "Update an IP pool (operators)", Args: a.WantArgs(1, 1, "IP pool"),
		ValidArgsFunction: a.CompleteOne(names),
		Example: command.Examples(command.Example("Extend the range", "ip-pool update public --range 203.0.113.2-203.0.113.254"),
			command.Example("Check whether the range can shrink", "ip-pool update public --range 203.0.113.10-203.0.113.99 --dry-run"),
			command.Example("Make it the default pool of one project, and hide it from the others",
				"ip-pool update partner --projects shop --default")),
	}
	var in v1.UpdateIPPool
	addresses := cmd.Flags().String("range", "", ipPoolRangeHelp)
	isDefault := cmd.Flags().Bool("default", false, ipPoolDefaultHelp+" (=false withdraws that)")
	projects := cmd.Flags().StringSlice("projects", nil, ipPoolProjectsHelp)
	cmd.Flags().BoolVar(&in.AllProjects, "all-projects", false, "let all projects see and use it")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *addresses != "" {
			in.Range = (*hcp.AddressRange)(addresses)
		}
		if cmd.Flags().Changed("default") {
			in.Default = isDefault
		}
		if cmd.Flags().Changed("projects") {
			in.Projects = projects
		}
		if in == (v1.UpdateIPPool{}) {
			return failure.Usage("nothing_to_change", "nothing to change: specify --range, --default, --projects or --all-projects")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		pool, err := o.UpdateIPPool(cmd.Context(), args[0], in, client.WithKey(key))
		return command.Changed(a, "ip-pool", args[0], "update", key, opsIPPoolListing, pool, err)
	}
	return cmd
}

func ipPoolAddresses(a *command.App, names command.WordsFunc) *cobra.Command {
	return &cobra.Command{
		Use: "addresses POOL [ADDRESS]", Short: "List the addresses in use and their holders (operators)", Args: a.WantArgs(1, 2, "IP pool"),
		ValidArgsFunction: a.CompleteOne(names),
		Example: command.Examples(command.Example("Show which resource has which address", "ip-pool addresses public"),
			command.Example("Look up one address", "ip-pool addresses public 203.0.113.10")),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			if len(args) == 2 {
				address, err := o.GetIPPoolAddress(cmd.Context(), args[0], args[1])
				return command.ShowItem(a, "ip-pool", args[0], ipPoolAddressListing, address, err)
			}
			page, err := o.IPPoolAddresses(cmd.Context(), args[0])
			if err != nil {
				return a.About("ip-pool", args[0], "addresses").Failed(err)
			}
			return command.ShowMany(a, ipPoolAddressListing, page.Items)
		},
	}
}
