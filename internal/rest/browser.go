package rest

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/gofiber/fiber/v2"
	"github.com/valyala/fasthttp"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Sessions are the logins of browsers.
type Sessions interface {
	// Authenticate returns the identity behind the request's cookie for that scope.
	Authenticate(*Call, hcp.Scope) (auth.Identity, error)
	// Identity returns the current identity of a session, or UNAUTHORIZED if the session has ended.
	Identity(ctx context.Context, session string) (auth.Identity, error)
}

// BrowserRoute is served like any route, but is not part of the API or of its OpenAPI document.
// Its handler reads the query itself.
type BrowserRoute struct {
	Route
	// Params are query parameters that take the place of path parameters, such as project.
	Params []string
	// Fail responds to an error. If it is nil, the response is a problem document.
	Fail func(*Call, *hcp.Error)
}

// ServeBrowser returns the route's handler for Area.Pages.
func (s *Server) ServeBrowser(r BrowserRoute) fiber.Handler {
	r.params, r.isForBrowsers, r.fail = r.Params, true, r.Fail
	return s.serve(&r.Route)
}

// mountPages adds the paths in descending order, which puts /ui/events before /ui/*.
func (s *Server) mountPages(areas []Area) {
	s.app.Get("/docs", s.docs) // It comes first, because /docs/* matches it too.
	pages := map[string]fiber.Handler{}
	for _, area := range areas {
		maps.Copy(pages, area.Pages)
	}
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(pages))) {
		s.app.Get(path, pages[path])
	}
}

// PagePrefix returns the gateway's path prefix if it applies to the request, and otherwise "".
func (s *Server) PagePrefix(f *fiber.Ctx) string { return (&Call{Server: s, HTTP: f}).link("") }

// sessionScope returns which cookie the request asks to be authenticated with, or "". A page of another origin
// cannot send the header, because no preflight response allows it. A WebSocket cannot have headers, but has an Origin.
func (c *Call) sessionScope() hcp.Scope {
	if c.Route.Socket {
		return c.Route.Scope
	}
	return hcp.Scope(c.HTTP.Get(v1.SessionScopeHeader))
}

func (s *Server) authenticateBrowser(c *Call, scope hcp.Scope) (err error) {
	if scope != hcp.ScopeTenant && scope != hcp.ScopeOps {
		return hcp.Errorf(hcp.CodeInvalidRequest, "bad_session_scope", "the %s header must be tenant or ops", v1.SessionScopeHeader)
	}
	if err = c.CheckSameOrigin(); err == nil {
		c.Identity, err = s.Sessions.Authenticate(c, scope)
	}
	if hcp.IsCode(err, hcp.CodeUnauthorized) || hcp.IsCode(err, hcp.CodeForbidden) {
		if limited := s.Limiter.TakeStranger(c); limited != nil {
			return limited
		}
	}
	return err
}

// CheckSameOrigin refuses a request that does not come from one of HCP's own pages. The origins of Edge.Origins do
// not count. Browsers omit Origin only from plain reads.
func (c *Call) CheckSameOrigin() error {
	origin, site := c.HTTP.Get(fiber.HeaderOrigin), c.HTTP.Get("Sec-Fetch-Site")
	isPlainRead := origin == "" && c.Route.Method == fiber.MethodGet && !c.Route.Socket
	if (site == "" || site == "same-origin") && (isPlainRead || c.isOwnOrigin(origin)) {
		return nil
	}
	return hcp.Errorf(hcp.CodeForbidden, "foreign_origin", "a browser session works only from HCP's own pages, not from %.200q", origin).
		WithHint("if this is the address of the gateway, ask an operator to set api.public_url; other sites and programs must send a token")
}

func (c *Call) isOwnOrigin(origin string) bool {
	public, host := c.Server.Public, c.HTTP.Hostname()
	if public.Origin != "" && (origin == public.Origin || strings.EqualFold(host, public.host)) {
		return origin == public.Origin
	}
	// A gateway that is not trusted may have terminated TLS.
	return strings.EqualFold(origin, c.scheme+"://"+host) || strings.EqualFold(origin, "https://"+host)
}

// compressForBrowser gzips a large response to a browser session, which may be on a slow link and reads its lists
// again after each event. Other sites cannot cause such a request, so they learn nothing from its size.
func (c *Call) compressForBrowser(body []byte) []byte {
	const worthCompressing = 4 << 10
	if c.Identity.Session == "" || len(body) < worthCompressing || !c.HTTP.Request().Header.HasAcceptEncoding("gzip") {
		return body
	}
	c.HTTP.Set(fiber.HeaderContentEncoding, "gzip")
	c.HTTP.Vary(fiber.HeaderAcceptEncoding)
	return fasthttp.AppendGzipBytesLevel(nil, body, fasthttp.CompressBestSpeed)
}

// currentGrants is Access.Of for a caller who was authenticated some time ago. A browser session may have
// ended since then, or a refresh may have changed its groups.
func (s *Server) currentGrants(ctx context.Context, identity auth.Identity) (auth.Grants, error) {
	if identity.Session == "" {
		return s.Access.Of(ctx, identity)
	}
	current, err := s.Sessions.Identity(ctx, identity.Session)
	switch {
	case hcp.IsCode(err, hcp.CodeUnauthorized):
		return nil, err
	case err != nil: // Revocations also apply while the identity provider is down.
		current = identity
	}
	return s.Access.Of(ctx, current)
}
