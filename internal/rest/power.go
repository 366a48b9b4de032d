package rest

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

var errStronger = hcp.Errorf(hcp.CodeForbidden, "escalation", "you cannot modify or revoke access that has more permissions than your own roles").
	WithHint("ask someone who has those roles; in an emergency, use break-glass access")

// mayChange refuses a change of who may do what, unless the caller may give all that it
// touches: who may shut out the stronger may shut out everybody. Every write of the
// catalogue comes through here, so that no route can forget it. What is given away is also
// judged where it is, by MayGive: there it is known for how long.
func (s *Server) mayChange(c *Call, changes []persistence.RecordChange) error {
	for _, ch := range changes {
		var err error
		switch r := ch.Record; r.Kind {
		case persistence.RecordBinding:
			err = s.mayChangeBinding(c, r)
		case persistence.RecordGroup:
			_, err = s.MayGiveAll(c, hcp.GroupPrefix+r.Name, "")
		case persistence.RecordRole:
			err = s.mayChangeRole(c, r.Name)
		case persistence.RecordSubject, region.RecordLocalSubject:
			if r.Name != c.Identity.Subject { // a tenant is shut out by who has the route's action
				_, err = s.MaySpeakFor(c, r.Name, hcp.ScopeOps)
			}
		}
		if e := hcp.AsError(err); err != nil && e.Reason == errStronger.Reason && c.Route.Scope != hcp.ScopeTenant {
			return errStronger
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mayChangeBinding lets everybody give up what is their own, and what counts no more.
func (s *Server) mayChangeBinding(c *Call, r persistence.Record) error {
	b, err := Decoded[hcp.RoleBinding](r)
	if err != nil || b.Subject == c.Identity.Subject || b.ExpiresAt != nil && !c.Now().Before(*b.ExpiresAt) {
		return err
	}
	if c.Route.Scope == hcp.ScopeTenant {
		return s.MayManage(c, b)
	}
	role, known, err := s.Access.Role(c.Ctx, b.Role)
	if err != nil || !known {
		return err
	}
	_, err = MayGive(c, role)
	return err
}

// mayChangeRole judges the role as it stands: whoever it is bound to loses what it loses.
func (s *Server) mayChangeRole(c *Call, name string) error {
	old, err := s.Store.GetRecord(c.Ctx, persistence.RecordRole, name)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	before, err := Decoded[hcp.CustomRole](old)
	if err != nil {
		return err
	}
	isBound, err := s.IsBound(c, name)
	if err != nil || !isBound {
		return err
	}
	_, err = MayGive(c, s.Access.Roles.Custom(before))
	return err
}

// MaySpeakFor refuses a caller who would get more than they may give through the
// subject's own roles of the scope or those of its groups; until is as in MayGive.
func (s *Server) MaySpeakFor(c *Call, name string, scope hcp.Scope) (until time.Time, err error) {
	if until, err = s.MayGiveAll(c, name, scope); err != nil {
		return until, err
	}
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordGroup, "")
	if err != nil {
		return until, err
	}
	for _, r := range records {
		g, err := Decoded[hcp.Group](r)
		if err != nil {
			return until, err
		}
		if !slices.Contains(g.Members, name) {
			continue
		}
		ends, err := s.MayGiveAll(c, hcp.GroupPrefix+g.Name, scope)
		if err != nil {
			return until, err
		}
		until = auth.Sooner(until, ends)
	}
	return until, nil
}

var errEscalation = hcp.Errorf(hcp.CodeForbidden, "escalation", "you cannot grant a role that has permissions you do not have").
	WithHint("ask someone who has the role")

var errTenantsRole = hcp.Errorf(hcp.CodeForbidden, "escalation", "granting a tenant role, directly or indirectly, requires permission to create role bindings").
	WithHint("ask someone who has " + string(auth.BindingWrite))

// MayGive refuses to give away a role of operators unless the caller has all that it
// allows, and a tenant's unless the caller may bind roles. What is given must not
// outlast until; zero is never.
func MayGive(c *Call, role auth.Role) (until time.Time, err error) {
	if role.Scope == hcp.ScopeTenant {
		until, may := c.Grants.Until(auth.BindingWrite)
		if !may {
			return until, errTenantsRole
		}
		return until, nil
	}
	until, covers := c.Grants.Cover(role)
	if !covers {
		return until, errEscalation
	}
	return until, nil
}

// MayGiveAll is MayGive for every role that is bound to the name; with a scope, for
// those of that scope.
func (s *Server) MayGiveAll(c *Call, name string, scope hcp.Scope) (until time.Time, err error) {
	open := &hcp.BreakGlass{Until: c.Now().Add(time.Hour)} // what it may do once it is broken counts
	bound, err := s.Access.Bound(c.Ctx, name, open)
	if err != nil {
		return until, err
	}
	for _, g := range bound {
		if scope != "" && g.Role.Scope != scope {
			continue
		}
		ends, err := MayGive(c, g.Role)
		if err != nil {
			return until, err
		}
		until = auth.Sooner(until, ends)
	}
	return until, nil
}

// IsBound reports whether a role binding refers to the role.
func (s *Server) IsBound(c *Call, role string) (bool, error) {
	bindings, err := s.BindingsOf(c, "")
	return slices.ContainsFunc(bindings, func(b hcp.RoleBinding) bool { return b.Role == role }), err
}

func (s *Server) BindingsOf(c *Call, subject string) ([]hcp.RoleBinding, error) {
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordBinding, subject)
	if err != nil {
		return nil, err
	}
	bindings := make([]hcp.RoleBinding, len(records))
	for i, r := range records {
		if bindings[i], err = Decoded[hcp.RoleBinding](r); err != nil {
			return nil, err
		}
	}
	return bindings, nil
}
