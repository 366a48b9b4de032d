package api

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func accountView(s hcp.Subject) v1.ServiceAccount {
	v := v1.ServiceAccount{ID: s.ID, Name: strings.TrimPrefix(s.Name, hcp.ServiceAccountPrefix), Subject: s.Name, Scope: s.Scope, Disabled: s.Disabled,
		Keys: make([]v1.AccessKey, len(s.Keys)), CreatedAt: s.CreatedAt}
	for i, k := range s.Keys {
		v.Keys[i] = keyView(k)
	}
	return v
}

func keyView(k hcp.AccessKey) v1.AccessKey {
	return v1.AccessKey{ID: k.ID, CreatedAt: k.CreatedAt, ExpiresAt: when(k.ExpiresAt)}
}

func (s *Server) listAccounts(c *call) (answer, error) {
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordSubject, "")
	if err != nil {
		return answer{}, err
	}
	var accounts []hcp.Subject
	for _, r := range records {
		sub, err := decoded[hcp.Subject](r)
		if err != nil {
			return answer{}, err
		}
		if sub.Kind == hcp.SubjectServiceAccount {
			accounts = append(accounts, sub)
		}
	}
	return all(accounts, accountView)
}

func (s *Server) createAccount(c *call) (answer, error) {
	var in v1.CreateServiceAccount
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := hcp.CheckHandle(in.Name); err != nil {
		return answer{}, err
	}
	if in.Scope == "" {
		in.Scope = hcp.ScopeTenant
	}
	sub := hcp.Subject{ID: s.IDs.New(hcp.KindSubject), Name: hcp.ServiceAccountPrefix + in.Name, Kind: hcp.SubjectServiceAccount, Scope: in.Scope, CreatedAt: c.now()}
	rec, err := record(persistence.RecordSubject, sub.ID, sub.Name, "", 0, sub)
	if err != nil {
		return answer{}, err
	}
	defer s.access.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: hcp.EventResourceCreated, subject: "subject/" + sub.ID,
		status: http.StatusCreated, body: accountView(sub)})
}

// account finds a service account by name, subject or id.
func (s *Server) account(c *call) (hcp.Subject, persistence.Record, error) {
	ref := c.params["account"]
	if !hcp.IsID(hcp.KindSubject, ref) {
		ref = hcp.ServiceAccountPrefix + strings.TrimPrefix(ref, hcp.ServiceAccountPrefix)
	}
	rec, err := s.Store.GetRecord(c.ctx, persistence.RecordSubject, ref)
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return hcp.Subject{}, rec, err
	}
	if err == nil {
		sub, err := decoded[hcp.Subject](rec)
		if err != nil || sub.Kind == hcp.SubjectServiceAccount {
			return sub, rec, err
		}
	}
	return hcp.Subject{}, rec, hcp.NotFound("service account")
}

func (s *Server) deleteAccount(c *call) (answer, error) {
	sub, rec, err := s.account(c)
	if err != nil {
		return answer{}, err
	}
	drops, err := s.dropBindings(c, sub.Name)
	if err != nil {
		return answer{}, err
	}
	left, err := s.leaveGroups(c, sub.Name)
	if err != nil {
		return answer{}, err
	}
	defer s.access.Forget()
	return s.commit(c, change{records: slices.Concat(drops, left, []persistence.RecordChange{{Record: rec, Delete: true}}), event: hcp.EventResourceDeleted,
		subject: "subject/" + sub.ID, status: http.StatusNoContent})
}

// leaveGroups takes the subject out of every group: see dropBindings.
func (s *Server) leaveGroups(c *call, name string) ([]persistence.RecordChange, error) {
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordGroup, "")
	if err != nil {
		return nil, err
	}
	var out []persistence.RecordChange
	for _, r := range records {
		g, err := decoded[hcp.Group](r)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(g.Members, name) {
			continue
		}
		g.Members = slices.DeleteFunc(g.Members, func(m string) bool { return m == name })
		ch, err := record(r.Kind, r.ID, r.Name, r.Parent, r.Version, g)
		if err != nil {
			return nil, err
		}
		out = append(out, ch)
	}
	return out, nil
}

// maxKeys is enough to replace a key without a gap, for several programs.
const maxKeys = 20

