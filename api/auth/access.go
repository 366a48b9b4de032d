package auth

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/persistence"
)

// AccessTTL is how long what was taken away may go on to count on another node. On
// the node that took it away, it ends at once.
const AccessTTL = 2 * time.Second

// Access says whether a verified caller is still welcome, and what was granted. All
// of it stands in the store; nothing of it in a token.
type Access struct {
	// Roles defaults to those of this release's kinds. Set it before the first call.
	Roles RoleSet

	store persistence.Catalogue
	now   func() time.Time

	subjects recent[hcp.Subject]
	accounts recent[hcp.Subject]       // by ID
	bindings recent[[]hcp.RoleBinding] // by subject, or group:NAME
	groups   recent[map[string][]string]
	roles    recent[map[string]Role]
	withheld recent[selfservice.Withheld]
	region   recent[region.State]

	keysMu sync.Mutex // one read at a time, however many ask
	keys   recent[map[string]bool]
}

// NewAccess reads from the store; now is the clock.
func NewAccess(store persistence.Catalogue, now func() time.Time) *Access {
	return &Access{Roles: releaseRoles, store: store, now: now}
}

// BindingRecord is the catalogue row of a binding. Its parent is the subject, so
// that one subject's bindings are one read; its name makes the same binding twice
// a refusal.
func BindingRecord(b hcp.RoleBinding) (persistence.Record, error) {
	body, err := json.Marshal(b)
	if err != nil {
		return persistence.Record{}, err
	}
	name := b.Subject + "|" + b.Role + "|" + string(b.Org) + "|" + string(b.Project)
	if b.Resource != "" {
		name += "|" + b.ResourceID()
	}
	return persistence.Record{Kind: persistence.RecordBinding, ID: b.ID, Parent: b.Subject, Body: body, Name: name}, nil
}

// Of returns what the caller was granted, at most AccessTTL old. UNAUTHORIZED: the
// caller, the token or the key behind it was revoked.
func (a *Access) Of(ctx context.Context, id Identity) (Grants, error) {
	if err := a.checkSigner(ctx, id); err != nil {
		return nil, err
	}
	now := a.now()
	subject, err := a.subjects.get(id.Subject, now, func() (hcp.Subject, error) { return a.readInRegion(ctx, id.Subject) })
	if err != nil {
		return nil, err
	}
	if err := stands(subject, id, now); err != nil {
		return nil, err
	}
	if id.Key != "" {
		withheld, err := a.Withheld(ctx)
		if err == nil {
			err = withheld.CheckKey(id.Key)
		}
		if err != nil {
			return nil, err
		}
	}
	members, err := a.groups.get("", now, func() (map[string][]string, error) { return a.readGroups(ctx) })
	if err != nil {
		return nil, err
	}
	grants := Grants{}
	for _, name := range slices.Concat([]string{id.Subject}, members[id.Subject], id.Groups) {
		bound, err := a.inForce(ctx, name, subject.Glass)
		if err != nil {
			return nil, err
		}
		grants = append(grants, bound...)
	}
	return confine(grants, id.Subject, subject), nil
}

// Bound returns what is bound to that very subject or group:NAME. A role of
// emergencies only opens one, until the glass is broken.
func (a *Access) Bound(ctx context.Context, name string, glass *hcp.BreakGlass) (Grants, error) {
	bindings, err := a.readBindings(ctx, name)
	if err != nil {
		return nil, err
	}
	return a.grantsOf(ctx, name, bindings, glass)
}

