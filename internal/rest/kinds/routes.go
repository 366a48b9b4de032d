package api

import (
	"net/http"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// kindRoutes returns the route that lists the kinds, and the routes of each kind.
func kindRoutes(kinds kind.Registry) []Route {
	routes := []Route{{ID: "kinds.list", Method: "GET", Path: "/v1/kinds", Action: auth.WhoAmI, CLI: "kinds",
		Summary: "List the kinds of resources that share the generic routes", Answer: v1.Page[v1.Kind]{}, handle: (*Server).listKinds}}
	for _, k := range kinds {
		routes = append(routes, collection{k}.routes()...)
	}
	return routes
}

func (s *Server) listKinds(*call) (answer, error) {
	return ok(v1.Page[v1.Kind]{Items: s.Kinds.Descriptors()})
}

// collection has the routes and handlers of one kind.
type collection struct{ kind.Kind }

// param is the name of the path parameter that identifies a resource.
func (k collection) param() string { return strings.ReplaceAll(k.Name, "-", "_") }

func (k collection) routes() []Route {
	bodies := k.bodies()
	many := tenantPath + "/" + k.Plural
	one := many + "/{" + k.param() + "}"
	route := func(verb, method, path, summary string, answer any, handle func(*Server, *call) (answer, error)) Route {
		return Route{ID: strings.ReplaceAll(k.Plural+"."+verb, "-", "_"), Method: method, Path: path, Action: auth.Action(k.Action("read")),
			Scope: hcp.ScopeTenant, CLI: k.Name + " " + verb, Summary: summary, Answer: answer, handle: handle, noun: k.Noun}
	}

	list := route("list", "GET", many, "List "+k.PluralNoun()+", newest first", bodies.page, k.list)
	list.Conditional = true
	list.Query = pageParams(append(searchParams(persistence.NewestFirst, persistence.OldestFirst, persistence.ByName, persistence.ByNameDown),
		Param{Name: "name", Type: "string", Doc: "Exact name"}, Param{Name: "state", Type: "string", Enum: words(hcp.ResourceStates())}, labelParam())...)
	list.Query = append(list.Query, fieldParam())
	get := route("get", "GET", one, "Show "+k.Indefinite(), bodies.view, k.get)
	get.Conditional = true
	explain := route("explain", "GET", one+"/explain", "Explain the current state of "+k.Indefinite(), hcp.Explanation{}, k.explain)
	history := route("history", "GET", one+"/history", "List the events of "+k.Indefinite()+", newest first", v1.Page[v1.Event]{}, k.history)
	history.Query = pageParams()

	routes := []Route{list, get, explain, history}
	for _, verb := range k.Verbs {
		r := route(verb.Name, "POST", one+"/"+verb.Name, verb.Summary, bodies.view, k.run(verb.Name))
		r.Action, r.Audit = auth.Action(k.Action(verb.Name)), AuditOwn
		switch verb.Name {
		case resource.Create:
			r.Path, r.Body, r.Status, r.KeyRequired, r.handle = many, bodies.create, http.StatusCreated, verb.Async, k.create
		case resource.Update:
			r.Method, r.Path, r.Body, r.Conditional, r.handle = "PATCH", one, bodies.update, true, k.update
		case resource.Delete:
			r.Method, r.Path, r.Answer = "DELETE", one, nil
		}
		if k.HasJobs() {
			r.Audit = AuditActor
		}
		if verb.Async {
			r.Async, r.Status, r.Answer = true, http.StatusAccepted, bodies.accepted
		}
		routes = append(routes, r)
	}
	return routes
}
