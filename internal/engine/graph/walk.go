package graph

import (
	"context"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Query selects the part of the graph around one node.
type Query struct {
	From  string // an LRN, an ID or KIND/NAME; "": the project
	Depth int
	Types []hcp.EdgeType // the edges to follow; none: all
	Kinds []string       // the nodes to visit; none: all
	// Direction is "in" to follow only edges that lead to a node, "out" for those that start at it, or empty for both.
	Direction string
	Limit     int // of nodes, apart from the first

	// Open returns the cursor of the request for the starting node, or nil to begin with its first neighbor.
	Open func(nodeID string) (*persistence.Position, error)
	// Seal returns the token for a cursor among the neighbors of a node.
	Seal func(nodeID string, cursor persistence.Position) string
}

// walk is a breadth-first search in progress.
type walk struct {
	*View
	Query
	store   persistence.Graph
	graph   v1.Graph
	visited map[string]bool
	edges   map[v1.GraphEdge]bool
}

// Walk follows edges from one node. It never passes through a node that the caller may not see. Its work
// depends on the size of the result, and not on the size of the project.
func (v *View) Walk(ctx context.Context, q Query) (v1.Graph, error) {
	store, err := persistence.GraphOf(v.Store)
	if err != nil {
		return v1.Graph{}, err
	}
	if err := checkKinds("?kind", v.graphKinds(), q.Kinds...); err != nil {
		return v1.Graph{}, err
	}
	start, err := v.find(ctx, q.From)
	if err != nil {
		return v1.Graph{}, err
	}
	cursor, err := q.Open(start.ID)
	if err != nil {
		return v1.Graph{}, err
	}
	w := walk{View: v, Query: q, store: store, graph: v1.Graph{Edges: []v1.GraphEdge{}}, visited: map[string]bool{}, edges: map[v1.GraphEdge]bool{}}
	w.add(start, 0)
	for i := 0; i < len(w.graph.Nodes) && w.graph.Nodes[i].Depth < q.Depth; i, cursor = i+1, nil {
		if !w.graph.Truncated {
			if cursor, err = w.expand(ctx, w.graph.Nodes[i], cursor); err != nil {
				return v1.Graph{}, err
			}
		}
		n := &w.graph.Nodes[i]
		if n.Truncated = w.graph.Truncated; n.Truncated && cursor != nil {
			n.NextPageToken = q.Seal(n.ID, *cursor)
		}
	}
	return w.graph, nil
}

func (w *walk) add(n *node, depth int) {
	w.remember(n.ID, n)
	w.visited[n.ID] = true
	w.graph.Nodes = append(w.graph.Nodes, v1.GraphNode{ResourceSummary: n.ResourceSummary, Depth: depth})
}

// expand adds the neighbors of a node that follow the cursor, up to the limit. It returns the cursor of the last one.
func (w *walk) expand(ctx context.Context, from v1.GraphNode, cursor *persistence.Position) (*persistence.Position, error) {
	n := w.nodes[from.ID]
	var lists []list
	if w.Direction != "in" {
		lists = append(lists, w.targets(ctx, n))
	}
	if w.Direction != "out" {
		lists = append(lists, w.sources(ctx, w.store, n)...)
	}
	for i, l := range lists {
		if l.kind != "" && !w.visits(l.kind) || l.edge != "" && !selects(w.Types, l.edge) {
			lists[i].read = nil
		}
	}
	err := scan(lists, cursor, w.Limit+2, func(neighbor *node, at persistence.Position) bool {
		edges := w.edgesBetween(n, neighbor)
		isNew := !w.visited[neighbor.ID]
		switch {
		case len(edges) == 0 || isNew && !w.visits(neighbor.Kind):
			return true
		case isNew && len(w.graph.Nodes) > w.Limit:
			w.graph.Truncated = true
			return false
		case isNew:
			w.add(neighbor, from.Depth+1)
		}
		for _, e := range edges {
			if !w.edges[e] {
				w.edges[e], w.graph.Edges = true, append(w.graph.Edges, e)
			}
		}
		cursor = &at
		return true
	})
	return cursor, err
}

func (w *walk) visits(kindName string) bool {
	return selects(w.Query.Kinds, kindName) && w.Caller.mayRead(kindName, w.View.Kinds)
}

func (w *walk) edgesBetween(a, b *node) []v1.GraphEdge {
	return slices.DeleteFunc(slices.Concat(a.edges, b.edges), func(e v1.GraphEdge) bool {
		isBetween := e.Source == a.ID && e.Target == b.ID && w.Direction != "in" || e.Source == b.ID && e.Target == a.ID && w.Direction != "out"
		return !isBetween || !selects(w.Types, e.Type)
	})
}

// selects reports whether a value passes a filter. An empty filter passes everything.
func selects[T comparable](wanted []T, value T) bool {
	return len(wanted) == 0 || slices.Contains(wanted, value)
}