// createKey shows the secret once. A key speaks for the account: whoever makes one
// must be able to give what the account has, and it ends when they no longer are.
func (s *Server) createKey(c *call) (answer, error) {
	var in v1.CreateKey
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	account, _, err := s.account(c)
	if err != nil {
		return answer{}, err
	}
	ends, err := s.maySpeakFor(c, account.Name, account.Scope)
	if err != nil {
		return answer{}, err
	}
	return s.changeSubject(c, account.Name, func(sub *hcp.Subject) (change, error) {
		if sub.ID != account.ID {
			return change{}, hcp.NotFound("service account")
		}
		sub.Keys = slices.DeleteFunc(sub.Keys, func(k hcp.AccessKey) bool { return k.IsOver(c.now()) })
		if len(sub.Keys) >= maxKeys {
			return change{}, hcp.Errorf(hcp.CodeConflict, "too_many_keys", "a service account can have at most %d access keys", maxKeys).WithHint("delete an unused key")
		}
		key := hcp.AccessKey{ID: s.IDs.New(hcp.KindKey), CreatedAt: c.now()}
		if in.Days > 0 {
			key.ExpiresAt = c.now().Add(time.Duration(in.Days) * 24 * time.Hour)
		}
		key.ExpiresAt = auth.Sooner(key.ExpiresAt, ends)
		var secret string
		secret, key.Hash = auth.NewKey(*sub, key.ID)
		sub.Keys = append(sub.Keys, key)
		shown := keyView(key)
		shown.AccessKey = secret
		return change{event: hcp.EventResourceCreated, subject: "access-key/" + key.ID, status: http.StatusCreated, body: keyView(key), shown: shown}, nil
	})
}

// maySpeakFor refuses a caller who would get more than they may give through the
// subject's own roles of the scope or those of its groups; until is as in mayGive.
func (s *Server) maySpeakFor(c *call, name string, scope hcp.Scope) (until time.Time, err error) {
	if until, err = s.mayGiveAll(c, name, scope); err != nil {
		return until, err
	}
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordGroup, "")
	if err != nil {
		return until, err
	}
	for _, r := range records {
		g, err := decoded[hcp.Group](r)
		if err != nil {
			return until, err
		}
		if !slices.Contains(g.Members, name) {
			continue
		}
		ends, err := s.mayGiveAll(c, hcp.GroupPrefix+g.Name, scope)
		if err != nil {
			return until, err
		}
		until = auth.Sooner(until, ends)
	}
	return until, nil
}

func (s *Server) deleteKey(c *call) (answer, error) {
	account, _, err := s.account(c)
	if err != nil {
		return answer{}, err
	}
	return s.changeSubject(c, account.Name, func(sub *hcp.Subject) (change, error) {
		before := len(sub.Keys)
		sub.Keys = slices.DeleteFunc(sub.Keys, func(k hcp.AccessKey) bool { return k.ID == c.params["key"] })
		if sub.ID != account.ID || len(sub.Keys) == before {
			return change{}, hcp.NotFound("access key")
		}
		return change{event: hcp.EventResourceDeleted, subject: "access-key/" + c.params["key"], status: http.StatusNoContent}, nil
	})
}

// issueToken exchanges an access key. Neither key nor token is kept anywhere.
func (s *Server) issueToken(c *call) (answer, error) {
	var in v1.ExchangeKey
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if c.limited != nil { // whoever guesses from there must not shut out who has a key
		if isGood, err := s.access.IsKey(c.ctx, in.AccessKey); err != nil || !isGood {
			return answer{}, c.limited
		}
	}
	bad := hcp.Errorf(hcp.CodeUnauthorized, "bad_access_key", "the access key is not valid")
	id, isKey := auth.KeyOwner(in.AccessKey)
	if !isKey {
		return answer{}, bad
	}
	rec, err := s.Store.GetRecord(c.ctx, persistence.RecordSubject, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return answer{}, bad
	}
	if err != nil {
		return answer{}, err
	}
	sub, err := decoded[hcp.Subject](rec)
	if err != nil {
		return answer{}, err
	}
	key, good := auth.CheckKey(sub, in.AccessKey, c.now())
	if !good {
		c.claimed = sub.Name
		return answer{}, bad
	}
	c.identity = auth.Identity{Subject: sub.Name, Scope: sub.Scope, Key: key.ID, Method: "access_key"}
	if err := s.limiter.takePrincipal(c); err != nil {
		return answer{}, err
	}
	ttl := auth.KeyTokenTTL
	if !key.ExpiresAt.IsZero() {
		ttl = min(ttl, key.ExpiresAt.Sub(c.now()))
	}
	token, err := s.Issuer.IssueFor(key.ID, sub.Name, sub.Scope, ttl)
	if err != nil {
		return answer{}, err
	}
	issued := change{subject: "access-key/" + key.ID, status: http.StatusCreated, body: json.RawMessage(`{}`),
		shown: v1.Token{Token: token, ExpiresAt: c.now().Add(ttl).UTC()}}
	if c.isOAuth {
		issued.status, issued.shown = http.StatusOK, newOAuthToken(token, ttl)
	}
	return s.commit(c, issued)
}
