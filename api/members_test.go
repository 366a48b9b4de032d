package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

const (
	demoPath    = "/v1/projects/demo"
	membersPath = demoPath + "/members"
)

// demoAs returns the client of the project "demo" for a user.
func (w *world) demoAs(subject string) *client.Project {
	return w.client(w.issue(subject, hcp.ScopeTenant)).Project("demo")
}

// addMember grants a role as the project's owner.
func (w *world) addMember(subject, role, resource string) (m v1.Member) {
	w.t.Helper()
	w.expectStatus(201, "POST", membersPath, w.token, v1.AddMember{Subject: subject, Role: role, Resource: resource}).into(w.t, &m)
	return m
}

func (w *world) memberID(subject string) string {
	w.t.Helper()
	records, err := w.store.ListRecords(w.t.Context(), persistence.RecordBinding, subject)
	must(w.t, err)
	return records[0].ID
}

// grant creates a role binding as the operator.
func (w *world) grant(in v1.CreateBinding) (b hcp.RoleBinding) {
	w.t.Helper()
	w.expectStatus(201, "POST", "/v1/ops/role-bindings", w.ops, in).into(w.t, &b)
	return b
}

// expectRefusal makes a request that must fail for this reason. pointer is the field that it must name, if any.
func (w *world) expectRefusal(reason, pointer, method, path, token string, body any) {
	w.t.Helper()
	r := w.do(method, path, token, body)
	if r.status < 400 {
		w.t.Fatalf("%s %s responded with %d, want %s", method, path, r.status, reason)
	}
	if p := r.problem(w.t); p.Reason != reason || pointer != "" && (len(p.Errors) != 1 || p.Errors[0].Pointer != pointer) {
		w.t.Errorf("%s %s: %s, want %s at %q", method, path, r.body, reason, pointer)
	}
}

func TestAnOwnerAddsPromotesAndRemovesAMember(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	ctx, owner, bob := t.Context(), w.demoAs("alice"), w.issue("bob", hcp.ScopeTenant)
	vm := demoPath + "/vms/" + string(w.created("web").ResourceID)
	in := v1.AddMember{Subject: "bob", Role: auth.ProjectViewer}

	_, err := owner.AddMember(ctx, in, client.DryRun())
	must(t, err)
	w.expectStatus(404, "GET", vm, bob, nil)
	m, err := owner.AddMember(ctx, in, client.WithKey("k"))
	must(t, err)
	if again, err := owner.AddMember(ctx, in, client.WithKey("k")); err != nil || again.ID != m.ID {
		t.Errorf("a repeated request: %+v, %v", again, err)
	}
	if age := w.clock.Now().Sub(m.CreatedAt).Abs(); age > time.Hour || m.Inherited || m.ExpiresAt != nil {
		t.Errorf("the member is %+v", m)
	}
	w.expectRefusal("member_exists", "/role", "POST", membersPath, w.token, in)
	w.expectStatus(200, "GET", "/v1/ops/role-bindings/"+m.ID, w.ops, nil)
	w.expectStatus(200, "GET", membersPath, bob, nil)
	w.expectStatus(403, "DELETE", vm, bob, nil)
	w.expectStatus(403, "PATCH", membersPath+"/"+m.ID, bob, v1.UpdateMember{Role: auth.ProjectOwner})
	w.expectStatus(404, "DELETE", "/v1/projects/other/members/"+m.ID, w.other, nil)

	promoted, err := owner.UpdateMember(ctx, m.ID, v1.UpdateMember{Role: auth.ProjectOwner})
	if err != nil || promoted.ID != m.ID || promoted.Role != auth.ProjectOwner {
		t.Errorf("after the update: %+v, %v", promoted, err)
	}
	w.expectStatus(202, "DELETE", vm, bob, nil)
	w.oneCallRow(w.expectStatus(204, "DELETE", membersPath+"/"+m.ID, w.token, nil), "members.delete", "alice", "ok")
	w.expectStatus(404, "GET", membersPath, bob, nil)
}

