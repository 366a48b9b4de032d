package api

import (
	"context"
	"net"
	"reflect"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/api/internal/browser"
	"github.com/lotuscloud/hcp/api/internal/consoles"
	"github.com/lotuscloud/hcp/api/internal/health"
	"github.com/lotuscloud/hcp/api/internal/system"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/facade"
	"github.com/lotuscloud/hcp/internal/platform/metric"
	"github.com/lotuscloud/hcp/internal/rest"
)

// Server serves the API. It holds no state that another node would miss.
type Server struct {
	// Deps are those that New was given, with the defaults filled in. They must not change once Listen has been called.
	Deps
	rest     *rest.Server
	browser  *browser.Handlers
	consoles *consoles.Handlers
	system   *system.Handlers
	health   *health.Monitor
	adopted  sync.Once
}

// New builds the server. A field of deps that is not set is an error that names it.
func New(ctx context.Context, deps Deps) (*Server, error) {
	if err := deps.check(); err != nil {
		return nil, err
	}
	deps.Limits = deps.Limits.withDefaults()
	deps = deps.withDefaultServices()
	s := &Server{Deps: deps}
	shared, err := rest.New(ctx, s.toRest())
	if err != nil {
		return nil, err
	}
	s.Admission, s.rest = shared.Admission, shared
	s.health = health.NewMonitor(shared)
	areas := s.buildAreas()
	shared.Mount(areas, rest.BuildTable(areas, routeOrder))
	return s, nil
}

// Listen serves until Shutdown; it closes ln.
func (s *Server) Listen(ln net.Listener) error {
	s.adopted.Do(s.adoptChangedDeps)
	return s.rest.Listen(ln)
}

// ListenAs is like Listen for the protocol of another product, which translate turns into calls of the API.
// tooLarge words the refusal of a body over the limit, and may be nil.
func (s *Server) ListenAs(ln net.Listener, translate, tooLarge facade.Handler) error {
	s.adopted.Do(s.adoptChangedDeps)
	return s.rest.ListenAs(ln, translate, tooLarge)
}

// adoptChangedDeps passes on the fields that the program has set since New. It writes no others, because they are in use.
func (s *Server) adoptChangedDeps() {
	used, set := reflect.ValueOf(&s.rest.Deps).Elem(), reflect.ValueOf(s.toRest())
	for i := range used.NumField() {
		if before, now := used.Field(i), set.Field(i); now.Comparable() && (!before.Comparable() || !before.Equal(now)) {
			before.Set(now)
		}
	}
}

// Drain takes the server out of service while it goes on answering: mutations and
// what would wait are refused with reason "draining", reads go on, waits and event
// streams end with what they have, and each answer ends its connection, so that a
// load balancer moves on. Calls under way finish. It returns at once; Shutdown
// comes after.
func (s *Server) Drain() { s.rest.Drain() }

// Linger goes on sending callers elsewhere until none has come for a second, three at most.
// A listener that closes resets whoever arrives at that moment.
func (s *Server) Linger(ctx context.Context) { s.rest.Linger(ctx) }

// Shutdown drains and then ends: it closes the listener, lets calls under way
// finish until ctx ends, and cancels those that are left. Nothing uses the store
// or the Commander when it has returned nil.
func (s *Server) Shutdown(ctx context.Context) error { return s.rest.Shutdown(ctx) }

// OpenConsoles counts the viewers that are connected to this server, for metrics.
func (s *Server) OpenConsoles() int { return s.consoles.OpenConsoles() }

// Status returns what GET /v1/ops/system reports, for the metrics. It also returns the number of
// jobs of each kind behind the reason jobs_need_attention.
func (s *Server) Status(ctx context.Context) (v1.SystemStatus, map[hcp.JobKind]int, error) {
	return s.system.Status(ctx)
}

// SurveyHealth emits the events for changes of health. The leader calls it every few seconds, and it paces itself.
func (s *Server) SurveyHealth(ctx context.Context) (hasChanges bool, err error) {
	return s.health.Step(ctx)
}

// MeasureHealth returns the gauges of the last survey.
func (s *Server) MeasureHealth() []metric.Sample { return s.health.Measure() }

// BrowserLink returns a single-use link that signs a browser in like the token, which HCP itself must have issued.
// base is the URL at which browsers reach the server.
func (s *Server) BrowserLink(ctx context.Context, base, token string, lifetime time.Duration) (v1.BrowserLink, error) {
	return s.browser.IssueLink(ctx, base, token, lifetime)
}
