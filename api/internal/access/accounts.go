package access

import (
	"encoding/json"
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

func accountView(s hcp.Subject) v1.ServiceAccount {
	v := v1.ServiceAccount{ID: s.ID, Name: strings.TrimPrefix(s.Name, hcp.ServiceAccountPrefix), Subject: s.Name, Scope: s.Scope, Disabled: s.Disabled,
		Keys: make([]v1.AccessKey, len(s.Keys)), CreatedAt: s.CreatedAt, Project: s.Project}
	for i, k := range s.Keys {
		v.Keys[i] = keyView(k)
	}
	return v
}

func keyView(k hcp.AccessKey) v1.AccessKey {
	return v1.AccessKey{ID: k.ID, CreatedAt: k.CreatedAt, ExpiresAt: when(k.ExpiresAt)}
}

func listAccounts(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordSubject, "")
	if err != nil {
		return rest.Answer{}, err
	}
	var accounts []hcp.Subject
	for _, r := range records {
		sub, err := rest.Decoded[hcp.Subject](r)
		if err != nil {
			return rest.Answer{}, err
		}
		if sub.Kind == hcp.SubjectServiceAccount {
			accounts = append(accounts, sub)
		}
	}
	return rest.All(accounts, accountView)
}

func createAccount(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateServiceAccount
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := hcp.CheckHandle(in.Name); err != nil {
		return rest.Answer{}, err
	}
	if in.Scope == "" {
		in.Scope = hcp.ScopeTenant
	}
	sub := hcp.Subject{
		ID:        s.IDs.New(hcp.KindSubject),
		Name:      hcp.ServiceAccountPrefix + in.Name,
		Kind:      hcp.SubjectServiceAccount,
		Scope:     in.Scope,
		CreatedAt: c.Now(),
	}
	rec, err := rest.Record(persistence.RecordSubject, sub.ID, sub.Name, "", 0, sub)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Access.Forget()
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{rec}, Event: hcp.EventResourceCreated, Subject: "subject/" + sub.ID,
		Status: http.StatusCreated, Body: accountView(sub)})
}

// account finds a service account by name, subject or id. A tenant finds only those of the project.
func account(s *rest.Server, c *rest.Call) (hcp.Subject, persistence.Record, error) {
	ref := c.Params["account"]
	if c.Route.Scope == hcp.ScopeTenant {
		return findProjectAccount(s, c, ref)
	}
	if !hcp.IsID(hcp.KindSubject, ref) {
		ref = hcp.ServiceAccountPrefix + strings.TrimPrefix(ref, hcp.ServiceAccountPrefix)
	}
	rec, err := s.Store.GetRecord(c.Ctx, persistence.RecordSubject, ref)
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return hcp.Subject{}, rec, err
	}
	if err == nil {
		sub, err := rest.Decoded[hcp.Subject](rec)
		if err != nil || sub.Kind == hcp.SubjectServiceAccount {
			return sub, rec, err
		}
	}
	return hcp.Subject{}, rec, hcp.NotFound("service account")
}

