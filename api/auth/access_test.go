package auth_test

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// records is a catalogue in memory that counts reads.
type records struct {
	persistence.Catalogue
	rows  []persistence.Record
	reads int
}

func (r *records) ListRecords(_ context.Context, kind persistence.RecordKind, parent string) ([]persistence.Record, error) {
	r.reads++
	var out []persistence.Record
	for _, row := range r.rows {
		if row.Kind == kind && (parent == "" || row.Parent == parent) {
			out = append(out, row)
		}
	}
	return out, nil
}

func (r *records) GetRecord(_ context.Context, kind persistence.RecordKind, idOrName string) (persistence.Record, error) {
	r.reads++
	for _, row := range r.rows {
		if row.Kind == kind && (row.ID == idOrName || row.Name == idOrName) {
			return row, nil
		}
	}
	return persistence.Record{}, hcp.NotFound("record")
}

func (r *records) put(t *testing.T, kind persistence.RecordKind, name string, v any) {
	t.Helper()
	body, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	for i := range r.rows {
		if r.rows[i].Kind == kind && r.rows[i].Name == name {
			r.rows[i].Body = body
			return
		}
	}
	r.rows = append(r.rows, persistence.Record{Kind: kind, ID: "id-" + name, Name: name, Body: body})
}

func (r *records) bind(t *testing.T, b hcp.RoleBinding) {
	t.Helper()
	row, err := auth.BindingRecord(b)
	if err != nil {
		t.Fatal(err)
	}
	r.rows = append(r.rows, row)
}

var inP = hcp.Project{ID: "p", Org: "o"}

func TestH13_WhatWasTakenAwayEndsWithinTwoSeconds(t *testing.T) {
	c := start()
	alice := auth.Identity{Subject: "alice", Scope: hcp.ScopeTenant, IssuedAt: c.t, Sum: "1"}
	program := auth.Identity{Subject: "sa:ci", Scope: hcp.ScopeTenant, IssuedAt: c.t, Key: "key_1"}
	account := hcp.Subject{Name: "sa:ci", Kind: hcp.SubjectServiceAccount, Keys: []hcp.AccessKey{{ID: "key_1"}}}
	for name, row := range map[string]struct {
		id   auth.Identity
		take func(*records)
	}{
		"a binding": {alice, func(r *records) { r.rows = r.rows[1:] }},
		"a user": {alice, func(r *records) {
			r.put(t, persistence.RecordSubject, "alice", hcp.Subject{Name: "alice", Disabled: true})
		}},
		"every token of a user": {alice, func(r *records) {
			r.put(t, persistence.RecordSubject, "alice", hcp.Subject{Name: "alice", TokensFrom: c.t.Add(1)})
		}},
		"one token": {alice, func(r *records) {
			r.put(t, persistence.RecordSubject, "alice", hcp.Subject{Name: "alice", Revoked: []hcp.RevokedToken{{Sum: "1"}}})
		}},
		"an access key":     {program, func(r *records) { r.put(t, persistence.RecordSubject, "sa:ci", hcp.Subject{Name: "sa:ci"}) }},
		"a service account": {program, func(r *records) { r.rows = r.rows[:len(r.rows)-1] }},
		"a key that has expired": {program, func(r *records) {
			r.put(t, persistence.RecordSubject, "sa:ci", hcp.Subject{Name: "sa:ci", Keys: []hcp.AccessKey{{ID: "key_1", ExpiresAt: c.t}}})
		}},
	} {
		now, r := start(), &records{}
		r.bind(t, hcp.RoleBinding{ID: "b", Subject: row.id.Subject, Role: auth.ProjectViewer, Scope: hcp.ScopeTenant, Project: "p"})
		r.put(t, persistence.RecordSubject, "sa:ci", account)
		a := auth.NewAccess(r, now.now)
		may := func() bool {
			g, err := a.Of(t.Context(), row.id)
			if err != nil && !hcp.IsCode(err, hcp.CodeUnauthorized) {
				t.Fatal(err)
			}
			return g.In(inP).Allow(auth.VMList)
		}
		for range 3 {
			if !may() {
				t.Fatalf("%s: it does not count to begin with", name)
			}
		}
		if r.reads != 6 { // The subject, its bindings, the groups, the region, the freezes and what is withheld, once each.
			t.Errorf("%s: %d reads for three calls", name, r.reads)
		}
		row.take(r)
		now.t = now.t.Add(auth.AccessTTL)
		if may() {
			t.Errorf("%s counts after its time", name)
		}
	}
}

