package client

import (
	"context"
	"net/url"
	"slices"
	"strconv"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// GraphQuery selects the part of the resource graph around one node. Zero fields have the server's defaults.
type GraphQuery struct {
	From  string // an LRN, an ID or KIND/NAME; defaults to the project
	Depth int
	Types []hcp.EdgeType // the edges to follow
	Kinds []string       // the nodes to visit
	// Direction is "in" to follow only edges that lead to a node, or "out" for those that start at it.
	Direction string

	PageSize  int    // the maximum number of nodes, apart from the first
	PageToken string // the NextPageToken of the node From
}

func (g GraphQuery) query() url.Values {
	q := url.Values{"kind": g.Kinds}
	set(q, "from", g.From)
	set(q, "direction", g.Direction)
	if g.Depth != 0 {
		q.Set("depth", strconv.Itoa(g.Depth))
	}
	for _, typ := range g.Types {
		q.Add("type", string(typ))
	}
	page(q, g.PageSize, g.PageToken)
	return q
}

// Graph returns the nodes and edges around one node. The result may be truncated; see WholeGraph.
func (p *Project) Graph(ctx context.Context, q GraphQuery) (v1.Graph, error) {
	return get[v1.Graph](ctx, p.c, p.path+"/graph", q.query())
}

// Graph is Project.Graph for any project.
func (o *Ops) Graph(ctx context.Context, project string, q GraphQuery) (v1.Graph, error) {
	return get[v1.Graph](ctx, o.c, ops+"/projects/"+escape(project)+"/graph", q.query())
}

// WholeGraph calls read, such as Project.Graph, until no node within the query's depth is truncated.
func WholeGraph(ctx context.Context, read func(context.Context, GraphQuery) (v1.Graph, error), q GraphQuery) (v1.Graph, error) {
	whole, err := read(ctx, q)
	if err != nil {
		return v1.Graph{}, err
	}
	nodes, edges := map[string]bool{}, map[v1.GraphEdge]bool{}
	for _, n := range whole.Nodes {
		nodes[n.ID] = true
	}
	for _, e := range whole.Edges {
		edges[e] = true
	}
	// This continues the server's breadth-first search, one node at a time.
	for i := 0; i < len(whole.Nodes); i++ {
		for whole.Nodes[i].Truncated {
			n := &whole.Nodes[i]
			part, err := read(ctx, GraphQuery{From: n.ID, Depth: 1, Types: q.Types, Kinds: q.Kinds, Direction: q.Direction,
				PageSize: q.PageSize, PageToken: n.NextPageToken})
			if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) { // The node may have been deleted meanwhile.
				return v1.Graph{}, err
			}
			depth := n.Depth + 1
			if n.Truncated, n.NextPageToken = part.Truncated, ""; part.Truncated {
				n.NextPageToken = part.Nodes[0].NextPageToken
			}
			for _, m := range part.Nodes {
				if !nodes[m.ID] {
					nodes[m.ID] = true
					whole.Nodes = append(whole.Nodes, v1.GraphNode{ResourceSummary: m.ResourceSummary, Depth: depth, Truncated: depth < q.Depth})
				}
			}
			whole.Edges = append(whole.Edges, slices.DeleteFunc(part.Edges, func(e v1.GraphEdge) bool {
				isKnown := edges[e]
				edges[e] = true
				return isKnown
			})...)
		}
	}
	whole.Truncated = false
	return whole, nil
}

// SearchResources selects resources of all kinds. Zero fields do not filter.
type SearchResources struct {
	Kinds  []string
	Name   string
	Labels map[string]string
	Filter string // such as `name:web AND state != running`

	PageSize  int // 0: the server's default
	PageToken string
}

func (s SearchResources) query() url.Values {
	q := ListVMs{Name: s.Name, Labels: s.Labels, Filter: s.Filter, PageSize: s.PageSize, PageToken: s.PageToken}.query()
	q["kind"] = s.Kinds
	return q
}

// SearchResources returns one page of the project's resources, one kind after the other.
func (p *Project) SearchResources(ctx context.Context, s SearchResources) (v1.Page[v1.ResourceSummary], error) {
	return get[v1.Page[v1.ResourceSummary]](ctx, p.c, p.path+"/resources", s.query())
}

// SearchResources is Project.SearchResources for any project.
func (o *Ops) SearchResources(ctx context.Context, project string, s SearchResources) (v1.Page[v1.ResourceSummary], error) {
	return get[v1.Page[v1.ResourceSummary]](ctx, o.c, ops+"/projects/"+escape(project)+"/resources", s.query())
}
