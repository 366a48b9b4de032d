package api_test

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// An emergency of ten minutes gave roles that never ended, and so did a binding for hours.
func TestNothingOutlastsWhoGaveIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.account("root", hcp.ScopeOps)
	w.bind("sa:root", auth.InfraAdmin, "", "")
	w.do("PUT", "/v1/ops/groups/admins", w.ops, `{"members":[]}`)
	w.bind("group:admins", auth.InfraAdmin, "", "")
	w.bind("rita", auth.BreakGlass, "", "")
	rita := w.issue("rita", hcp.ScopeOps)
	var glass hcp.BreakGlass
	w.do("POST", "/v1/ops/break-glass", rita, `{"reason":"all is down","minutes":10}`).into(t, &glass)
	for _, body := range []map[string]any{
		{"subject": "rita", "role": auth.InfraAdmin},
		{"subject": "rita", "role": auth.CloudOperator, "hours": 5},
		{"subject": "rita", "role": auth.ProjectOwner, "project": "demo"},
	} {
		r := w.do("POST", "/v1/ops/role-bindings", rita, body)
		var b hcp.RoleBinding
		r.into(t, &b)
		if r.status != 201 || b.ExpiresAt == nil || !b.ExpiresAt.Equal(glass.Until) {
			t.Errorf("%v answered %d: %s", body, r.status, r.body)
		}
	}
	var key v1.AccessKey
	r := w.do("POST", "/v1/ops/service-accounts/root/keys", rita, nil)
	if r.into(t, &key); r.status != 201 || key.ExpiresAt == nil || !key.ExpiresAt.Equal(glass.Until) {
		t.Errorf("the key answered %d: %s", r.status, r.body)
	}
	for path, body := range map[string]string{
		"/groups/admins": `{"members":["rita"]}`,
		"/roles/mine":    `{"scope":"ops","actions":["ops.cluster.credentials"]}`,
	} {
		if r := w.do("PUT", "/v1/ops"+path, rita, body); r.status != 403 || r.problem(t).Reason != "outlives_giver" {
			t.Errorf("%s answered %d: %s", path, r.status, r.body)
		}
	}
	w.clock.move(10 * time.Minute)
	if r := w.do("GET", "/v1/ops/clusters", rita, nil); r.status != 403 {
		t.Errorf("after the emergency: %d", r.status)
	}
}

// One narrow right of an operator was full access to every tenant: by a key of an
// owner's account, by a group that owns a project, by more actions in a bound role.
func TestATenantsRoleIsGivenOnlyByWhoMayBindRoles(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.account("deployer", hcp.ScopeTenant)
	w.bind("sa:deployer", auth.ProjectOwner, "", w.project.ID)
	w.account("unbound", hcp.ScopeTenant)
	w.do("PUT", "/v1/ops/groups/owners", w.ops, `{"members":[]}`)
	w.bind("group:owners", auth.ProjectOwner, "", w.project.ID)
	w.do("PUT", "/v1/ops/roles/starter", w.ops, `{"scope":"tenant","actions":["vm.list","vm.start"]}`)
	w.do("POST", "/v1/ops/role-bindings", w.ops, `{"subject":"weak","role":"starter","project":"demo"}`)
	narrow := []string{"ops.service_account.write", "ops.group.write", "ops.role.write"}
	for name, actions := range map[string][]string{"weak": narrow, "binder": append([]string{"ops.role_binding.write"}, narrow...)} {
		w.do("PUT", "/v1/ops/roles/"+name, w.ops, map[string]any{"scope": "ops", "actions": actions})
		if r := w.do("POST", "/v1/ops/role-bindings", w.ops, map[string]any{"subject": name, "role": name}); r.status != 201 {
			t.Fatalf("answered %d: %s", r.status, r.body)
		}
	}
	weak, binder := w.issue("weak", hcp.ScopeOps), w.issue("binder", hcp.ScopeOps)
	for _, c := range []struct {
		method, path string
		body         any
		weak, binder int
	}{
		{"POST", "/service-accounts/deployer/keys", nil, 403, 201},
		{"POST", "/service-accounts/unbound/keys", nil, 201, 201},
		{"PUT", "/groups/owners", `{"members":["weak"]}`, 403, 200},
		{"PUT", "/groups/others", `{"members":["weak"]}`, 200, 200},
		{"PUT", "/roles/starter", `{"scope":"tenant","actions":["vm.list"]}`, 403, 200},
		{"PUT", "/roles/starter", `{"scope":"tenant","actions":["vm.list","vm.delete"]}`, 403, 200},
	} {
		if r := w.do(c.method, "/v1/ops"+c.path, weak, c.body); r.status != c.weak {
			t.Errorf("weak: %s %s answered %d: %s", c.method, c.path, r.status, r.body)
		}
		if r := w.do(c.method, "/v1/ops"+c.path, binder, c.body); r.status != c.binder {
			t.Errorf("binder: %s %s answered %d: %s", c.method, c.path, r.status, r.body)
		}
	}
}