func TestABadMemberIsRefusedAtItsField(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	w.expectStatus(200, "PUT", "/v1/ops/groups/staff", w.ops, `{"members":["corp:eve"]}`)
	var foreign v1.ServiceAccount
	w.expectStatus(201, "POST", "/v1/projects/other/service-accounts", w.other, `{"name":"theirs"}`).into(t, &foreign)
	var theirs hcp.AcceptedView
	w.do("POST", "/v1/projects/other/vms", w.other, w.vmBody("theirs"), "Idempotency-Key", "k").into(t, &theirs)
	notFound := hcp.NotFound("VM").Reason
	for _, c := range []struct{ subject, role, resource, reason, pointer string }{
		{" bob", auth.ProjectViewer, "", "invalid_name", "/subject"},
		{"group:staff", auth.ProjectViewer, "", "operator_group", "/subject"},
		{"group:none", auth.ProjectViewer, "", "operator_group", "/subject"},
		{"sa:ci", auth.ProjectViewer, "", notFound, "/subject"}, // It is an operator's account.
		{"sa:none", auth.ProjectViewer, "", notFound, "/subject"},
		{foreign.Subject, auth.ProjectViewer, "", notFound, "/subject"},
		{"bob", auth.CloudOperator, "", "unknown_role", "/role"},
		{"bob", auth.ProjectViewer, "web", "malformed", "/resource"},
		{"bob", auth.ProjectViewer, "vm/", "malformed", "/resource"},
		{"bob", auth.ProjectViewer, "zone/local", "malformed", "/resource"},
		{"bob", auth.ProjectViewer, "vm/none", notFound, "/resource"},
		{"bob", auth.ProjectViewer, string(theirs.ResourceID), notFound, "/resource"},
		{"bob", auth.ProjectViewer, theirs.Resource.LRN, notFound, "/resource"},
	} {
		w.expectRefusal(c.reason, c.pointer, "POST", membersPath, w.token, v1.AddMember{Subject: c.subject, Role: c.role, Resource: c.resource})
	}
	w.expectStatus(400, "POST", membersPath, w.token, `{"subject":"bob","role":"project-owner","resource":""}`)
	w.addMember("group:corp:staff", auth.ProjectViewer, "")
}

func TestATenantGrantsAndRevokesNoMoreThanTheyHold(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	w.created("web")
	w.created("db")
	w.expectStatus(200, "PUT", "/v1/ops/roles/desk", w.ops, `{"scope":"tenant","actions":["member.read","member.write"]}`)
	w.addMember("dan", "desk", "")
	w.addMember("dan", auth.ProjectViewer, "")
	w.addMember("dan", auth.ProjectOperator, "vm/web")
	operator, dan := w.addMember("olga", auth.ProjectOperator, ""), w.issue("dan", hcp.ScopeTenant)

	roles, err := w.demoAs("dan").ListRoles(t.Context())
	if err != nil || len(roles.Items) != 2 || roles.Items[0].Name != auth.ProjectViewer || roles.Items[1].Name != "desk" {
		t.Errorf("the roles to grant are %+v, %v", roles.Items, err)
	}
	var viewer v1.Member
	w.expectStatus(201, "POST", membersPath, dan, v1.AddMember{Subject: "bob", Role: auth.ProjectViewer}).into(t, &viewer)
	w.expectStatus(201, "POST", membersPath, dan, v1.AddMember{Subject: "bob", Role: auth.ProjectOperator, Resource: "vm/web"})
	for _, resource := range []string{"", "vm/db", "vm/none"} {
		w.expectRefusal("escalation", "/role", "POST", membersPath, dan,
			v1.AddMember{Subject: "dan", Role: auth.ProjectOperator, Resource: resource})
	}
	w.expectRefusal("escalation", "/role", "PATCH", membersPath+"/"+viewer.ID, dan, v1.UpdateMember{Role: auth.ProjectOwner})
	w.expectRefusal("escalation", "", "PATCH", membersPath+"/"+operator.ID, dan, v1.UpdateMember{Role: auth.ProjectViewer})
	w.expectRefusal("escalation", "", "DELETE", membersPath+"/"+operator.ID, dan, nil)
	w.expectStatus(204, "DELETE", membersPath+"/"+viewer.ID, dan, nil)
}

func TestATemporaryOwnerGrantsNothingThatOutlastsThem(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	own := w.grant(v1.CreateBinding{Subject: "tim", Role: auth.ProjectOwner, Project: "demo", Hours: 1})
	lasting, tim := w.addMember("tim", auth.ProjectViewer, ""), w.issue("tim", hcp.ScopeTenant)
	m, err := w.demoAs("tim").AddMember(t.Context(), v1.AddMember{Subject: "bob", Role: auth.ProjectViewer})
	if err != nil || m.ExpiresAt == nil || !m.ExpiresAt.Equal(*own.ExpiresAt) {
		t.Fatalf("the member is %+v, %v; want it to expire at %v", m, err, own.ExpiresAt)
	}
	w.expectStatus(200, "PATCH", membersPath+"/"+m.ID, tim, v1.UpdateMember{Role: auth.ProjectOwner})
	w.expectRefusal("escalation", "", "PATCH", membersPath+"/"+lasting.ID, tim, v1.UpdateMember{Role: auth.ProjectOwner})
	w.expectRefusal("escalation", "", "DELETE", membersPath+"/"+w.addMember("olga", auth.ProjectOwner, "").ID, tim, nil)

	w.clock.move(2 * time.Hour)
	w.token = w.issue("alice", hcp.ScopeTenant)
	w.expectStatus(404, "GET", membersPath+"/"+m.ID, w.token, nil)
	w.addMember("bob", auth.ProjectOwner, "")
}