func TestGroupsAndRolesOfOnesOwnGrant(t *testing.T) {
	c, r := start(), &records{}
	r.put(t, persistence.RecordGroup, "staff", hcp.Group{Name: "staff", Members: []string{"alice"}})
	r.put(t, persistence.RecordRole, "starter", hcp.CustomRole{Name: "starter", Scope: hcp.ScopeTenant, Actions: []string{"vm.start", "ops.cluster.read", "made.up"}})
	r.bind(t, hcp.RoleBinding{ID: "1", Subject: "group:staff", Role: "starter", Scope: hcp.ScopeTenant, Project: "p"})
	r.bind(t, hcp.RoleBinding{ID: "2", Subject: "group:corp:admins", Role: auth.ProjectOwner, Scope: hcp.ScopeTenant, Org: "o"})
	until := c.t.Add(time.Hour)
	r.bind(t, hcp.RoleBinding{ID: "3", Subject: "alice", Role: auth.CloudOperator, Scope: hcp.ScopeOps, ExpiresAt: &until})
	a := auth.NewAccess(r, c.now)
	of := func(subject string, groups ...string) auth.Grants {
		g, err := a.Of(t.Context(), auth.Identity{Subject: subject, Groups: groups})
		if err != nil {
			t.Fatal(err)
		}
		return g
	}
	if g := of("alice").In(inP); !g.Allow(auth.VMStart) || g.Allow(auth.VMStop) || g.Allow(auth.ClusterRead) || g.Allow("made.up") {
		t.Errorf("alice may %v", g.Actions())
	}
	if g := of("corp:bob", "group:corp:admins").In(inP); !g.Allow(auth.VMDelete) {
		t.Errorf("bob may %v", g.Actions())
	}
	if g := of("corp:bob"); len(g) != 0 {
		t.Errorf("bob without his group may %v", g.Actions())
	}
	if !of("alice").Ops().Allow(auth.OrgWrite) {
		t.Error("a binding does not hold before its end")
	}
	c.t = until
	if of("alice").Ops().Allow(auth.OrgWrite) {
		t.Error("a binding holds after its end")
	}
}

func TestARoleOfEmergenciesIsSealedUntilTheGlassIsBroken(t *testing.T) {
	c, r := start(), &records{}
	r.bind(t, hcp.RoleBinding{ID: "1", Subject: "olga", Role: auth.BreakGlass, Scope: hcp.ScopeOps})
	a := auth.NewAccess(r, c.now)
	actions := func() auth.Grants {
		a.Forget()
		g, err := a.Of(t.Context(), auth.Identity{Subject: "olga"})
		if err != nil {
			t.Fatal(err)
		}
		return g.Ops()
	}
	if g := actions(); len(g.Actions()) != 1 || !g.Allow(auth.GlassBreak) {
		t.Errorf("sealed it allows %v", g.Actions())
	}
	r.put(t, persistence.RecordSubject, "olga", hcp.Subject{Name: "olga", Glass: &hcp.BreakGlass{Reason: "fire", Until: c.t.Add(time.Hour)}})
	if g := actions(); !g.Allow(auth.ClusterDelete) || g.Emergency(auth.ClusterDelete) != "fire" {
		t.Errorf("broken it allows %v", g.Actions())
	}
	c.t = c.t.Add(time.Hour)
	if g := actions(); g.Allow(auth.ClusterDelete) {
		t.Error("an emergency has no end")
	}
}
