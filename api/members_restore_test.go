package api_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/persistence"
)

const applyWithheldPath = "/v1/ops/system/withheld/apply"

// coveredRestore returns the records of a restore that the revocation journal has covered, so that nothing is withheld.
func (w *world) coveredRestore() []persistence.RecordChange {
	f := hcp.Observe(hcp.FreezeID(w.ids.New(hcp.KindFreeze)), "restored", w.clock.Now())
	coverage := selfservice.Coverage{Freeze: f.ID, IsCovered: true}
	return []persistence.RecordChange{w.record(persistence.RecordFreeze, string(f.ID), f.Key(), "", f), coverage.Change()}
}

// coverRestore records that the revocation journal has covered the restore with that freeze.
func (w *world) coverRestore(freeze hcp.FreezeID) {
	coverage, err := selfservice.ReadCoverage(w.t.Context(), w.store)
	if err != nil {
		w.t.Fatal(err)
	}
	coverage.Freeze, coverage.IsCovered = freeze, true
	w.commit(persistence.Commit{Records: []persistence.RecordChange{coverage.Change()}})
}

// restored returns a node that has started on the store in observe mode, without a journal.
func (w *world) restored() *world {
	w.commit(persistence.Commit{Records: w.coveredRestore()[:1]})
	return w.at(w.secondGateway())
}

// withAdmin makes the admin the only operator, and removes the roles and keys of everybody else but the owner alice.
func (w *world) withAdmin() (_ *world, alice string) {
	bindings, err := w.store.ListRecords(w.t.Context(), persistence.RecordBinding, "")
	if err != nil {
		w.t.Fatal(err)
	}
	accounts, err := w.store.ListRecords(w.t.Context(), persistence.RecordSubject, "")
	if err != nil {
		w.t.Fatal(err)
	}
	alice = w.memberID("alice")
	for _, r := range slices.Concat(bindings, accounts) {
		if r.ID != alice {
			w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: true}}})
		}
	}
	for _, role := range []string{auth.CloudOperator, auth.InfraAdmin, auth.SecurityAuditor} {
		w.bind(region.Admin, role, "", "")
	}
	w.ops = w.issue(region.Admin, hcp.ScopeOps)
	return w, alice
}

func (w *world) apply(ids ...string) {
	w.t.Helper()
	w.expectStatus(200, "POST", applyWithheldPath, w.ops, v1.ApplyWithheld{Resources: ids, Reason: "reviewed"})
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

func TestARestoreWithoutAJournalWithholdsRolesAndKeys(t *testing.T) {
	t.Parallel()
	w, alice := newWorld(t).allowSelfService().withAdmin()
	account, key, token := w.projectAccount("deploy")
	role := w.grant(v1.CreateBinding{Subject: account.Subject, Role: auth.ProjectViewer, Project: "demo"})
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
	w.expectWithheld(member.ID, key.ID, alice, role.ID)
	w.expectStatus(404, "GET", demoPath+"/vms", w.token, nil)
	w.expectRefusal("key_withheld", "", "GET", demoPath+"/vms", token, nil)
	if warnings := w.resume().header.Values(v1.WarningHeader); len(warnings) != 2 {
		t.Errorf("the resume has the warnings %q", warnings)
	}
	w.apply(alice, role.ID)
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
	w.expectWithheld(member.ID, key.ID, newer.ID, alice, role.ID)
	w.expectStatus(204, "DELETE", "/v1/ops/role-bindings/"+member.ID, w.ops, nil)
	w.expectWithheld(key.ID, newer.ID, alice, role.ID)
}

func TestAResumeWarnsWhenItDisablesSelfService(t *testing.T) {
	t.Parallel()
	w, alice := newWorld(t).allowSelfService().withAdmin()
	w = w.restored()
	if warnings := w.resume().header.Values(v1.WarningHeader); len(warnings) != 2 || !strings.Contains(warnings[1], "self-service enable") {
		t.Errorf("the resume has the warnings %q", warnings)
	}
	w = w.restored()
	if warning := strings.Join(w.resume().header.Values(v1.WarningHeader), "\n"); strings.Contains(warning, "self-service") {
		t.Errorf("with self-service disabled, the resume has the warning %q", warning)
	}
	w.apply(alice)
	w.expectRefusal("self_service_disabled", "", "POST", membersPath, w.token, v1.AddMember{Subject: "eve", Role: auth.ProjectViewer})
}

func TestApplyingAWithheldRoleNeedsTheRightToGrantIt(t *testing.T) {
	t.Parallel()
	w, alice := newWorld(t).allowSelfService().withAdmin()
	member := w.addMember("bob", auth.ProjectViewer, "")
	w = w.restored()
	w.resume()
	w.grant(v1.CreateBinding{Subject: "ivan", Role: auth.InfraAdmin})
	ivan, all := w.issue("ivan", hcp.ScopeOps), v1.ApplyWithheld{All: true, Reason: "OVN was reinstalled"}
	w.expectStatus(200, "POST", applyWithheldPath, ivan, all)
	w.grant(v1.CreateBinding{Subject: "ivan", Role: auth.SecurityAuditor})
	w.expectRefusal("missing_role", "", "POST", applyWithheldPath, ivan, all)
	w.expectWithheld(member.ID, alice)
}

func TestAWithheldOwnerDoesNotReplaceTheLastOne(t *testing.T) {
	t.Parallel()
	w, alice := newWorld(t).allowSelfService().withAdmin()
	w.addMember("bob", auth.ProjectOwner, "")
	w = w.restored()
	w.resume()
	w.apply(alice)
	w.expectStatus(200, "PUT", "/v1/ops/self-service", w.ops, v1.SelfService{Enabled: true})
	w.expectRefusal("last_owner", "", "DELETE", membersPath+"/"+w.memberID("alice"), w.token, nil)
}