func TestTheLastOwnerStays(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	w.created("web")
	w.expectStatus(201, "POST", demoPath+"/service-accounts", w.token, `{"name":"deploy"}`)
	w.addMember("sa:deploy", auth.ProjectOwner, "")
	w.addMember("bob", auth.ProjectOwner, "vm/web")
	w.grant(v1.CreateBinding{Subject: "tim", Role: auth.ProjectOwner, Project: "demo", Hours: 1})
	alice := membersPath + "/" + w.memberID("alice")
	w.expectRefusal("last_owner", "", "DELETE", alice, w.token, nil)
	w.expectRefusal("last_owner", "/role", "PATCH", alice, w.token, v1.UpdateMember{Role: auth.ProjectViewer})
	w.expectStatus(200, "PATCH", alice, w.token, v1.UpdateMember{Role: auth.ProjectOwner})

	inherited := membersPath + "/" + w.grant(v1.CreateBinding{Subject: "olga", Role: auth.ProjectOwner, Org: "acme"}).ID
	var m v1.Member
	if w.expectStatus(200, "GET", inherited, w.token, nil).into(t, &m); !m.Inherited {
		t.Errorf("a binding on the organization is %+v", m)
	}
	w.expectRefusal("inherited", "", "DELETE", inherited, w.token, nil)
	w.expectStatus(204, "DELETE", alice, w.token, nil)
}

// The second node commits its request after the first has checked its own, and before the first commits it.
func TestTwoOwnersCannotBothLeaveAtTwoNodes(t *testing.T) {
	t.Parallel()
	var store *fault.Store
	p := newPair(t, func(d *api.Deps) {
		store = fault.Wrap(d.Store)
		d.Store = store
	})
	p.a.allowSelfService()
	bob, bobToken := p.a.addMember("bob", auth.ProjectOwner, ""), p.a.issue("bob", hcp.ScopeTenant)
	alice := p.a.memberID("alice")
	var second atomic.Int32
	store.Add(fault.Rule{Method: "Commit", Nth: 1,
		Match: func(c persistence.Commit) bool {
			return slices.ContainsFunc(c.Records, func(r persistence.RecordChange) bool { return r.ID == alice })
		},
		Hook: func(context.Context) {
			second.Store(int32(p.b.do("DELETE", membersPath+"/"+bob.ID, bobToken, nil).status))
		},
	})
	p.a.expectRefusal("last_owner", "", "DELETE", membersPath+"/"+alice, p.a.token, nil)
	if second.Load() != 204 {
		t.Errorf("the second node responded with %d", second.Load())
	}
}

func TestARemovedOwnerCannotReturnThroughAnotherNode(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.a.allowSelfService()
	bob, token := p.a.addMember("bob", auth.ProjectOwner, ""), p.a.issue("bob", hcp.ScopeTenant)
	p.b.expectStatus(200, "GET", membersPath, token, nil) // The node now has the role in its cache.
	p.a.expectStatus(204, "DELETE", membersPath+"/"+bob.ID, p.a.token, nil)
	if r := p.b.do("POST", membersPath, token, v1.AddMember{Subject: "bob", Role: auth.ProjectOwner}); r.status != 403 && r.status != 404 {
		t.Errorf("responded with %d: %s", r.status, r.body)
	}
}

func TestAProjectHasALimitedNumberOfMembersAndAccounts(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	var records []persistence.RecordChange
	for i := range 497 { // The world has two members.
		r, err := auth.BindingRecord(hcp.RoleBinding{ID: w.ids.New(hcp.KindBinding), Subject: fmt.Sprint("user", i), Project: w.project.ID})
		must(t, err)
		records = append(records, persistence.RecordChange{Record: r})
	}
	for i := range 99 {
		id := w.ids.New(hcp.KindSubject)
		account := hcp.Subject{ID: id, Name: hcp.ProjectAccountSubject(fmt.Sprint("app", i), id), Project: w.project.ID}
		records = append(records, w.record(persistence.RecordSubject, id, account.Name, string(w.project.ID), account))
	}
	w.commit(persistence.Commit{Records: records})
	w.addMember("bob", auth.ProjectViewer, "")
	w.expectRefusal("too_many_members", "", "POST", membersPath, w.token, v1.AddMember{Subject: "eve", Role: auth.ProjectViewer})
	w.expectStatus(201, "POST", accountsPath, w.token, `{"name":"last"}`)
	w.expectRefusal("too_many_service_accounts", "", "POST", accountsPath, w.token, `{"name":"more"}`)
}

