package kinds

import (
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// kindRoutes returns the route that lists the kinds, and the routes of each kind.
func kindRoutes(kinds kind.Registry) []rest.Route {
	routes := []rest.Route{{
		ID:      "kinds.list",
		Method:  "GET",
		Path:    "/v1/kinds",
		Action:  auth.WhoAmI,
		CLI:     "kinds",
		Summary: "List the kinds of resources that share the generic routes",
		Answer:  v1.Page[v1.Kind]{},
		Handle:  listKinds,
		Query:   []rest.Param{{Name: "all", Type: "boolean", Doc: "Also describe VMs, volumes and the operator-scope kinds"}},
	}}
	for _, k := range kinds {
		routes = append(routes, Collection{Kind: k}.routes()...)
	}
	return routes
}

func listKinds(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	if c.Word("all") != "true" {
		return rest.OK(v1.Page[v1.Kind]{Items: s.Kinds.Generic().Descriptors()})
	}
	all := append(s.Kinds.Descriptors(), customKinds(s)...)
	if c.Identity.Scope != hcp.ScopeOps {
		all = slices.DeleteFunc(all, v1.Kind.IsHidden)
	}
	return rest.OK(v1.Page[v1.Kind]{Items: all})
}

// Collection has the routes and handlers of one kind.
type Collection struct{ kind.Kind }

// param is the name of the path parameter that identifies a resource.
func (k Collection) param() string { return strings.ReplaceAll(k.Name, "-", "_") }

func (k Collection) routes() []rest.Route {
	bodies := k.Bodies()
	many, id, scope := rest.TenantPath+"/"+k.Plural, k.Plural, hcp.ScopeTenant
	if k.OpsScope {
		many, id, scope = rest.OpsPath+"/"+k.Plural, "ops."+k.Plural, hcp.ScopeOps
	}
	one := many + "/{" + k.param() + "}"
	var qualified string
	if _, isScoped := k.NameScope(); isScoped {
		qualified = k.param()
	}
	route := func(verb, method, path, summary string, answer any, handle rest.Handler) rest.Route {
		return rest.Route{
			ID:        strings.ReplaceAll(id+"."+verb, "-", "_"),
			Method:    method,
			Path:      path,
			Action:    auth.Action(k.Action("read")),
			Scope:     scope,
			CLI:       k.Name + " " + verb,
			Summary:   summary,
			Answer:    answer,
			Handle:    handle,
			Noun:      k.Noun,
			Qualified: qualified,
		}
	}

	list := route("list", "GET", many, "List "+k.PluralNoun()+", newest first", bodies.page, k.list)
	list.Conditional = true
	list.Query = rest.PageParams(append(rest.SearchParams(persistence.NewestFirst, persistence.OldestFirst, persistence.ByName,
		persistence.ByNameDown),
		rest.Param{Name: "name", Type: "string", Doc: "Exact name"},
		rest.Param{Name: "state", Type: "string", Enum: rest.Words(hcp.ResourceStates())}, rest.LabelParam())...)
	list.Query = append(list.Query, fieldParam())
	get := route("get", "GET", one, "Show "+k.Indefinite(), bodies.view, k.get)
	get.Conditional = true
	explain := route("explain", "GET", one+"/explain", "Explain the current state of "+k.Indefinite(), hcp.Explanation{}, k.explain)
	history := route("history", "GET", one+"/history", "List the events of "+k.Indefinite()+", newest first", v1.Page[v1.Event]{}, k.history)
	history.Query = rest.PageParams()

	routes := []rest.Route{list, get, explain, history}
	if k.TenantsRead {
		routes = append(routes, k.forTenants(list), k.forTenants(get))
	}
	for _, verb := range k.Verbs {
		r := route(verb.Name, "POST", one+"/"+verb.Name, verb.Summary, bodies.view, k.run(verb.Name))
		r.Action, r.Audit = auth.Action(k.Action(verb.Name)), rest.AuditOwn
		r.Observing, r.TakesSecrets = k.Revokes(verb.Name), k.TakesSecrets(verb.Name)
		switch verb.Name {
		case resource.Create:
			r.Path, r.Body, r.Status, r.KeyRequired, r.Handle = many, bodies.create, http.StatusCreated, verb.Async, k.Create
		case resource.Update:
			r.Method, r.Path, r.Body, r.Conditional, r.Handle = "PATCH", one, bodies.update, true, k.update
		case resource.Delete:
			r.Method, r.Path, r.Answer = "DELETE", one, nil
			if k.ForcesParts {
				r.Query = []rest.Param{{Name: "force", Type: "boolean", Doc: "Also delete the data that it holds"}}
			}
		}
		if verb.Body != nil {
			r.Body = k.sampleOf(verb.Name, k.ArgsType(verb.Name), verb.Args())
			r.BodyOptional = !slices.ContainsFunc(verb.Args(), func(f v1.KindField) bool { return f.Required })
		}
		if k.HasJobs() {
			r.Audit = rest.AuditActor
		}
		if verb.Async {
			r.Async, r.Status, r.Answer = true, http.StatusAccepted, bodies.Accepted
		}
		routes = append(routes, r)
	}
	for _, read := range k.Reads {
		r := route(read.Name, "GET", one+"/"+read.Name, read.Summary, k.sampleOf(read.Name, k.ResultType(read.Name), read.Fields), k.read(read))
		r.Action = auth.Action(k.ReadAction(read))
		if read.Sensitive {
			r.Audit, r.RevealsSecrets = rest.AuditRead, true
		}
		routes = append(routes, r)
	}
	if k.TakesSecrets(resource.Create) {
		r := route("compare", "POST", one+"/compare", "Compare values with the secrets of "+k.Indefinite(), v1.Comparison{}, k.compare)
		r.Action, r.CLI, r.Body, r.Computes = auth.Action(k.CompareAction()), "diff", v1.CompareSecrets{}, true
		r.Audit, r.RevealsSecrets = rest.AuditRead, true // It confirms a guess.
		routes = append(routes, r)
	}
	if k.KeepsDeleted {
		deleted := rest.TenantPath + "/deleted-" + k.Plural
		list := route("list-deleted", "GET", deleted, "List the deleted "+k.PluralNoun()+" that can be undeleted, newest first",
			v1.Page[v1.DeletedResource]{}, k.listDeleted)
		list.Query = rest.PageParams()
		undelete := route(resource.Undelete, "POST", deleted+"/{"+k.param()+"}/undelete", "Undelete "+k.Indefinite(), bodies.view, k.undelete)
		undelete.Action, undelete.Audit = auth.Action(k.Action(resource.Undelete)), rest.AuditOwn
		undelete.Body, undelete.BodyOptional = v1.Undelete{}, true
		routes = append(routes, list, undelete)
	}
	for i, r := range routes {
		if !k.OpsScope && strings.HasPrefix(r.Path, one) {
			routes[i].LimitedTo = k.Name
		}
	}
	return routes
}

// forTenants returns a read of an operator-scope kind as a route of every project.
func (k Collection) forTenants(r rest.Route) rest.Route {
	r.ID, r.Path = strings.TrimPrefix(r.ID, "ops."), rest.TenantPath+strings.TrimPrefix(r.Path, rest.OpsPath)
	r.Scope, r.Action = hcp.ScopeTenant, auth.Action(k.TenantReadAction())
	return r
}
