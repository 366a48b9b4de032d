package api

import (
	"strings"

	"github.com/gofiber/fiber/v2"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func wrongScope(needed hcp.Scope) error {
	text := "this request requires an operator token, but a tenant token was sent"
	if needed == hcp.ScopeTenant {
		text = "this request requires a tenant token, but an operator token was sent"
	}
	return hcp.Errorf(hcp.CodeForbidden, "wrong_scope", "%s", text).WithHint("use a token with the required scope")
}

// admit authenticates and authorises.
func (s *Server) admit(c *call) error {
	if c.route.Action == auth.TokenIssue { // its key is in the body: see issueToken
		c.limited = s.limiter.takeStranger(c)
	}
	if !c.route.Action.NeedsToken() {
		return c.readParams()
	}
	if err := s.authenticate(c); err != nil {
		return err
	}
	if err := c.applyLoginTime(); err != nil {
		return err
	}
	if err := s.limiter.takePrincipal(c); err != nil {
		return err
	}
	if c.route.Scope != "" && c.identity.Scope != c.route.Scope {
		return wrongScope(c.route.Scope)
	}
	grants, err := s.access.Of(c.ctx, c.identity)
	if err != nil {
		return err
	}
	if err := c.readParams(); err != nil {
		return err
	}
	switch c.route.Scope {
	case hcp.ScopeTenant:
		if err := s.enterProject(c, grants); err != nil {
			return c.withGroupsWarning(err)
		}
		if err := s.limiter.takeProject(c); err != nil {
			return err
		}
	case hcp.ScopeOps:
		c.grants = grants.Ops()
	default:
		c.grants = grants
		return nil
	}
	if !c.grants.Allow(c.route.Action) {
		return c.withGroupsWarning(hcp.Errorf(hcp.CodeForbidden, "missing_role", "none of your roles allows %s", c.route.Action))
	}
	c.reason = c.grants.Emergency(c.route.Action)
	c.isEmergency = c.reason != ""
	return nil
}

// enterProject finds the project that the caller has a role in. One that does not exist and
// one where the caller has none are the same answer after the same work: both ask
// the store once, as for a project that is new.
func (s *Server) enterProject(c *call, grants auth.Grants) error {
	ref, err := c.paramRef("project", "project")
	if err != nil {
		return err
	}
	into := func(r row[hcp.Project]) bool {
		in := grants.In(r.Value)
		if len(in) > 0 {
			c.project, c.grants = r.Value, in
		}
		return len(in) > 0
	}
	known, has, err := s.projects.Known(c.ctx, ref)
	if err != nil {
		return err
	}
	if has && into(known) {
		return nil
	}
	fresh, err := s.projects.Fresh(c.ctx, ref)
	if err == nil && !into(fresh) {
		return hcp.NotFound("project")
	}
	return err
}

func (s *Server) authenticate(c *call) error {
	header := c.http.Get(fiber.HeaderAuthorization)
	if header == "" {
		return hcp.Errorf(hcp.CodeUnauthorized, "no_token", "the request has no token").
			WithHint("send the header Authorization: Bearer TOKEN")
	}
	if len(c.http.Request().Header.PeekAll(fiber.HeaderAuthorization)) > 1 { // a gateway may have judged the other one
		return hcp.Errorf(hcp.CodeUnauthorized, "bad_token", "the request has more than one Authorization header")
	}
	scheme, token, _ := strings.Cut(header, " ")
	if token = strings.TrimSpace(token); !strings.EqualFold(scheme, "Bearer") || token == "" {
		return hcp.Errorf(hcp.CodeUnauthorized, "bad_token", "the Authorization header is not a bearer token")
	}
	if known, is := s.Issuer.Known(token); is {
		c.identity = known
		return nil
	}
	identity, isProviders, err := s.Providers.Verify(c.ctx, token)
	if !isProviders {
		identity, err = s.Issuer.Verify(token)
	}
	if err != nil {
		c.claimed = auth.Claimed(token)
		if limited := s.limiter.takeStranger(c); limited != nil {
			return limited
		}
		return err
	}
	c.identity = identity
	return nil
}
