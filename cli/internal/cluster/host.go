package cli

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) hostCommands() *cobra.Command {
	return a.group("host", "Manage hypervisor hosts (operators)",
		a.hostList(), a.hostGet("get"), a.hostGet("describe"), a.hostCordon(), a.hostUncordon(), a.hostDrain(), a.hostDrainStatus())
}

var hostListing = listing[v1.OpsHost]{
	noun: "hosts", name: func(h v1.OpsHost) string { return h.Name },
	columns: []column[v1.OpsHost]{
		{head: "NAME", keep: true, cell: func(_ *app, h v1.OpsHost) string { return h.Name }},
		{head: "CLUSTER", keep: true, cell: func(_ *app, h v1.OpsHost) string { return h.ClusterName }},
		{head: "STATE", state: true, cell: func(_ *app, h v1.OpsHost) string { return h.Status() }},
		{head: "VMS", right: true, cell: func(_ *app, h v1.OpsHost) string { return strconv.Itoa(h.VMs) }},
		hostUseColumn("VCPUS", false, func(s hcp.Sizes) int64 { return s.VCPUs }),
		hostUseColumn("MEMORY MIB", false, func(s hcp.Sizes) int64 { return s.MemoryMiB }),
		hostUseColumn("DISK GIB", true, func(s hcp.Sizes) int64 { return s.DiskGiB }),
		{head: "REASON", cell: func(_ *app, h v1.OpsHost) string { return cordonOf(h).Reason }},
		{head: "CORDONED BY", isWide: true, cell: func(_ *app, h v1.OpsHost) string { return cordonOf(h).By }},
		{head: "CORDONED", isWide: true, cell: func(a *app, h v1.OpsHost) string { return a.when(cordonOf(h).Since) }},
		{head: "MESSAGE", isWide: true, cell: func(_ *app, h v1.OpsHost) string { return h.Message }},
	},
}

// hostUseColumn shows "used/capacity".
func hostUseColumn(head string, isWide bool, of func(hcp.Sizes) int64) column[v1.OpsHost] {
	return column[v1.OpsHost]{head: head, isWide: isWide, right: true, cell: func(_ *app, h v1.OpsHost) string {
		if h.Used == nil {
			return ""
		}
		return fmt.Sprintf("%d/%d", of(*h.Used), of(h.Capacity))
	}}
}

func cordonOf(h v1.OpsHost) hcp.Cordon {
	if h.Cordon == nil {
		return hcp.Cordon{}
	}
	return *h.Cordon
}

// hostClusterFlag adds the --cluster flag whose value findHost takes.
func (a *app) hostClusterFlag(cmd *cobra.Command) *string {
	cluster := cmd.Flags().String("cluster", "", "cluster of the host; required if several clusters have a host of that name")
	a.completeFlag(cmd, "cluster", a.clusterNames)
	return cluster
}

// findHost resolves a host name, which is unique only within a cluster. cluster may be empty.
func (a *app) findHost(ctx context.Context, o *client.Ops, cluster, name string) (v1.OpsHost, error) {
	if cluster != "" {
		return o.GetHost(ctx, cluster, name)
	}
	page, err := o.ListHosts(ctx, client.ListHosts{Name: name})
	switch {
	case err != nil:
		return v1.OpsHost{}, err
	case len(page.Items) == 0 || name == "":
		return v1.OpsHost{}, hcp.NotFound("host")
	case len(page.Items) == 1:
		return page.Items[0], nil
	}
	var clusters []string
	for _, h := range page.Items {
		clusters = append(clusters, h.ClusterName)
	}
	return v1.OpsHost{}, usage("ambiguous", "%d clusters have a host named %s: %s; pass --cluster", len(clusters), name, shownNames(clusters)).
		withTry(a.commandLine("host", "list"))
}

func (a *app) hostNames(ctx context.Context, _ string) ([]string, error) {
	return opsWords(ctx, a, func(o *client.Ops, ctx context.Context) (v1.Page[v1.OpsHost], error) {
		return o.ListHosts(ctx, client.ListHosts{})
	}, hostListing)
}

func (a *app) hostList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List hosts with their state and usage", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"List the hosts of all clusters", "host list"},
			example{"Show who cordoned the hosts of one cluster", "host list --cluster lab -o wide"}),
	}
	cluster := cmd.Flags().String("cluster", "", "filter by cluster")
	a.completeFlag(cmd, "cluster", a.clusterNames)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		page, err := o.ListHosts(cmd.Context(), client.ListHosts{Cluster: *cluster})
		return listPage(a, "host", hostListing, page, err)
	}
	return cmd
}

// hostGet is the command get or describe.
func (a *app) hostGet(verb string) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " HOST...", Short: "Show hosts", Args: a.wantArgs(1, -1, "host"), ValidArgsFunction: a.completeMany(a.hostNames),
		Example: examples(example{"Look up by name", "host " + verb + " kvm1"},
			example{"Look up a name that several clusters have", "host " + verb + " kvm1 --cluster lab -o yaml"}),
	}
	if verb == "describe" {
		cmd.Short += " in detail"
	}
	cluster := a.hostClusterFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		a.isDescribing = verb == "describe"
		return getAll(cmd.Context(), a, "host", hostListing, args, func(ctx context.Context, name string) (v1.OpsHost, error) {
			return a.findHost(ctx, o, *cluster, name)
		})
	}
	return cmd
}

func (a *app) hostCordon() *cobra.Command {
	var reason string
	cmd := a.hostChange("cordon", "Place no new VMs on hosts",
		func(o *client.Ops, ctx context.Context, cluster, host string, opts ...client.CallOption) (hcp.ClusterView, error) {
			return o.CordonHost(ctx, cluster, host, reason, opts...)
		},
		example{"Cordon a host before servicing it", "host cordon kvm1 --reason 'firmware update'"},
		example{"Cordon two hosts of one cluster", "host cordon kvm1 kvm2 --cluster lab"})
	cmd.Long = "Cordon hosts, so that HCP neither creates VMs on them nor migrates VMs to them. " +
		"The VMs that are already there are not affected. The hypervisor's own scheduler does not know about the cordon."
	cmd.Flags().StringVar(&reason, "reason", "", "reason to show with the host and record in the audit log")
	return cmd
}

func (a *app) hostUncordon() *cobra.Command {
	return a.hostChange("uncordon", "Allow new VMs on hosts again", (*client.Ops).UncordonHost,
		example{"Return a host to service", "host uncordon kvm1"}, example{"Name the cluster", "host uncordon kvm1 --cluster lab"})
}

// hostChange is a command that sets or lifts cordons, and shows the hosts as they are afterwards.
func (a *app) hostChange(verb, short string,
	send func(*client.Ops, context.Context, string, string, ...client.CallOption) (hcp.ClusterView, error), list ...example) *cobra.Command {
	var cluster *string
	cmd := changeCommand(a, "host", verb, short, hostListing, a.hostNames,
		func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (v1.OpsHost, error) {
			h, err := a.findHost(ctx, o, *cluster, name)
			if err != nil {
				return h, err
			}
			after, err := send(o, ctx, string(h.Cluster), h.Name, key)
			h.Cordon = hcp.Cluster{Cordons: after.Cordons}.CordonOf(h.Name)
			return h, err
		}, list...)
	cluster = a.hostClusterFlag(cmd)
	return cmd
}
