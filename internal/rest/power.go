package api

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

var errStronger = hcp.Errorf(hcp.CodeForbidden, "escalation", "you cannot modify or revoke access that has more permissions than your own roles").
	WithHint("ask someone who has those roles; in an emergency, use break-glass access")

// mayChange refuses a change of who may do what, unless the caller may give all that it
// touches: who may shut out the stronger may shut out everybody. Every write of the
// catalogue comes through here, so that no route can forget it. What is given away is also
// judged where it is, by mayGive: there it is known for how long.
func (s *Server) mayChange(c *call, changes []persistence.RecordChange) error {
	for _, ch := range changes {
		var err error
		switch r := ch.Record; r.Kind {
		case persistence.RecordBinding:
			err = s.mayChangeBinding(c, r)
		case persistence.RecordGroup:
			_, err = s.mayGiveAll(c, hcp.GroupPrefix+r.Name, "")
		case persistence.RecordRole:
			err = s.mayChangeRole(c, r.Name)
		case persistence.RecordSubject:
			if r.Name != c.identity.Subject { // a tenant is shut out by who has the route's action
				_, err = s.maySpeakFor(c, r.Name, hcp.ScopeOps)
			}
		}
		if e := hcp.AsError(err); err != nil && e.Reason == errStronger.Reason {
			return errStronger
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mayChangeBinding lets everybody give up what is their own, and what counts no more.
func (s *Server) mayChangeBinding(c *call, r persistence.Record) error {
	b, err := decoded[hcp.RoleBinding](r)
	if err != nil || b.Subject == c.identity.Subject || b.ExpiresAt != nil && !c.now().Before(*b.ExpiresAt) {
		return err
	}
	role, known, err := s.access.Role(c.ctx, b.Role)
	if err != nil || !known {
		return err
	}
	_, err = mayGive(c, role)
	return err
}

// mayChangeRole judges the role as it stands: whoever it is bound to loses what it loses.
func (s *Server) mayChangeRole(c *call, name string) error {
	old, err := s.Store.GetRecord(c.ctx, persistence.RecordRole, name)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	before, err := decoded[hcp.CustomRole](old)
	if err != nil {
		return err
	}
	isBound, err := s.isBound(c, name)
	if err != nil || !isBound {
		return err
	}
	_, err = mayGive(c, s.access.Roles.Custom(before))
	return err
}
