package cluster

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func HostCommands(a *command.App) *cobra.Command {
	return a.Group("host", "Manage hypervisor hosts (operators)",
		hostList(a), hostGet(a, "get"), hostGet(a, "describe"), hostCordon(a), hostUncordon(a), hostDrain(a), hostDrainStatus(a))
}

var hostListing = command.Listing[v1.OpsHost]{
	Noun: "hosts", Name: func(h v1.OpsHost) string { return h.Name },
	Columns: []command.Column[v1.OpsHost]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, h v1.OpsHost) string { return h.Name }},
		{Head: "CLUSTER", Keep: true, Cell: func(_ *command.App, h v1.OpsHost) string { return h.ClusterName }},
		{Head: "STATE", State: true, Cell: func(_ *command.App, h v1.OpsHost) string { return h.Status() }},
		{Head: "VMS", Right: true, Cell: func(_ *command.App, h v1.OpsHost) string { return strconv.Itoa(h.VMs) }},
		hostUseColumn("VCPUS", false, func(s hcp.Sizes) int64 { return s.VCPUs }),
		hostUseColumn("MEMORY MIB", false, func(s hcp.Sizes) int64 { return s.MemoryMiB }),
		hostUseColumn("DISK GIB", true, func(s hcp.Sizes) int64 { return s.DiskGiB }),
		{Head: "REASON", Cell: func(_ *command.App, h v1.OpsHost) string { return cordonOf(h).Reason }},
		{Head: "CORDONED BY", IsWide: true, Cell: func(_ *command.App, h v1.OpsHost) string { return cordonOf(h).By }},
		{Head: "CORDONED", IsWide: true, Cell: func(a *command.App, h v1.OpsHost) string { return a.When(cordonOf(h).Since) }},
		{Head: "MESSAGE", IsWide: true, Cell: func(_ *command.App, h v1.OpsHost) string { return h.Message }},
	},
}

// hostUseColumn shows "used/capacity".
func hostUseColumn(head string, isWide bool, of func(hcp.Sizes) int64) command.Column[v1.OpsHost] {
	return command.Column[v1.OpsHost]{Head: head, IsWide: isWide, Right: true, Cell: func(_ *command.App, h v1.OpsHost) string {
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

// hostClusterFlag adds the --cluster flag whose value FindHost takes.
func hostClusterFlag(a *command.App, cmd *cobra.Command) *string {
	cluster := cmd.Flags().String("cluster", "", "cluster of the host; required if several clusters have a host of that name")
	a.CompleteFlag(cmd, "cluster", a.ClusterNames)
	return cluster
}

// FindHost resolves a host name, which is unique only within a cluster. cluster may be empty.
func FindHost(ctx context.Context, a *command.App, o *client.Ops, cluster, name string) (v1.OpsHost, error) {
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
	return v1.OpsHost{},
		failure.Usage("ambiguous", "%d clusters have a host named %s: %s; pass --cluster", len(clusters), name, command.ShownNames(clusters)).
			WithTry(a.CommandLine("host", "list"))
}

func HostNames(a *command.App) command.WordsFunc {
	return func(ctx context.Context, _ string) ([]string, error) {
		return command.OpsWords(ctx, a, func(o *client.Ops, ctx context.Context) (v1.Page[v1.OpsHost], error) {
			return o.ListHosts(ctx, client.ListHosts{})
		}, hostListing)
	}
}

func hostList(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List hosts with their state and usage", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("List the hosts of all clusters", "host list"),
			command.Example("Show who cordoned the hosts of one cluster", "host list --cluster lab -o wide")),
	}
	cluster := cmd.Flags().String("cluster", "", "filter by cluster")
	a.CompleteFlag(cmd, "cluster", a.ClusterNames)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		page, err := o.ListHosts(cmd.Context(), client.ListHosts{Cluster: *cluster})
		return command.ListPage(a, "host", hostListing, page, err)
	}
	return cmd
}

// hostGet is the command get or describe.
func hostGet(a *command.App, verb string) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " HOST...", Short: "Show hosts", Args: a.WantArgs(1, -1, "host"), ValidArgsFunction: a.CompleteMany(HostNames(a)),
		Example: command.Examples(command.Example("Look up by name", "host "+verb+" kvm1"),
			command.Example("Look up a name that several clusters have", "host "+verb+" kvm1 --cluster lab -o yaml")),
	}
	if verb == "describe" {
		cmd.Short += " in detail"
	}
	cluster := hostClusterFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		a.IsDescribing = verb == "describe"
		return command.GetAll(cmd.Context(), a, "host", hostListing, args, func(ctx context.Context, name string) (v1.OpsHost, error) {
			return FindHost(ctx, a, o, *cluster, name)
		})
	}
	return cmd
}

func hostCordon(a *command.App) *cobra.Command {
	var reason string
	cmd := hostChange(a, "cordon", "Place no new VMs on hosts",
		func(o *client.Ops, ctx context.Context, cluster, host string, opts ...client.CallOption) (hcp.ClusterView, error) {
			return o.CordonHost(ctx, cluster, host, reason, opts...)
		},
		command.Example("Cordon a host before servicing it", "host cordon kvm1 --reason 'firmware update'"),
		command.Example("Cordon two hosts of one cluster", "host cordon kvm1 kvm2 --cluster lab"))
	cmd.Long = "Cordon hosts, so that HCP neither creates VMs on them nor migrates VMs to them. " +
		"The VMs that are already there are not affected. The hypervisor's own scheduler does not know about the cordon."
	cmd.Flags().StringVar(&reason, "reason", "", "reason to show with the host and record in the audit log")
	return cmd
}

func hostUncordon(a *command.App) *cobra.Command {
	return hostChange(a, "uncordon", "Allow new VMs on hosts again", (*client.Ops).UncordonHost,
		command.Example("Return a host to service", "host uncordon kvm1"),
		command.Example("Name the cluster", "host uncordon kvm1 --cluster lab"))
}

// hostChange is a command that sets or lifts cordons, and shows the hosts as they are afterwards.
func hostChange(a *command.App, verb, short string,
	send func(*client.Ops, context.Context, string, string, ...client.CallOption) (hcp.ClusterView, error),
	list ...command.ExampleLine) *cobra.Command {
	var cluster *string
	cmd := command.ChangeCommand(a, "host", verb, short, hostListing, HostNames(a),
		func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (v1.OpsHost, error) {
			h, err := FindHost(ctx, a, o, *cluster, name)
			if err != nil {
				return h, err
			}
			after, err := send(o, ctx, string(h.Cluster), h.Name, key)
			h.Cordon = hcp.Cluster{Cordons: after.Cordons}.CordonOf(h.Name)
			return h, err
		}, list...)
	cluster = hostClusterFlag(a, cmd)
	return cmd
}
