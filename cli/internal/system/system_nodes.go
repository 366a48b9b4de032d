package system

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

func systemNodes(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "nodes [NODE]", Short: "List control plane nodes and the clusters that each one owns", Args: a.WantArgs(0, 1, "node"),
		ValidArgsFunction: cobra.NoFileCompletions,
		Long: "List control plane nodes. A node is active, late (it has not renewed its membership for half of its lease) or gone (it left, " +
			"its lease expired, it was evicted as unreachable, or it stepped down because it received no messages from the other nodes). The node that served the request is marked with *.",
		Example: command.Examples(command.Example("List nodes and their clusters", "system nodes"),
			command.Example("Include peer addresses and incarnations", "system nodes -o wide"),
			command.Example("Print the version of one node", "system nodes hcp-1 --jq .version")),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				node, err := o.GetNode(cmd.Context(), args[0])
				return command.ShowItem(a, "node", args[0], nodeListingOf(node), node, err)
			}
			nodes, err := command.Collect(client.All(func(token string) (v1.Page[v1.Node], error) {
				return o.ListNodes(cmd.Context(), 0, token)
			}), 0)
			if err != nil {
				return a.About("", "", "list").Failed(err)
			}
			return command.ShowMany(a, nodeListingOf(nodes...), nodes)
		},
	}
}

var nodeListing = command.Listing[v1.Node]{
	Noun: "nodes", Name: func(n v1.Node) string { return n.Name },
	Columns: []command.Column[v1.Node]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, n v1.Node) string { return n.Name }},
		{Head: "THIS", Cell: func(_ *command.App, n v1.Node) string {
			if n.IsThis {
				return "*"
			}
			return ""
		}},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, n v1.Node) string { return nodeState(n) }},
		{Head: "HEARS", State: true, Cell: func(_ *command.App, n v1.Node) string {
			if n.State == v1.NodeGone {
				return ""
			}
			return display.YesNo(n.Hears)
		}},
		{Head: "RENEWED", Right: true, Cell: func(a *command.App, n v1.Node) string { return renewedText(a, n) }},
		{Head: "LEASE", Right: true, Cell: func(_ *command.App, n v1.Node) string { return leaseText(n) }},
		{Head: "UP", Cell: func(a *command.App, n v1.Node) string {
			if n.State == v1.NodeGone {
				return ""
			}
			return a.When(n.JoinedAt)
		}},
		{Head: "VERSION", Cell: func(_ *command.App, n v1.Node) string { return n.Version }},
		{Head: "CLUSTERS", Cell: func(_ *command.App, n v1.Node) string { return clustersText(n) }},
		{Head: "INCARNATION", IsWide: true, Right: true, Cell: func(_ *command.App, n v1.Node) string {
			return strconv.FormatInt(n.Incarnation, 10)
		}},
		{Head: "PEER ADDRESS", IsWide: true, Keep: true, Cell: func(_ *command.App, n v1.Node) string { return n.PeerAddress }},
	},
}

// nodeListingOf adds the column ZONE if any of the nodes has one.
func nodeListingOf(nodes ...v1.Node) command.Listing[v1.Node] {
	listing := nodeListing
	if slices.ContainsFunc(nodes, func(n v1.Node) bool { return n.Zone != "" }) {
		zone := command.Column[v1.Node]{Head: "ZONE", Keep: true, Cell: func(_ *command.App, n v1.Node) string { return n.Zone }}
		listing.Columns = slices.Insert(slices.Clone(listing.Columns), 2, zone)
	}
	return listing
}

func clustersText(n v1.Node) string {
	text := strings.Join(n.Clusters, ",")
	if len(n.UnreachableClusters) > 0 {
		text += " (cannot reach " + strings.Join(n.UnreachableClusters, ",") + ")"
	}
	return strings.TrimSpace(text)
}

func nodeState(n v1.Node) string {
	if n.GoneReason != "" {
		return string(n.State) + " (" + n.GoneReason + ")"
	}
	return string(n.State)
}

// renewedText is how long ago the node was heard of last, by the database's clock
// while it counts.
func renewedText(a *command.App, n v1.Node) string {
	switch {
	case n.State == v1.NodeGone:
		return a.When(n.RenewedAt)
	case n.SinceRenewalMS == nil:
		return ""
	}
	return leaseSeconds(*n.SinceRenewalMS)
}

func leaseText(n v1.Node) string {
	switch {
	case n.State == v1.NodeGone || n.LeaseLeftMS == nil:
		return ""
	case *n.LeaseLeftMS < 0:
		return "over"
	}
	return leaseSeconds(*n.LeaseLeftMS)
}

func leaseSeconds(ms int64) string {
	return strconv.FormatFloat((time.Duration(ms)*time.Millisecond).Seconds(), 'f', 1, 64) + "s"
}
