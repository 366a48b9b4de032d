package api_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

const applyWithheldPath = "/v1/ops/system/withheld/apply"

// restored returns a node that has started on the store in observe mode.
func (w *world) restored() *world {
	observe := hcp.Observe("", "restored", w.clock.Now())
	w.commit(persistence.Commit{Records: []persistence.RecordChange{
		w.record(persistence.RecordFreeze, w.ids.New(hcp.KindFreeze), "observe", "", observe),
	}})
	return w.at(w.secondGateway())
}

func (w *world) resume() reply {
	w.t.Helper()
	return w.expectStatus(200, "POST", "/v1/ops/system/resume", w.ops, v1.Resume{Reason: "compared"})
}

func (w *world) expectWithheld(want ...string) {
	w.t.Helper()
	var page v1.Page[v1.Withheld]
	w.expectStatus(200, "GET", "/v1/ops/system/withheld", w.ops, nil).into(w.t, &page)
	var got []string
	for _, item := range page.Items {
		got = append(got, item.ID)
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		w.t.Errorf("withheld are %+v, want %v", page.Items, want)
	}
	status := w.expectStatus(200, "GET", "/v1/ops/system", w.ops, nil)
	if isReported := strings.Contains(string(status.body), "permissions_withheld"); isReported != (len(want) > 0) {
		w.t.Errorf("with %v withheld, the status is %s", want, status.body)
	}
}

func TestARestoreWithholdsWhatTenantsHaveGranted(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	account, key, token := w.projectAccount("deploy")
	w.grant(v1.CreateBinding{Subject: account.Subject, Role: auth.ProjectViewer, Project: "demo"})
	member, bob := w.addMember("bob", auth.ProjectOwner, ""), w.issue("bob", hcp.ScopeTenant)
	expectNoAccess := func() {
		t.Helper()
		w.expectWithheld(member.ID, key.ID)
		w.expectStatus(404, "GET", demoPath+"/vms", bob, nil)
		for token, want := range map[string]int{bob: 1, w.token: 0} {
			var me v1.WhoAmI
			if w.expectStatus(200, "GET", "/v1/whoami", token, nil).into(t, &me); len(me.Warnings) != want {
				t.Errorf("%s has the warnings %q", me.Subject, me.Warnings)
			}
		}
		w.expectRefusal("key_withheld", "", "GET", demoPath+"/vms", token, nil)
		w.expectRefusal("key_withheld", "", "POST", "/v1/token", "", v1.ExchangeKey{AccessKey: key.AccessKey})
		for path, id := range map[string]string{membersPath: member.ID, accountsPath: key.ID} {
			if warning := w.expectStatus(200, "GET", path, w.token, nil).header.Get(v1.WarningHeader); !strings.Contains(warning, id) {
				t.Errorf("%s has the warning %q", path, warning)
			}
		}
	}
	w = w.restored()
	expectNoAccess()
	if warnings := w.resume().header.Values(v1.WarningHeader); len(warnings) != 2 {
		t.Errorf("the resume has the warnings %q", warnings)
	}
	expectNoAccess()
	w.expectRefusal("self_service_disabled", "", "POST", accountsPath+"/deploy/keys", w.token, nil)

	w.expectStatus(200, "PUT", "/v1/ops/self-service", w.ops, v1.SelfService{Enabled: true})
	newer := w.addMember("eve", auth.ProjectViewer, "")
	w.expectStatus(200, "GET", demoPath+"/vms", w.issue("eve", hcp.ScopeTenant), nil)
	w.expectStatus(200, "POST", applyWithheldPath+"?dry_run=true", w.ops, v1.ApplyWithheld{All: true, Reason: "reviewed"})
	expectNoAccess()

	w.expectStatus(200, "POST", applyWithheldPath, w.ops, v1.ApplyWithheld{Resources: []string{member.ID}, Reason: "reviewed"})
	w.expectWithheld(key.ID)
	w.expectStatus(200, "GET", demoPath+"/vms", bob, nil)
	w.expectStatus(401, "GET", demoPath+"/vms", token, nil)
	w.expectStatus(200, "POST", applyWithheldPath, w.ops, v1.ApplyWithheld{All: true, Reason: "reviewed"})
	w.expectWithheld()
	w.expectStatus(200, "GET", demoPath+"/vms", token, nil)

	w = w.restored()
	w.resume()
	w.expectWithheld(member.ID, key.ID, newer.ID)
	w.expectStatus(204, "DELETE", "/v1/ops/role-bindings/"+member.ID, w.ops, nil)
	w.expectWithheld(key.ID, newer.ID)
}

func TestAResumeWarnsWhenItDisablesSelfService(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService().restored()
	if warnings := w.resume().header.Values(v1.WarningHeader); len(warnings) != 1 || !strings.Contains(warnings[0], "self-service enable") {
		t.Errorf("the resume has the warnings %q", warnings)
	}
	w = w.restored()
	if warning := w.resume().header.Get(v1.WarningHeader); warning != "" {
		t.Errorf("with self-service disabled, the resume has the warning %q", warning)
	}
	w.expectWithheld()
	w.expectRefusal("self_service_disabled", "", "POST", membersPath, w.token, v1.AddMember{Subject: "eve", Role: auth.ProjectViewer})
}

func TestApplyingAWithheldRoleNeedsTheRightToGrantIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	member := w.addMember("bob", auth.ProjectViewer, "")
	w.grant(v1.CreateBinding{Subject: "ivan", Role: auth.InfraAdmin})
	w = w.restored()
	w.resume()
	ivan, all := w.issue("ivan", hcp.ScopeOps), v1.ApplyWithheld{All: true, Reason: "OVN was reinstalled"}
	w.expectStatus(200, "POST", applyWithheldPath, ivan, all)
	w.grant(v1.CreateBinding{Subject: "ivan", Role: auth.SecurityAuditor})
	w.expectRefusal("missing_role", "", "POST", applyWithheldPath, ivan, all)
	w.expectWithheld(member.ID)
}

func TestAWithheldOwnerDoesNotReplaceTheLastOne(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	w.addMember("bob", auth.ProjectOwner, "")
	w = w.restored()
	w.expectRefusal("last_owner", "", "DELETE", membersPath+"/"+w.memberID("alice"), w.token, nil)
}
