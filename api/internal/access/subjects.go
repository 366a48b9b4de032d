package access

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/rest"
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

// subject reads what is kept of somebody in a record of that kind; of whom nothing is, a new record begins.
func subject(s *rest.Server, c *rest.Call, kind persistence.RecordKind, name string) (hcp.Subject, int64, error) {
	rec, err := s.Store.GetRecord(c.Ctx, kind, name)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		if kind == region.RecordLocalSubject {
			shared, _, err := subject(s, c, persistence.RecordSubject, name)
			return hcp.Subject{ID: shared.ID, Name: name, Kind: shared.Kind, CreatedAt: c.Now()}, 0, err
		}
		// A service account is made as one, and a group has no access of its own.
		if strings.HasPrefix(name, hcp.ServiceAccountPrefix) || strings.HasPrefix(name, hcp.GroupPrefix) {
			return hcp.Subject{}, 0, hcp.NotFound("subject")
		}
		return hcp.Subject{ID: s.IDs.New(hcp.KindSubject), Name: name, Kind: hcp.SubjectUser, CreatedAt: c.Now()}, 0, nil
	}
	if err != nil {
		return hcp.Subject{}, 0, err
	}
	sub, err := rest.Decoded[hcp.Subject](rec)
	return sub, rec.Version, err
}

// changeSubject reads, changes and commits, again when somebody else was faster: a
// revocation is no matter of luck.
func changeSubject(s *rest.Server, c *rest.Call, name string, alter func(*hcp.Subject) (rest.Change, error)) (rest.Answer, error) {
	return changeSubjectIn(s, c, persistence.RecordSubject, name, alter)
}

func changeSubjectIn(
	s *rest.Server, c *rest.Call, kind persistence.RecordKind, name string, alter func(*hcp.Subject) (rest.Change, error),
) (rest.Answer, error) {
	defer s.Access.Forget()
	c.SharesRecord = true // All keys of an account are in its record.
	for try := 1; ; try++ {
		sub, version, err := subject(s, c, kind, name)
		if err != nil {
			return rest.Answer{}, err
		}
		ch, err := alter(&sub)
		if err != nil {
			return rest.Answer{}, err
		}
		ch.Records = append(ch.Records, region.SaveSubject(kind, sub, version))
		if ch.Subject == "" {
			ch.Subject = "subject/" + sub.ID
		}
		a, err := s.Commit(c, ch)
		lost := version == 0 && hcp.IsCode(err, hcp.CodeConflict)
		if !lost || try == 5 {
			return a, err
		}
	}
}

func listUsers(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	filter := c.Filter()
	page, err := c.Page(filter)
	if err != nil {
		return rest.Answer{}, err
	}
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordSubject, "")
	if err != nil {
		return rest.Answer{}, err
	}
	locals, err := s.Store.ListRecords(c.Ctx, region.RecordLocalSubject, "")
	if err != nil {
		return rest.Answer{}, err
	}
	records, view, err := withLocalRecords(records, locals)
	if err != nil {
		return rest.Answer{}, err
	}
	// Pages go by this order; a database's collation may have another.
	slices.SortFunc(records, func(a, b persistence.Record) int { return strings.Compare(a.ID, b.ID) })
	if page.After != nil {
		records = slices.DeleteFunc(records, func(r persistence.Record) bool { return r.ID <= page.After.ID })
	}
	subjects := make([]hcp.Subject, min(len(records), page.Limit))
	for i := range subjects {
		if subjects[i], err = rest.Decoded[hcp.Subject](records[i]); err != nil {
			return rest.Answer{}, err
		}
	}
	return rest.Paged(c, filter, subjects, page.Limit, func(s hcp.Subject) persistence.Position { return persistence.Position{ID: s.ID} },
		view)
}