func TestDisablingSelfServiceKeepsGrantsAndLetsKeysBeRevoked(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.enableFormats(hcp.FormatProjectAccess)
	set := func(enabled bool) {
		_, err := w.client(w.ops).Ops().SetSelfService(t.Context(), v1.SelfService{Enabled: enabled})
		must(t, err)
		var me v1.WhoAmI
		if w.expectStatus(200, "GET", "/v1/whoami", w.token, nil).into(t, &me); me.SelfService != enabled {
			t.Errorf("whoami has self_service %v", me.SelfService)
		}
	}
	add := v1.AddMember{Subject: "eve", Role: auth.ProjectViewer}
	w.expectRefusal("self_service_disabled", "", "POST", membersPath, w.token, add)
	set(true)
	_, key, token := w.projectAccount("deploy")
	member := membersPath + "/" + w.addMember("sa:deploy", auth.ProjectViewer, "").ID
	w.expectStatus(400, "PUT", "/v1/ops/self-service", w.ops, `{}`)
	set(false)

	w.expectRefusal("self_service_disabled", "", "POST", membersPath+"?dry_run=true", w.token, add)
	w.expectRefusal("self_service_disabled", "", "PATCH", member, w.token, v1.UpdateMember{Role: auth.ProjectOwner})
	w.expectRefusal("self_service_disabled", "", "DELETE", member, w.token, nil)
	w.expectRefusal("self_service_disabled", "", "POST", accountsPath, w.token, `{"name":"more"}`)
	w.expectRefusal("self_service_disabled", "", "POST", accountsPath+"/deploy/keys", w.token, nil)
	w.expectStatus(200, "GET", member, token, nil)
	w.expectStatus(204, "DELETE", accountsPath+"/deploy/keys/"+key.ID, w.token, nil)
	w.expectStatus(401, "GET", member, token, nil)
	w.expectStatus(204, "DELETE", accountsPath+"/deploy", w.token, nil)
}

func TestInObserveModeTenantsOnlyRevoke(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	w.projectAccount("deploy")
	member := membersPath + "/" + w.addMember("bob", auth.ProjectViewer, "").ID
	observe := hcp.Observe("", "restored", w.clock.Now())
	w.commit(persistence.Commit{Records: w.coveredRestore()})
	w = w.at(w.secondGateway())
	reason := hcp.AsError(observe.Refusal()).Reason
	w.expectRefusal(reason, "", "POST", membersPath, w.token, v1.AddMember{Subject: "eve", Role: auth.ProjectViewer})
	w.expectRefusal(reason, "", "PATCH", member, w.token, v1.UpdateMember{Role: auth.ProjectOwner})
	w.expectRefusal(reason, "", "POST", accountsPath+"/deploy/keys", w.token, nil)
	w.expectStatus(204, "DELETE", member, w.token, nil)
	w.expectStatus(204, "DELETE", accountsPath+"/deploy", w.token, nil)
	w.expectStatus(200, "PUT", "/v1/ops/self-service", w.ops, v1.SelfService{})
}

func TestNewKindsOfAccessWaitForAllNodes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.created("web")
	w.expectStatus(200, "PUT", "/v1/ops/self-service", w.ops, v1.SelfService{Enabled: true})
	w.addMember("bob", auth.ProjectViewer, "")
	limited := v1.CreateBinding{Subject: "bob", Role: auth.ProjectOwner, Project: "demo", Resource: "vm/web"}
	w.expectRefusal("upgrade_incomplete", "", "POST", "/v1/ops/role-bindings", w.ops, limited)
	w.expectRefusal("upgrade_incomplete", "", "POST", membersPath, w.token,
		v1.AddMember{Subject: "bob", Role: limited.Role, Resource: "vm/web"})
	w.expectRefusal("upgrade_incomplete", "", "POST", accountsPath, w.token, `{"name":"deploy"}`)

	// Earlier releases know no resource, and ignore a binding whose scope is not that of its role.
	w.enableFormats(hcp.FormatProjectAccess)
	r, err := w.store.GetRecord(t.Context(), persistence.RecordBinding, w.grant(limited).ID)
	must(t, err)
	var stored struct{ Scope hcp.Scope }
	if must(t, json.Unmarshal(r.Body, &stored)); stored.Scope == hcp.ScopeTenant || stored.Scope == hcp.ScopeOps {
		t.Errorf("an earlier release would apply %s", r.Body)
	}
}