func deleteAccount(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	sub, rec, err := account(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	drops, err := dropBindings(s, c, sub.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	c.SharesRecord = true // Other members may leave the same groups.
	left, err := leaveGroups(s, c, sub.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Access.Forget()
	return s.Commit(c, rest.Change{
		Records: slices.Concat(drops, left, []persistence.RecordChange{{Record: rec, Delete: true}}),
		Event:   hcp.EventResourceDeleted,
		Subject: "subject/" + sub.ID,
		Status:  http.StatusNoContent,
	})
}

// leaveGroups takes the subject out of every group: see dropBindings.
func leaveGroups(s *rest.Server, c *rest.Call, name string) ([]persistence.RecordChange, error) {
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordGroup, "")
	if err != nil {
		return nil, err
	}
	var out []persistence.RecordChange
	for _, r := range records {
		g, err := rest.Decoded[hcp.Group](r)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(g.Members, name) {
			continue
		}
		g.Members = slices.DeleteFunc(g.Members, func(m string) bool { return m == name })
		ch, err := rest.Record(r.Kind, r.ID, r.Name, r.Parent, r.Version, g)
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
func createKey(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateKey
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	account, _, err := account(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	ends, err := s.MaySpeakFor(c, account.Name, account.Scope)
	if err != nil {
		return rest.Answer{}, err
	}
	return addKey(s, c, account, in, ends)
}

// addKey gives the account a key that expires no later than ends; zero is never.
func addKey(s *rest.Server, c *rest.Call, account hcp.Subject, in v1.CreateKey, ends time.Time) (rest.Answer, error) {
	return changeSubject(s, c, account.Name, func(sub *hcp.Subject) (rest.Change, error) {
		if sub.ID != account.ID {
			return rest.Change{}, hcp.NotFound("service account")
		}
		sub.Keys = slices.DeleteFunc(sub.Keys, func(k hcp.AccessKey) bool { return k.IsOver(c.Now()) })
		if len(sub.Keys) >= maxKeys {
			return rest.Change{}, hcp.Errorf(hcp.CodeConflict, "too_many_keys", "a service account can have at most %d access keys",
				maxKeys).WithHint("delete an unused key")
		}
		key := hcp.AccessKey{ID: s.IDs.New(hcp.KindKey), CreatedAt: c.Now()}
		if in.Days > 0 {
			key.ExpiresAt = c.Now().Add(time.Duration(in.Days) * 24 * time.Hour)
		}
		key.ExpiresAt = auth.Sooner(key.ExpiresAt, ends)
		var secret string
		secret, key.Hash = auth.NewKey(*sub, key.ID)
		sub.Keys = append(sub.Keys, key)
		shown := keyView(key)
		shown.AccessKey = secret
		return rest.Change{
			Event:   hcp.EventResourceCreated,
			Subject: "access-key/" + key.ID,
			Status:  http.StatusCreated,
			Body:    keyView(key),
			Shown:   shown,
		}, nil
	})
}

func deleteKey(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	account, _, err := account(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	return changeSubject(s, c, account.Name, func(sub *hcp.Subject) (rest.Change, error) {
		before := len(sub.Keys)
		sub.Keys = slices.DeleteFunc(sub.Keys, func(k hcp.AccessKey) bool { return k.ID == c.Params["key"] })
		if sub.ID != account.ID || len(sub.Keys) == before {
			return rest.Change{}, hcp.NotFound("access key")
		}
		return rest.Change{Event: hcp.EventResourceDeleted, Subject: "access-key/" + c.Params["key"], Status: http.StatusNoContent}, nil
	})
}

// issueToken exchanges an access key. Neither key nor token is kept anywhere.
func issueToken(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.ExchangeKey
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if c.Limited != nil { // whoever guesses from there must not shut out who has a key
		if isGood, err := s.Access.IsKey(c.Ctx, in.AccessKey); err != nil || !isGood {
			return rest.Answer{}, c.Limited
		}
	}
	bad := hcp.Errorf(hcp.CodeUnauthorized, "bad_access_key", "the access key is not valid")
	id, isKey := auth.KeyOwner(in.AccessKey)
	if !isKey {
		return rest.Answer{}, bad
	}
	rec, err := s.Store.GetRecord(c.Ctx, persistence.RecordSubject, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return rest.Answer{}, bad
	}
	if err != nil {
		return rest.Answer{}, err
	}
	sub, err := rest.Decoded[hcp.Subject](rec)
	if err != nil {
		return rest.Answer{}, err
	}
	local, _, err := region.ReadSubject(c.Ctx, s.Store, region.RecordLocalSubject, sub.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	key, good := auth.CheckKey(region.Restrict(sub, local), in.AccessKey, c.Now())
	if !good {
		c.Claimed = sub.Name
		return rest.Answer{}, bad
	}
	c.Identity = auth.Identity{Subject: sub.Name, Scope: sub.Scope, Key: key.ID, Method: "access_key"}
	if err := s.Limiter.TakePrincipal(c); err != nil {
		return rest.Answer{}, err
	}
	if err := checkKeyInForce(s, c, key.ID); err != nil {
		return rest.Answer{}, err
	}
	ttl := auth.KeyTokenTTL
	if !key.ExpiresAt.IsZero() {
		ttl = min(ttl, key.ExpiresAt.Sub(c.Now()))
	}
	token, err := s.Issuer.IssueFor(key.ID, sub.Name, sub.Scope, ttl)
	if err != nil {
		return rest.Answer{}, err
	}
	issued := rest.Change{Subject: "access-key/" + key.ID, Status: http.StatusCreated, Body: json.RawMessage(`{}`),
		Shown: v1.Token{Token: token, ExpiresAt: c.Now().Add(ttl).UTC()}}
	if c.IsOAuth {
		issued.Status, issued.Shown = http.StatusOK, rest.NewOAuthToken(token, ttl)
	}
	return s.Commit(c, issued)
}

func getAccount(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	account, _, err := account(s, c)
	return rest.OKOr(accountView(account), err)
}

func getAccessKey(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	account, _, err := account(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.First(accountView(account).Keys, "access key", func(k v1.AccessKey) bool { return k.ID == c.Params["key"] })
}
