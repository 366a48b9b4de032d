package api

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func userView(s hcp.Subject) v1.User {
	return v1.User{ID: s.ID, Subject: s.Name, Kind: s.Kind, Disabled: s.Disabled, Reason: s.Reason, TokensFrom: when(s.TokensFrom), CreatedAt: s.CreatedAt}
}

func when(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// subject reads what is kept of somebody; of whom nothing is, a new record begins.
func (s *Server) subject(c *call, name string) (hcp.Subject, int64, error) {
	rec, err := s.Store.GetRecord(c.ctx, persistence.RecordSubject, name)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		// A service account is made as one, and a group has no access of its own.
		if strings.HasPrefix(name, hcp.ServiceAccountPrefix) || strings.HasPrefix(name, hcp.GroupPrefix) {
			return hcp.Subject{}, 0, hcp.NotFound("subject")
		}
		return hcp.Subject{ID: s.IDs.New(hcp.KindSubject), Name: name, Kind: hcp.SubjectUser, CreatedAt: c.now()}, 0, nil
	}
	if err != nil {
		return hcp.Subject{}, 0, err
	}
	sub, err := decoded[hcp.Subject](rec)
	return sub, rec.Version, err
}

// changeSubject reads, changes and commits, again when somebody else was faster: a
// revocation is no matter of luck.
func (s *Server) changeSubject(c *call, name string, alter func(*hcp.Subject) (change, error)) (answer, error) {
	defer s.access.Forget()
	for try := 1; ; try++ {
		sub, version, err := s.subject(c, name)
		if err != nil {
			return answer{}, err
		}
		ch, err := alter(&sub)
		if err != nil {
			return answer{}, err
		}
		rec, err := record(persistence.RecordSubject, sub.ID, sub.Name, "", version, sub)
		if err != nil {
			return answer{}, err
		}
		ch.records = append(ch.records, rec)
		if ch.subject == "" {
			ch.subject = "subject/" + sub.ID
		}
		a, err := s.commit(c, ch)
		lost := err == errChanged || version == 0 && hcp.IsCode(err, hcp.CodeConflict)
		if !lost || try == 5 {
			return a, err
		}
	}
}

func (s *Server) listUsers(c *call) (answer, error) {
	filter := c.filter()
	page, err := c.page(filter)
	if err != nil {
		return answer{}, err
	}
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordSubject, "")
	if err != nil {
		return answer{}, err
	}
	// Pages go by this order; a database's collation may have another.
	slices.SortFunc(records, func(a, b persistence.Record) int { return strings.Compare(a.ID, b.ID) })
	if page.After != nil {
		records = slices.DeleteFunc(records, func(r persistence.Record) bool { return r.ID <= page.After.ID })
	}
	subjects := make([]hcp.Subject, min(len(records), page.Limit))
	for i := range subjects {
		if subjects[i], err = decoded[hcp.Subject](records[i]); err != nil {
			return answer{}, err
		}
	}
	return paged(c, filter, subjects, page.Limit, func(s hcp.Subject) persistence.Position { return persistence.Position{ID: s.ID} }, userView)
}

// updateUser takes effect here at once, and on every node within auth.AccessTTL.
func (s *Server) updateUser(c *call) (answer, error) {
	var in v1.UpdateUser
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name := in.Subject
	if err := hcp.CheckSubject(name); err != nil {
		return answer{}, err
	}
	if err := c.because(&in.Reason); err != nil {
		return answer{}, err
	}
	if in.Disabled != nil && *in.Disabled && name == c.identity.Subject {
		return answer{}, hcp.Errorf(hcp.CodeConflict, "own_access", "you cannot disable your own account").WithHint("log out, or ask another operator")
	}
	return s.changeSubject(c, name, func(sub *hcp.Subject) (change, error) {
		if in.Disabled != nil {
			sub.Disabled = *in.Disabled
		}
		if in.SignOut {
			sub.TokensFrom = c.now()
		}
		sub.Reason = in.Reason
		return change{event: hcp.EventResourceUpdated, status: http.StatusOK, body: userView(*sub)}, nil
	})
}

// maxRevoked bounds a subject's list of single tokens.
const maxRevoked = 500

func (s *Server) signOut(c *call) (answer, error) {
	return s.changeSubject(c, c.identity.Subject, func(sub *hcp.Subject) (change, error) {
		now := c.now()
		sub.Revoked = slices.DeleteFunc(sub.Revoked, func(r hcp.RevokedToken) bool { return now.After(r.Until) })
		sub.Revoked = append(sub.Revoked, hcp.RevokedToken{Sum: c.identity.Sum, Until: c.identity.ExpiresAt.Add(auth.MaxLeeway)})
		if len(sub.Revoked) > maxRevoked { // whoever signs out that often is signed out wholly
			sub.Revoked, sub.TokensFrom = nil, now
		}
		return change{status: http.StatusNoContent}, nil
	})
}

// defaultEmergency is how long a broken glass counts.
const defaultEmergency = time.Hour

func (s *Server) breakGlass(c *call) (answer, error) {
	var in v1.OpenGlass
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := c.because(&in.Reason); err != nil {
		return answer{}, err
	}
	lasts := defaultEmergency
	if in.Minutes > 0 {
		lasts = time.Duration(in.Minutes) * time.Minute
	}
	return s.changeSubject(c, c.identity.Subject, func(sub *hcp.Subject) (change, error) {
		now := c.now()
		sub.Glass = &hcp.BreakGlass{Reason: in.Reason, Since: now, Until: now.Add(lasts)}
		return change{event: hcp.EventSecurityAlert, data: hcp.EventData{Name: sub.Name, Reason: in.Reason}, status: http.StatusCreated, body: *sub.Glass}, nil
	})
}

func (s *Server) closeGlass(c *call) (answer, error) {
	return s.changeSubject(c, c.identity.Subject, func(sub *hcp.Subject) (change, error) {
		if sub.Glass == nil || !c.now().Before(sub.Glass.Until) {
			return change{}, hcp.Errorf(hcp.CodeConflict, "no_emergency", "you have no active break-glass access")
		}
		sub.Glass = nil
		return change{event: hcp.EventResourceUpdated, data: hcp.EventData{Name: sub.Name}, status: http.StatusNoContent}, nil
	})
}

func (s *Server) testPermissions(c *call) (answer, error) {
	asked := c.query["action"]
	if len(asked) == 0 {
		asked = words(s.access.Roles.Actions(c.route.Scope))
	}
	out := v1.Permissions{Allowed: []string{}, Denied: []string{}}
	for _, a := range asked {
		if c.grants.Allow(auth.Action(a)) {
			out.Allowed = append(out.Allowed, a)
		} else {
			out.Denied = append(out.Denied, a)
		}
	}
	return ok(out)
}

func (s *Server) listProviders(*call) (answer, error) {
	return all(s.Providers.List(), func(p auth.Provider) v1.IdentityProvider {
		return v1.IdentityProvider{Name: p.Name, URL: p.URL, ClientID: p.ClientID, OpsClientID: p.OpsClientID, Scopes: p.Scopes,
			ClientSecret: p.PublishedClientSecret, OpsClientSecret: p.PublishedOpsClientSecret}
	})
}