// inForce is Bound without the bindings that are withheld after a restore.
func (a *Access) inForce(ctx context.Context, name string, glass *hcp.BreakGlass) (Grants, error) {
	bindings, err := a.readBindings(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(bindings) > 0 {
		withheld, err := a.Withheld(ctx)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(bindings, withheld.HasBinding) {
			bindings = slices.DeleteFunc(slices.Clone(bindings), withheld.HasBinding)
		}
	}
	return a.grantsOf(ctx, name, bindings, glass)
}

func (a *Access) readBindings(ctx context.Context, name string) ([]hcp.RoleBinding, error) {
	return a.bindings.get(name, a.now(), func() ([]hcp.RoleBinding, error) {
		return all[hcp.RoleBinding](ctx, a.store, persistence.RecordBinding, name)
	})
}

// Withheld returns what is withheld after a restore, at most AccessTTL old.
func (a *Access) Withheld(ctx context.Context) (selfservice.Withheld, error) {
	return a.withheld.get("", a.now(), func() (selfservice.Withheld, error) { return selfservice.ReadWithheld(ctx, a.store) })
}

func (a *Access) grantsOf(ctx context.Context, name string, bindings []hcp.RoleBinding, glass *hcp.BreakGlass) (Grants, error) {
	now := a.now()
	var grants Grants
	for _, b := range bindings {
		role, known, err := a.Role(ctx, b.Role)
		if err != nil {
			return nil, err
		}
		if !known || role.Scope != b.RoleScope() || b.Subject != name || b.ExpiresAt != nil && !now.Before(*b.ExpiresAt) {
			continue // what is not understood grants nothing
		}
		grant := Grant{Role: role, Org: b.Org, Project: b.Project, Resource: b.ResourceID()}
		if b.ExpiresAt != nil {
			grant.Until = *b.ExpiresAt
		}
		if role.Name == BreakGlass {
			if glass != nil && now.Before(glass.Until) {
				grant.Why, grant.Until = glass.Reason, Sooner(grant.Until, glass.Until)
			} else {
				grant.Role = sealed
			}
		}
		grants = append(grants, grant)
	}
	return grants, nil
}

// stands refuses what was revoked, and leeway never helps a token: one of a provider
// whose clock may be ahead must have been issued that much later than the sign-out.
func stands(s hcp.Subject, id Identity, now time.Time) error {
	switch {
	case s.Disabled:
		return refused("disabled", "the account is disabled", nil)
	case !s.TokensFrom.IsZero() && id.IssuedAt.Before(s.TokensFrom.Add(id.Leeway)):
		return refused("token_revoked", "the user was logged out and the token revoked", nil)
	case slices.ContainsFunc(s.Revoked, func(r hcp.RevokedToken) bool { return r.Sum == id.Sum }):
		return refused("token_revoked", "the token was revoked by a logout", nil)
	case id.Key != "" && !slices.ContainsFunc(s.Keys, func(k hcp.AccessKey) bool { return k.ID == id.Key && !k.IsOver(now) }):
		return refused("key_revoked", "the access key that this token was issued for was revoked", nil)
	}
	return nil
}

// read is what is kept of a subject; most have nothing.
func (a *Access) read(ctx context.Context, name string) (s hcp.Subject, err error) {
	r, err := a.store.GetRecord(ctx, persistence.RecordSubject, name)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal(r.Body, &s); err != nil {
		return s, unreadable(err)
	}
	if s.Name != name { // it was found by its id, which is nobody's subject
		return hcp.Subject{}, nil
	}
	return s, nil
}

// Account returns the record of the subject with that ID, at most AccessTTL old. It is zero if there is none.
func (a *Access) Account(ctx context.Context, id string) (hcp.Subject, error) {
	return a.accounts.get(id, a.now(), func() (s hcp.Subject, _ error) {
		r, err := a.store.GetRecord(ctx, persistence.RecordSubject, id)
		if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && r.ID != id { // Another subject may have that name.
			return s, nil
		}
		if err != nil {
			return s, err
		}
		if err := json.Unmarshal(r.Body, &s); err != nil {
			return s, unreadable(err)
		}
		return s, nil
	})
}

// IsKey reports whether the secret is that of an access key, by one read of all of them
// each AccessTTL: it costs the same however often it is asked, so that a flood of guesses
// can be told from who has a key. Whether the key still counts is for CheckKey.
func (a *Access) IsKey(ctx context.Context, secret string) (bool, error) {
	a.keysMu.Lock()
	defer a.keysMu.Unlock()
	known, err := a.keys.get("", a.now(), func() (map[string]bool, error) {
		subjects, err := all[hcp.Subject](ctx, a.store, persistence.RecordSubject, "")
		hashes := map[string]bool{}
		for _, s := range subjects {
			for _, k := range s.Keys {
				hashes[string(k.Hash)] = true
			}
		}
		return hashes, err
	})
	return known[string(hashKey(secret))], err
}

func (a *Access) readGroups(ctx context.Context) (map[string][]string, error) {
	groups, err := all[hcp.Group](ctx, a.store, persistence.RecordGroup, "")
	of := map[string][]string{}
	for _, g := range groups {
		for _, m := range g.Members {
			of[m] = append(of[m], hcp.GroupPrefix+g.Name)
		}
	}
	return of, err
}

// Role finds a built-in role, or one that an operator has made.
func (a *Access) Role(ctx context.Context, name string) (Role, bool, error) {
	if r, known := a.Roles.Named(name); known {
		return r, true, nil
	}
	made, err := a.roles.get("", a.now(), func() (map[string]Role, error) {
		list, err := all[hcp.CustomRole](ctx, a.store, persistence.RecordRole, "")
		roles := make(map[string]Role, len(list))
		for _, r := range list {
			roles[r.Name] = a.Roles.Custom(r)
		}
		return roles, err
	})
	r, known := made[name]
	return r, known, err
}

// Forget makes the next call read the store.
func (a *Access) Forget() {
	a.subjects.forget()
	a.accounts.forget()
	a.bindings.forget()
	a.groups.forget()
	a.roles.forget()
	a.keys.forget()
	a.withheld.forget()
	a.region.forget()
}

func all[T any](ctx context.Context, store persistence.Catalogue, kind persistence.RecordKind, parent string) ([]T, error) {
	records, err := store.ListRecords(ctx, kind, parent)
	if err != nil {
		return nil, err
	}
	out := make([]T, len(records))
	for i, r := range records {
		if err := json.Unmarshal(r.Body, &out[i]); err != nil {
			return nil, unreadable(err)
		}
	}
	return out, nil
}

func unreadable(err error) error {
	return hcp.Errorf(hcp.CodeInternal, "bad_record", "an access control record cannot be decoded").WithCause(err)
}
