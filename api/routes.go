package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services"
)

// Route is one row of the table. Everything about a call that is not its work
// stands here: the router, authorisation, audit, the OpenAPI document and the
// tests all read it.
type Route struct {
	ID      string // "vms.create"; the operationId
	Method  string
	Path    string      // "/v1/projects/{project}/vms"
	Action  auth.Action // what the caller must be allowed to; also the audit row's action
	Scope   hcp.Scope   // empty: any valid token (or none, with auth.Public)
	Async   bool        // answers 202 with a job
	Audit   Audit
	CLI     string // the hcpctl command that covers it
	Summary string

	KeyRequired  bool // Idempotency-Key is not optional
	Query        []Param
	Body         any // sample of the body's type; nil: none
	BodyOptional bool
	Answer       any // sample of the answer's type; nil: no content
	Status       int // of success
	Upload       bool
	Waits        bool
	Stream       bool // answers text/event-stream
	Socket       bool // becomes a WebSocket
	Conditional  bool // takes If-Match or If-None-Match, answers ETag
	Observing    bool // works in observe mode, too
	// NoDryRun says why a call that changes something cannot be tried. Empty: it takes dry_run.
	NoDryRun string
	// Computes marks a POST that changes nothing, such as an encryption.
	Computes bool
}

// Param is one query parameter of a route.
type Param rest.Param

// Audit says who writes the row of kind call when the call succeeds. A call that
// is refused, whatever it was, always leaves one, written here.
type Audit string

const (
	AuditNone  Audit = ""      // reads that succeed leave none
	AuditRead  Audit = "read"  // reads of the audit log or of a secret leave one
	AuditOwn   Audit = "own"   // the row is in the handler's own commit
	AuditActor Audit = "actor" // the row is in the commit of the actor that took the command
)

// Mutates reports whether the call may change something.
func (r Route) Mutates() bool { return rest.Route{Method: r.Method, Computes: r.Computes}.Mutates() }

// SlashIn reports whether that path parameter may contain a percent-encoded slash.
func (r Route) SlashIn(param string) bool {
	for _, known := range tableOf(services.All()) {
		if known.ID == r.ID {
			return known.SlashIn(param)
		}
	}
	return rest.Route{ID: r.ID}.SlashIn(param)
}

// Routes is the whole table, in the order of the documentation.
func Routes() []Route { return routesOf(services.All()) }

// OpenAPI is the document of the whole API, the same bytes each time.
func OpenAPI() ([]byte, error) { return rest.OpenAPIAt(tableOf(services.All()), "/") }

// tableOf returns the table of a server that has these kinds. Its handlers must not be called.
func tableOf(kinds kind.Registry) []rest.Route {
	s := &Server{rest: &rest.Server{Deps: rest.Deps{Kinds: kinds}}}
	return rest.BuildTable(s.buildAreas(), routeOrder)
}

func routesOf(kinds kind.Registry) (routes []Route) {
	for _, r := range tableOf(kinds) {
		var query []Param
		for _, p := range r.Query {
			query = append(query, Param(p))
		}
		routes = append(routes, Route{
			ID:           r.ID,
			Method:       r.Method,
			Path:         r.Path,
			Action:       r.Action,
			Scope:        r.Scope,
			Async:        r.Async,
			CLI:          r.CLI,
			Summary:      r.Summary,
			KeyRequired:  r.KeyRequired,
			Body:         r.Body,
			BodyOptional: r.BodyOptional,
			Answer:       r.Answer,
			Status:       r.Status,
			Upload:       r.Upload,
			Waits:        r.Waits,
			Stream:       r.Stream,
			Socket:       r.Socket,
			Conditional:  r.Conditional,
			Observing:    r.Observing,
			NoDryRun:     r.NoDryRun,
			Computes:     r.Computes,
			Audit:        Audit(r.Audit),
			Query:        query,
		})
	}
	return routes
}
