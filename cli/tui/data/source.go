package data

import (
	"context"
	"sync"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// PageSize is how many rows one load brings, and how many a view holds: a list of
// 20,000 machines is looked at page by page, and never here as a whole.
const PageSize = 100

// Source is one server, as one caller sees one project of it, or with an operator's
// token all. It is safe for concurrent use.
type Source struct {
	client  *client.Client
	project *client.Project
	ops     *client.Ops // nil with a tenant's token
	names   names

	// Kinds is the registered kinds that the dashboard shows.
	Kinds Kinds
	// AwaitToken, if set, blocks until a rejected token has been replaced or ctx ends.
	AwaitToken func(ctx context.Context)
}

// NewSource asks nobody yet.
func NewSource(c *client.Client, project string, isOps bool) *Source {
	s := &Source{client: c, project: c.Project(project)}
	if isOps {
		s.ops = c.Ops()
	}
	return s
}

// Load reads one page of a view. A view that the token does not reach is FORBIDDEN,
// without asking.
func (s *Source) Load(ctx context.Context, v *View, q Query, token string) (Page, error) {
	isOps := s.ops != nil
	if !v.Only.Allows(isOps) {
		whose := map[bool]string{true: "a tenant", false: "an operator"}[isOps]
		return Page{}, hcp.Errorf(hcp.CodeForbidden, "wrong_scope", "the %s view requires %s token", v.Name, whose).
			WithHint("switch context with :ctx NAME")
	}
	return v.load(ctx, s, q, token)
}

// Identity is who looks, and what they may do.
type Identity struct {
	Subject  string          `json:"subject"`
	IsOps    bool            `json:"is_ops,omitempty"`
	Roles    []string        `json:"roles,omitempty"`   // in the project, or as operator
	Actions  map[string]bool `json:"actions,omitempty"` // the same
	Version  string          `json:"version,omitempty"` // of the server
	Projects []string        `json:"projects,omitempty"`
}

// Identify asks who the token is.
func (s *Source) Identify(ctx context.Context) (Identity, error) {
	who, err := s.client.WhoAmI(ctx)
	if err != nil {
		return Identity{}, err
	}
	id := Identity{Subject: Clean(who.Subject), IsOps: who.Scope == hcp.ScopeOps, Roles: who.Roles, Actions: map[string]bool{}}
	var may []string
	for _, p := range who.Projects {
		id.Projects = append(id.Projects, p.Name)
		if p.Name == s.project.Name() || string(p.ID) == s.project.Name() {
			id.Roles, may = p.Roles, p.Actions
		}
	}
	if id.IsOps {
		p, err := s.ops.TestPermissions(ctx)
		if err != nil {
			return Identity{}, err
		}
		may = p.Allowed
	}
	for _, a := range may {
		id.Actions[a] = true
	}
	if v, err := s.client.Version(ctx); err == nil { // it is only shown
		id.Version = v.Version
	}
	return id, nil
}

// names knows what operators call projects and clusters, of which lists tell the ids.
type names struct {
	mu    sync.Mutex
	known map[string]string
}

// learn reads the names when one of the ids is not known. An id that has no name is its
// own, so that it is not asked for again.
func (n *names) learn(ctx context.Context, o *client.Ops, ids ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	isKnown := true
	for _, id := range ids {
		isKnown = isKnown && (id == "" || n.known[id] != "")
	}
	if isKnown {
		return
	}
	if n.known == nil {
		n.known = map[string]string{}
	}
	if page, err := o.ListProjects(ctx, ""); err == nil {
		for _, p := range page.Items {
			n.known[string(p.ID)] = p.Name
		}
	}
	if page, err := o.ListClusters(ctx); err == nil {
		for _, c := range page.Items {
			n.known[string(c.ID)] = c.Name
		}
	}
	for _, id := range ids {
		if n.known[id] == "" {
			n.known[id] = id
		}
	}
}

func (n *names) of(id string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if name := n.known[id]; name != "" {
		return name
	}
	return id
}

// idsOf lists what names must know before the rows of a page are made.
func idsOf[T any](p v1.Page[T], of func(T) []string) (ids []string) {
	for _, item := range p.Items {
		ids = append(ids, of(item)...)
	}
	return ids
}
