package cli

import (
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (a *app) systemNodes() *cobra.Command {
	return &cobra.Command{
		Use: "nodes [NODE]", Short: "List control plane nodes and the clusters that each one owns", Args: a.wantArgs(0, 1, "node"), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "List control plane nodes. A node is active, late (it has not renewed its membership for half of its lease) or gone (it left, " +
			"its lease expired, it was evicted as unreachable, or it stepped down because it received no messages from the other nodes). The node that served the request is marked with *.",
		Example: examples(example{"List nodes and their clusters", "system nodes"}, example{"Include peer addresses and incarnations", "system nodes -o wide"},
			example{"Print the version of one node", "system nodes hcp-1 --jq .version"}),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				node, err := o.GetNode(cmd.Context(), args[0])
				return showItem(a, "node", args[0], nodeListing, node, err)
			}
			nodes, err := collect(client.All(func(token string) (v1.Page[v1.Node], error) {
				return o.ListNodes(cmd.Context(), 0, token)
			}), 0)
			if err != nil {
				return a.about("", "", "list").failed(err)
			}
			return showMany(a, nodeListing, nodes)
		},
	}
}

var nodeListing = listing[v1.Node]{
	noun: "nodes", name: func(n v1.Node) string { return n.Name },
	columns: []column[v1.Node]{
		{head: "NAME", keep: true, cell: func(_ *app, n v1.Node) string { return n.Name }},
		{head: "THIS", cell: func(_ *app, n v1.Node) string {
			if n.IsThis {
				return "*"
			}
			return ""
		}},
		{head: "STATE", state: true, keep: true, cell: func(_ *app, n v1.Node) string { return nodeState(n) }},
		{head: "HEARS", state: true, cell: func(_ *app, n v1.Node) string {
			if n.State == v1.NodeGone {
				return ""
			}
			return yesNo(n.Hears)
		}},
		{head: "RENEWED", right: true, cell: func(a *app, n v1.Node) string { return renewedText(a, n) }},
		{head: "LEASE", right: true, cell: func(_ *app, n v1.Node) string { return leaseText(n) }},
		{head: "UP", cell: func(a *app, n v1.Node) string {
			if n.State == v1.NodeGone {
				return ""
			}
			return a.when(n.JoinedAt)
		}},
		{head: "VERSION", cell: func(_ *app, n v1.Node) string { return n.Version }},
		{head: "CLUSTERS", cell: func(_ *app, n v1.Node) string { return clustersText(n) }},
		{head: "INCARNATION", isWide: true, right: true, cell: func(_ *app, n v1.Node) string { return strconv.FormatInt(n.Incarnation, 10) }},
		{head: "PEER ADDRESS", isWide: true, keep: true, cell: func(_ *app, n v1.Node) string { return n.PeerAddress }},
	},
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
func renewedText(a *app, n v1.Node) string {
	switch {
	case n.State == v1.NodeGone:
		return a.when(n.RenewedAt)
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
