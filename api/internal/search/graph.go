package api

import (
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/graph"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	maxGraphDepth = 10
	graphPageSize = 500
)

func graphRoutes() []Route {
	routes := []Route{
		{ID: "graph.get", Method: "GET", Path: tenantPath + "/graph", Action: auth.GraphRead, Scope: hcp.ScopeTenant, CLI: "graph",
			Summary: "Show how the project's resources are related", Answer: v1.Graph{}, handle: (*Server).getGraph, Query: []Param{
				{Name: "from", Type: "string", Doc: "The starting node: an LRN, an ID or KIND/NAME, such as vm/web-1 or user/alice. Defaults to the project"},
				{Name: "depth", Type: "integer", Doc: "How many edges to follow in a row, from 1 to 10. Defaults to 1"},
				{Name: "type", Type: "string", Multi: true, Enum: words(hcp.EdgeTypes()), Doc: "Follow only edges of these types"},
				{Name: "direction", Type: "string", Enum: []string{"in", "out"},
					Doc: "Follow only edges that lead to a node, which finds what uses or belongs to it, or only those that start at it. Defaults to both"},
				{Name: "kind", Type: "string", Multi: true, Doc: "Visit only nodes of these kinds, apart from the starting node"},
				{Name: "page_size", Type: "integer", Doc: "Maximum number of nodes apart from the starting node, from 1 to 1000. Defaults to 500"},
				{Name: "page_token", Type: "string", Doc: "The next_page_token that the starting node had in an earlier response"}}},
		{ID: "resources.search", Method: "GET", Path: tenantPath + "/resources", Action: auth.GraphRead, Scope: hcp.ScopeTenant, CLI: "search",
			Summary: "Search the project's resources of all kinds", Answer: v1.Page[v1.ResourceSummary]{}, handle: (*Server).searchResources, Query: pageParams(
				Param{Name: "kind", Type: "string", Multi: true, Doc: "Only these kinds, such as vm, volume, placement-group, reservation or network"},
				Param{Name: "name", Type: "string", Doc: "Exact name"},
				labelParam(),
				Param{Name: "filter", Type: "string", Doc: "Filter expression over id, name, state, labels, owner and created_at, such as name:web AND state != running"})},
	}
	for _, r := range routes {
		r.ID, r.Path, r.Action, r.Scope = "ops."+r.ID, opsPath+strings.TrimPrefix(r.Path, "/v1"), auth.ProjectRead, hcp.ScopeOps
		routes = append(routes, r)
	}
	return routes
}

// graphView returns the graph as the caller sees it from a project.
func (s *Server) graphView(c *call, project hcp.Project) *graph.View {
	return &graph.View{Store: s.Store, Kinds: s.Kinds.Generic(), Project: project, Caller: graph.Caller{Identity: c.identity, Grants: c.grants}, Now: c.now()}
}

// graphOfPath returns the view of the project that a tenant's or an operator's path names.
func (s *Server) graphOfPath(c *call) (*graph.View, error) {
	if c.route.Scope == hcp.ScopeTenant {
		return s.graphView(c, c.project), nil
	}
	project, err := the(c, s.projects, "project", "project")
	return s.graphView(c, project.Value), err
}

func (s *Server) getGraph(c *call) (answer, error) {
	view, err := s.graphOfPath(c)
	if err != nil {
		return answer{}, err
	}
	scope := func(nodeID string) string { return string(view.Project.ID) + "\x00" + nodeID }
	q := graph.Query{From: c.query.Get("from"), Kinds: c.query["kind"], Direction: c.query.Get("direction"),
		Open: func(nodeID string) (*persistence.Position, error) {
			page, err := c.page(scope(nodeID))
			return page.After, err
		},
		Seal: func(nodeID string, cursor persistence.Position) string {
			return s.pages.Seal(cursor, c.pageScope(scope(nodeID)))
		}}
	for _, typ := range c.query["type"] {
		q.Types = append(q.Types, hcp.EdgeType(typ))
	}
	if q.Depth, err = c.countParam("depth", 1, maxGraphDepth); err != nil {
		return answer{}, err
	}
	if q.Limit, err = c.countParam("page_size", graphPageSize, maxPageSize); err != nil {
		return answer{}, err
	}
	result, err := view.Walk(c.ctx, q)
	if err != nil {
		return answer{}, err
	}
	return ok(result)
}

// countParam reads a query parameter that is an integer from 1 to most.
func (c *call) countParam(name string, byDefault, most int) (int, error) {
	if !c.query.Has(name) {
		return byDefault, nil
	}
	n, err := strconv.Atoi(c.query.Get(name))
	if err != nil || n < 1 || n > most {
		return 0, badQuery(name, "out_of_range", name+" must be from 1 to "+strconv.Itoa(most))
	}
	return n, nil
}

func (s *Server) searchResources(c *call) (answer, error) {
	view, err := s.graphOfPath(c)
	if err != nil {
		return answer{}, err
	}
	scope := string(view.Project.ID) + "\x00" + c.filter()
	search := graph.Search{Kinds: c.query["kind"], Name: c.word("name")}
	if search.Labels, err = c.labelSelector(); err != nil {
		return answer{}, err
	}
	if search.Where, _, err = c.search(graph.SearchFields()); err != nil {
		return answer{}, err
	}
	if search.Page, err = c.page(scope); err != nil {
		return answer{}, err
	}
	found, err := view.Search(c.ctx, search)
	if err != nil {
		return answer{}, err
	}
	return paged(c, scope, found, search.Page.Limit, func(m graph.Match) persistence.Position { return m.Cursor },
		func(m graph.Match) v1.ResourceSummary { return m.ResourceSummary })
}

// withDependents adds to an in_use error what uses the target of the call. The list is read after the commit was
// refused, so that it is never stored or sent to another node with entries that the caller may not see.
func (s *Server) withDependents(c *call, err error) error {
	e := hcp.AsError(err)
	if e == nil || e.Reason != "in_use" || c.method != "DELETE" || e.Details["dependents"] != nil {
		return err
	}
	dependents, readErr := s.graphView(c, c.project).Dependents(c.ctx, c.target)
	if readErr != nil {
		s.Log.WarnContext(c.ctx, "failed to list the dependents of a resource that is in use", "err", readErr)
		return err
	}
	return e.WithDetail("dependents", dependents)
}