// updateUser takes effect here at once, and on every node within auth.AccessTTL.
func updateUser(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.UpdateUser
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name := in.Subject
	if err := hcp.CheckSubject(name); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	if in.Disabled != nil && *in.Disabled && name == c.Identity.Subject {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "own_access",
			"you cannot disable your own account").WithHint("log out, or ask another operator")
	}
	if in.SignOut || in.Disabled != nil && *in.Disabled {
		if err := checkRevocable(s, c, name); err != nil {
			return rest.Answer{}, err
		}
	}
	change := changeSubject
	if in.Local {
		change = changeLocally
	}
	return change(s, c, name, func(sub *hcp.Subject) (rest.Change, error) {
		if in.Disabled != nil {
			sub.Disabled = *in.Disabled
		}
		if in.SignOut {
			sub.TokensFrom = c.Now()
		}
		sub.Reason = in.Reason
		user, err := userWith(s, c, *sub, in.Local)
		return rest.Change{Event: hcp.EventResourceUpdated, Status: http.StatusOK, Body: user, Warnings: stillDisabled(in, user)}, err
	})
}

// signOut does not wait for the home region. Another region revokes the token at once, and tells the home when it can.
func signOut(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	cloud, err := region.Read(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	change := changeSubject
	if cloud.CheckWritable() != nil {
		change = changeLocally
	}
	return change(s, c, c.Identity.Subject, func(sub *hcp.Subject) (rest.Change, error) {
		region.Revoke(sub, c.Now(), hcp.RevokedToken{Sum: c.Identity.Sum, Until: c.Identity.ExpiresAt.Add(auth.MaxLeeway)})
		return rest.Change{Status: http.StatusNoContent}, nil
	})
}

// defaultEmergency is how long a broken glass counts.
const defaultEmergency = time.Hour

func breakGlass(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.OpenGlass
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.Because(&in.Reason); err != nil {
		return rest.Answer{}, err
	}
	lasts := defaultEmergency
	if in.Minutes > 0 {
		lasts = time.Duration(in.Minutes) * time.Minute
	}
	return changeLocally(s, c, c.Identity.Subject, func(sub *hcp.Subject) (rest.Change, error) {
		now := c.Now()
		sub.Glass = &hcp.BreakGlass{Reason: in.Reason, Since: now, Until: now.Add(lasts)}
		return rest.Change{
			Event:  hcp.EventSecurityAlert,
			Data:   hcp.EventData{Name: sub.Name, Reason: in.Reason}.WithLabels(map[string]string{"alert": "break_glass"}),
			Status: http.StatusCreated,
			Body:   *sub.Glass,
		}, nil
	})
}

func closeGlass(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	return changeLocally(s, c, c.Identity.Subject, func(sub *hcp.Subject) (rest.Change, error) {
		if sub.Glass == nil || !c.Now().Before(sub.Glass.Until) {
			return rest.Change{}, hcp.Errorf(hcp.CodeConflict, "no_emergency", "you have no active break-glass access")
		}
		sub.Glass = nil
		return rest.Change{Event: hcp.EventResourceUpdated, Data: hcp.EventData{Name: sub.Name}, Status: http.StatusNoContent}, nil
	})
}

func testPermissions(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	asked := c.Query["action"]
	if len(asked) == 0 {
		asked = rest.Words(s.Access.Roles.Actions(c.Route.Scope))
	}
	out := v1.Permissions{Allowed: []string{}, Denied: []string{}}
	for _, a := range asked {
		if c.Grants.Allow(auth.Action(a)) {
			out.Allowed = append(out.Allowed, a)
		} else {
			out.Denied = append(out.Denied, a)
		}
	}
	return rest.OK(out)
}

func listProviders(s *rest.Server, _ *rest.Call) (rest.Answer, error) {
	return rest.All(s.Providers.List(), func(p auth.Provider) v1.IdentityProvider {
		return v1.IdentityProvider{Name: p.Name, URL: p.URL, ClientID: p.ClientID, OpsClientID: p.OpsClientID, Scopes: p.Scopes,
			ClientSecret: p.PublishedClientSecret, OpsClientSecret: p.PublishedOpsClientSecret}
	})
}

func getUser(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	user, err := rest.RecordNamed[hcp.Subject](c, persistence.RecordSubject, c.Params["user"], "user")
	if hcp.IsCode(err, hcp.CodeNotFound) {
		local, err := rest.RecordNamed[hcp.Subject](c, region.RecordLocalSubject, c.Params["user"], "user")
		return rest.OKOr(regionalUserView(hcp.Subject{}, local), err)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OKOr(userWith(s, c, user, false))
}
