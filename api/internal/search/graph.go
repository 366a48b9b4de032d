package search

import (
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/graph"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	maxGraphDepth = 10
	graphPageSize = 500
)

func graphRoutes() []rest.Route {
	routes := []rest.Route{
		{
			ID:      "graph.get",
			Method:  "GET",
			Path:    rest.TenantPath + "/graph",
			Action:  auth.GraphRead,
			Scope:   hcp.ScopeTenant,
			CLI:     "graph",
			Summary: "Show how the project's resources are related",
			Answer:  v1.Graph{},
			Handle:  getGraph,
			Query: []rest.Param{
				{Name: "from", Type: "string", Doc: "The starting node: an LRN, an ID or KIND/NAME, such as vm/web-1 or user/alice. Defaults to the project"},
				{Name: "depth", Type: "integer", Doc: "How many edges to follow in a row, from 1 to 10. Defaults to 1"},
				{Name: "type", Type: "string", Multi: true, Enum: rest.Words(hcp.EdgeTypes()), Doc: "Follow only edges of these types"},
				{Name: "direction", Type: "string", Enum: []string{"in", "out"},
					Doc: "Follow only edges that lead to a node, which finds what uses or belongs to it, or only those that start at it. Defaults to both"},
				{Name: "kind", Type: "string", Multi: true, Doc: "Visit only nodes of these kinds, apart from the starting node"},
				{Name: "page_size", Type: "integer", Doc: "Maximum number of nodes apart from the starting node, from 1 to 1000. Defaults to 500"},
				{Name: "page_token", Type: "string", Doc: "The next_page_token that the starting node had in an earlier response"}},
		},
		{
			ID:      "resources.search",
			Method:  "GET",
			Path:    rest.TenantPath + "/resources",
			Action:  auth.GraphRead,
			Scope:   hcp.ScopeTenant,
			CLI:     "search",
			Summary: "Search the project's resources of all kinds",
			Answer:  v1.Page[v1.ResourceSummary]{},
			Handle:  searchResources,
			Query: rest.PageParams(
				rest.Param{
					Name:  "kind",
					Type:  "string",
					Multi: true,
					Doc:   "Only these kinds, such as vm, volume, placement-group, reservation or network",
				},
				rest.Param{Name: "name", Type: "string", Doc: "Exact name"},
				rest.LabelParam(),
				rest.Param{Name: "filter", Type: "string",
					Doc: "Filter expression over id, name, state, labels, owner and created_at, such as name:web AND state != running"}),
		},
	}
	for _, r := range routes {
		r.ID, r.Path, r.Action, r.Scope = "ops."+r.ID, rest.OpsPath+strings.TrimPrefix(r.Path, "/v1"), auth.ProjectRead, hcp.ScopeOps
		routes = append(routes, r)
	}
	return routes
}

// graphOfPath returns the view of the project that a tenant's or an operator's path names.
func graphOfPath(s *rest.Server, c *rest.Call) (*graph.View, error) {
	if c.Route.Scope == hcp.ScopeTenant {
		return s.GraphView(c, c.Project), nil
	}
	project, err := rest.Find(c, s.Catalog.Projects, "project", "project")
	return s.GraphView(c, project.Value), err
}

func getGraph(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	view, err := graphOfPath(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	scope := func(nodeID string) string { return string(view.Project.ID) + "\x00" + nodeID }
	q := graph.Query{From: c.Query.Get("from"), Kinds: c.Query["kind"], Direction: c.Query.Get("direction"),
		Open: func(nodeID string) (*persistence.Position, error) {
			page, err := c.Page(scope(nodeID))
			return page.After, err
		},
		Seal: func(nodeID string, cursor persistence.Position) string {
			return s.Pages.Seal(cursor, c.PageScope(scope(nodeID)))
		}}
	for _, typ := range c.Query["type"] {
		q.Types = append(q.Types, hcp.EdgeType(typ))
	}
	if q.Depth, err = c.CountParam("depth", 1, maxGraphDepth); err != nil {
		return rest.Answer{}, err
	}
	if q.Limit, err = c.CountParam("page_size", graphPageSize, rest.MaxPageSize); err != nil {
		return rest.Answer{}, err
	}
	result, err := view.Walk(c.Ctx, q)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(result)
}

func searchResources(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	view, err := graphOfPath(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	scope := string(view.Project.ID) + "\x00" + c.Filter()
	search := graph.Search{Kinds: c.Query["kind"], Name: c.Word("name")}
	if search.Labels, err = c.LabelSelector(); err != nil {
		return rest.Answer{}, err
	}
	if search.Where, _, err = c.Search(graph.SearchFields()); err != nil {
		return rest.Answer{}, err
	}
	if search.Page, err = c.Page(scope); err != nil {
		return rest.Answer{}, err
	}
	found, err := view.Search(c.Ctx, search)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.Paged(c, scope, found, search.Page.Limit, func(m graph.Match) persistence.Position { return m.Cursor },
		func(m graph.Match) v1.ResourceSummary { return m.ResourceSummary })
}
