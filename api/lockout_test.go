package api_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Whoever had ops.user.write alone could disable and sign out every stronger operator,
// until nobody was left who could undo it.
func TestNobodyShutsOutTheStronger(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.do("PUT", "/v1/ops/roles/desk", w.ops, `{"scope":"ops","actions":["ops.user.read","ops.user.write"]}`)
	w.do("PUT", "/v1/ops/groups/admins", w.ops, `{"members":["gina"]}`)
	w.bind("group:admins", auth.InfraAdmin, "", "")
	if r := w.do("POST", "/v1/ops/role-bindings", w.ops, map[string]any{"subject": "weak", "role": "desk"}); r.status != 201 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	weak := w.issue("weak", hcp.ScopeOps)
	for subject, want := range map[string]int{"oscar": 403, "gina": 403, "alice": 200} {
		for _, change := range []string{"disabled", "sign_out"} {
			r := w.do("POST", "/v1/ops/users", weak, map[string]any{"subject": subject, change: true, "reason": "why not"})
			if r.status != want {
				t.Errorf("%s of %s answered %d: %s", change, subject, r.status, r.body)
			}
		}
	}
	if r := w.do("POST", "/v1/ops/users", weak, `{"subject":"weak","sign_out":true,"reason":"done"}`); r.status != 200 {
		t.Errorf("their own sign-out answered %d: %s", r.status, r.body)
	}
	if r := w.do("GET", "/v1/whoami", w.ops, nil); r.status != 200 {
		t.Errorf("oscar was shut out: %d", r.status)
	}
}

// A token that was made right after a sign-out was dead for the leeway of 30 seconds,
// though HCP's own clock had dated it.
func TestWhoeverWasSignedOutSignsInAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	before := w.issue("alice", hcp.ScopeTenant)
	if r := w.do("POST", "/v1/ops/users", w.ops, `{"subject":"alice","sign_out":true,"reason":"lost her laptop"}`); r.status != 200 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	after := w.issue("alice", hcp.ScopeTenant)
	if r := w.do("GET", "/v1/whoami", before, nil); r.status != 401 {
		t.Errorf("the token from before answered %d", r.status)
	}
	if r := w.do("GET", "/v1/whoami", after, nil); r.status != 200 {
		t.Errorf("the new token answered %d: %s", r.status, r.body)
	}
}

// Whoever had ops.role_binding.write could delete a stronger operator's bindings, and with
// ops.service_account.write a stronger account and its keys; a group was deleted with
// bindings that its deleter could not have given. Every route of those actions is asked.
func TestNobodyTakesFromTheStronger(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	writes := []auth.Action{auth.BindingWrite, auth.UserWrite, auth.GroupWrite, auth.RoleWrite, auth.AccountWrite}
	makeRole := func(name string, actions ...auth.Action) {
		if r := w.do("PUT", "/v1/ops/roles/"+name, w.ops, map[string]any{"scope": "ops", "actions": actions}); r.status != 200 {
			t.Fatalf("the role %s is answered with %d: %s", name, r.status, r.body)
		}
	}
	makeRole("desk", writes...)
	w.bindMade("weak", "desk")
	makeRole("keeper", "ops.cluster.credentials")
	w.bindMade("keith", "keeper")
	w.do("PUT", "/v1/ops/groups/admins", w.ops, `{"members":["gina","sa:member"]}`)
	w.bind("group:admins", auth.InfraAdmin, "", "")
	strong := w.bind("iris", auth.InfraAdmin, "", "")
	_, key := w.account("root", hcp.ScopeOps)
	w.bind("sa:root", auth.InfraAdmin, "", "")
	w.account("member", hcp.ScopeOps)
	w.clock.move(auth.AccessTTL) // what was bound behind the server's back counts
	weak := w.issue("weak", hcp.ScopeOps)

	type try struct {
		path string
		body any
	}
	tries := map[string][]try{
		"ops.role_bindings.create": {{"/role-bindings", `{"subject":"weak","role":"infra-admin"}`}},
		"ops.role_bindings.delete": {{"/role-bindings/" + strong.ID, nil}},
		"ops.users.update":         {{"/users", `{"subject":"gina","disabled":true,"reason":"x"}`}},
		"ops.groups.put":           {{"/groups/admins", `{"members":[]}`}},
		"ops.groups.delete":        {{"/groups/admins", nil}},
		"ops.roles.put":            {{"/roles/keeper", `{"scope":"ops","actions":["ops.user.write"]}`}},
		"ops.access_keys.create":   {{"/service-accounts/root/keys", nil}},
		"ops.access_keys.delete":   {{"/service-accounts/root/keys/" + key.ID, nil}},
		"ops.service_accounts.delete": {{"/service-accounts/root", nil},
			{"/service-accounts/member", nil}},
		"ops.self_service.put":        nil, // changes no operator's access
		"ops.roles.delete":            nil, // one that is bound is in use
		"ops.service_accounts.create": nil, // takes from nobody
	}
	for _, r := range guardedRoutes() {
		if !r.Mutates() || !slices.Contains(writes, r.Action) {
			continue
		}
		list, has := tries[r.ID]
		if !has {
			t.Errorf("%s changes who may do what: say here how the weak would use it against the strong", r.ID)
		}
		for _, try := range list {
			if got := w.do(r.Method, "/v1/ops"+try.path, weak, try.body); got.status != 403 || got.problem(t).Reason != "escalation" {
				t.Errorf("%s %s answered %d: %s", r.Method, try.path, got.status, got.body)
			}
		}
	}

	// The way back in: an emergency covers all, and everybody may give up their own.
	w.bind("rita", auth.BreakGlass, "", "")
	rita := w.issue("rita", hcp.ScopeOps)
	w.do("POST", "/v1/ops/break-glass", rita, `{"reason":"iris went rogue"}`)
	if r := w.do("DELETE", "/v1/ops/role-bindings/"+strong.ID, rita, nil); r.status != 204 {
		t.Errorf("in an emergency it answered %d: %s", r.status, r.body)
	}
	own := w.bind("weak", auth.InfraAdmin, "", "")
	if r := w.do("DELETE", "/v1/ops/role-bindings/"+own.ID, weak, nil); r.status != 204 {
		t.Errorf("one's own answered %d: %s", r.status, r.body)
	}
}

// bindMade binds a role that an operator has made.
func (w *world) bindMade(subject, role string) {
	w.t.Helper()
	if r := w.do("POST", "/v1/ops/role-bindings", w.ops, map[string]any{"subject": subject, "role": role}); r.status != 201 {
		w.t.Fatalf("answered %d: %s", r.status, r.body)
	}
}
