package inspect

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// nodeLabels names each node as the argument of hcpctl graph does, and adds the ID to a name that several nodes have.
func nodeLabels(nodes []v1.GraphNode) []string {
	labels, uses := make([]string, len(nodes)), map[string]int{}
	for i, n := range nodes {
		labels[i] = n.Kind + "/" + cmp.Or(n.Name, n.ID)
		uses[labels[i]]++
	}
	for i, n := range nodes {
		if uses[labels[i]] > 1 {
			labels[i] += " " + n.ID
		}
	}
	return labels
}

func edgeLabel(e v1.GraphEdge) string {
	label := strings.TrimSpace(string(e.Type) + " " + e.Role)
	if e.ViaGroup != "" {
		label += " via group " + e.ViaGroup
	}
	if e.ViaOrg != "" {
		label += " via org"
	}
	if !e.ExpiresAt.IsZero() {
		label += " until " + e.ExpiresAt.UTC().Format(time.RFC3339)
	}
	return label
}

// graphAsTree prints each edge once, below the end that is nearer to the start. An arrow shows its direction.
// A node that several edges lead to has its own edges below the first of them.
func graphAsTree(g v1.Graph) string {
	if len(g.Nodes) == 0 {
		return ""
	}
	type branch struct {
		arrow   string
		node    int
		isFirst bool
	}
	labels, index, reached := nodeLabels(g.Nodes), map[string]int{}, map[int]bool{}
	for i, n := range g.Nodes {
		index[n.ID] = i
	}
	branches := map[int][]branch{}
	for _, e := range g.Edges {
		near, far, arrow := index[e.Source], index[e.Target], "--"+edgeLabel(e)+"--> "
		if far < near {
			near, far, arrow = far, near, "<--"+edgeLabel(e)+"-- "
		}
		branches[near] = append(branches[near], branch{arrow, far, !reached[far] && far != near})
		reached[far] = true
	}
	var out strings.Builder
	var write func(b branch, lead, indent string)
	write = func(b branch, lead, indent string) {
		n := g.Nodes[b.node]
		line := b.arrow + labels[b.node]
		if n.State != "" {
			line += " (" + n.State + ")"
		}
		if n.Truncated {
			line += " [truncated]"
		}
		out.WriteString(lead + display.Printable(line) + "\n")
		for i, child := range branches[b.node] {
			switch {
			case !b.isFirst:
			case i == len(branches[b.node])-1:
				write(child, indent+"└ ", indent+"  ")
			default:
				write(child, indent+"├ ", indent+"│ ")
			}
		}
	}
	write(branch{isFirst: true}, "", "")
	return out.String()
}

func graphAsDOT(g v1.Graph) string {
	var out strings.Builder
	out.WriteString("digraph hcp {\n  rankdir=RL;\n  node [shape=box];\n")
	labels := nodeLabels(g.Nodes)
	for i, n := range g.Nodes {
		style := ""
		if n.Truncated {
			style = ", style=dashed"
		}
		fmt.Fprintf(&out, "  %s [label=%s%s];\n", quoteDOT(n.ID), quoteDOT(labels[i]), style)
	}
	for _, e := range g.Edges {
		fmt.Fprintf(&out, "  %s -> %s [label=%s];\n", quoteDOT(e.Source), quoteDOT(e.Target), quoteDOT(edgeLabel(e)))
	}
	return out.String() + "}\n"
}

// quoteDOT returns a quoted string that Graphviz displays as text. The grammar escapes only the quote, but a label
// also expands backslash sequences such as \N, and HTML entities.
func quoteDOT(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `&`, `&amp;`).Replace(display.Printable(text)) + `"`
}
