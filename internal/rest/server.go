package api

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/gofiber/fiber/v2"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/internal/vmviews"
	"github.com/lotuscloud/hcp/api/reference"
	"github.com/lotuscloud/hcp/api/wire"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/platform/turns"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/persistence"
)

// Server serves the API. It holds no state that another node would miss.
type Server struct {
	Deps
	app     *fiber.App
	schemas *wire.Schemas
	openapi func() ([]byte, error)
	public  publicURL
	// publicOpenAPI is openapi with the public URL as its server.
	publicOpenAPI func() ([]byte, error)
	// reference is made when somebody first asks for it.
	reference func() (*reference.Page, error)

	pages       *wire.Pages
	cursors     *wire.Cursors
	feed        feed
	streamWakes streamWakes
	access      *auth.Access
	limiter     *limiter
	left        leftovers
	vmViews     vmviews.Cache
	bodies      sync.Pool // It holds the buffers of sendJoined.

	catalog      *catalog.Catalog
	infra        *catalog.Infra
	orgs         *table[hcp.Org]
	projects     *table[hcp.Project]
	zones        *table[hcp.Zone]
	images       *table[hcp.Image]
	flavors      *table[hcp.Flavor]
	freezes      *table[hcp.Freeze]
	groups       *table[hcp.PlacementGroup]
	networks     *table[hcp.Network]
	tickets      *table[consoleRecord]
	policies     *table[hcp.Policy]
	reservations *table[hcp.Reservation]

	// consoleTurns issues one console at a time for each project, so that only other nodes compete for a slot.
	consoleTurns turns.Turns

	drain    drain
	shares   shares
	hangUps  hangUps
	activity activity
	silent   silent
	views    views
	// calls is what every call's context comes from; it ends when the server has given
	// up on those that are left.
	calls  context.Context
	giveUp context.CancelFunc

	books
}

// New builds the server. A field of deps that is not set is an error that names it.
func New(ctx context.Context, deps Deps) (*Server, error) {
	if err := deps.check(); err != nil {
		return nil, err
	}
	deps.Limits = deps.Limits.withDefaults()
	if deps.Kinds == nil {
		deps.Kinds = services.All()
	}
	pageKey, err := auth.RingKey(ctx, deps.Store, deps.Sealer, "page/hmac", "ring/page/hmac", 32)
	if err != nil {
		return nil, err
	}
	cursorKey, err := auth.RingKey(ctx, deps.Store, deps.Sealer, "cursor/aead", "ring/cursor/aead", 32)
	if err != nil {
		return nil, err
	}
	generation, err := deps.Store.Generation(ctx)
	if err != nil {
		return nil, err
	}
	cursors, err := wire.NewCursors(cursorKey, generation)
	if err != nil {
		return nil, err
	}
	now := clock.WithoutSteps(deps.Clock).Now
	s := &Server{Deps: deps, pages: &wire.Pages{Key: pageKey}, cursors: cursors, feed: feed{log: deps.Store, seal: cursors.Seal}, access: auth.NewAccess(deps.Store, deps.Clock.Now),
		limiter: newLimiter(deps.Limits, now), shares: newShares(deps.Limits, deps.Clock), hangUps: hangUps{clock: deps.Clock}, silent: silent{clock: deps.Clock},
		drain: drain{begun: make(chan struct{}), streams: map[hurried]func(){}}}
	s.access.Roles = auth.NewRoleSet(s.Kinds.Descriptors())
	s.streamWakes = streamWakes{feed: &s.feed, hints: deps.Wakes}
	s.calls, s.giveUp = context.WithCancel(context.Background())
	if err := s.useAdmission(); err != nil {
		return nil, err
	}
	s.useNotifier()
	s.useSetup()
	s.tickets = catalog.NewTable[consoleRecord](s.Store, s.Clock, persistence.RecordConsole, "console")
	s.tickets.Adjust = func(r consoleRecord) consoleRecord { return r.onClock(s.Clock) }
	if s.books, err = openBooks(ctx, s); err != nil {
		return nil, err
	}

	if s.public, err = parsePublicURL(deps.Edge.PublicURL); err != nil {
		return nil, err
	}

	routes := routesOf(s.Kinds)
	s.schemas = newSchemas(routes)
	s.openapi = sync.OnceValues(func() ([]byte, error) { return openAPIAt(routes, "/") }) // a tenth of a second, which no start waits for
	s.publicOpenAPI = sync.OnceValues(func() ([]byte, error) { return openAPIAt(routes, s.public.origin+s.public.prefix) })
	s.reference = sync.OnceValues(func() (*reference.Page, error) {
		doc, err := s.openapi()
		if err != nil {
			return nil, err
		}
		return reference.New(doc)
	})
	s.app = fiber.New(fiber.Config{
		AppName: "hcp", DisableStartupMessage: true,
		Immutable:         true,  // values outlive the handler: in jobs, caches, logs
		UnescapePath:      false, // parameters are decoded once, by us
		CaseSensitive:     true,
		StrictRouting:     true,
		StreamRequestBody: true, // we read bodies ourselves, after authentication, up to the route's limit
		ReadBufferSize:    32 << 10,
		BodyLimit:         64 << 10, // what is read ahead of us

		// Only a gateway is believed when it says what it was asked for.
		EnableTrustedProxyCheck: true,
		TrustedProxies:          s.Edge.proxies(),

		DisablePreParseMultipartForm: true,
		IdleTimeout:                  2 * time.Minute,
		ReadTimeout:                  s.Limits.Read,
		ErrorHandler:                 s.fiberError,
	})
	if len(deps.Edge.Origins) > 0 {
		s.app.Use(s.preflight)
	}
	for i := range routes {
		s.app.Add(routes[i].Method, fiberPath(routes[i].Path), s.serve(&routes[i]))
	}
	s.app.Get("/docs", s.docs)
	s.app.Get("/console/*", s.consolePage)
	s.app.Server().Handler = s.public.stripPrefix(s.knownMethods(s.app.Server().Handler))
	s.app.Server().NoDefaultServerHeader = true
	s.app.Server().KeepHijackedConns = true // who takes one over closes it, and at once
	s.app.Server().ConnState = s.silent.observe
	go s.tend()
	return s, nil
}

// Listen serves until Shutdown; it closes ln.
func (s *Server) Listen(ln net.Listener) error {
	if s.isDraining() {
		return ln.Close()
	}
	return s.app.Listener(ln)
}
