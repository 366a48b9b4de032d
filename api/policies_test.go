package api_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func (w *world) policy(body string) v1.Policy {
	w.t.Helper()
	r := w.do("POST", "/v1/ops/policies", w.ops, body)
	if r.status != 201 {
		w.t.Fatalf("the policy is refused: %s", r.body)
	}
	var p v1.Policy
	r.into(w.t, &p)
	return p
}

func (w *world) hits(name string) []v1.PolicyHits {
	w.t.Helper()
	var page v1.Page[v1.PolicyHits]
	w.do("GET", "/v1/ops/policies/"+name+"/report", w.ops, nil).into(w.t, &page)
	return page.Items
}

func TestAPolicyForbidsAndIsNamed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.policy(`{"name":"who-pays","deny":"!('cost-center' in vm.labels)","message":"label it with cost-center","actions":["vm.create","vm.update"]}`)
	r := w.create("web")
	p := r.problem(t)
	if r.status != 403 || p.Code != hcp.CodePolicyDenied || p.Details["policy"] != "who-pays" || !strings.Contains(p.Detail, "label it with cost-center") || strings.Contains(string(r.body), "vm.labels") {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	w.oneCallRow(r, "vms.create", "alice", "POLICY_DENIED")
	body := w.vmBody("web")
	if r := w.do("POST", "/v1/projects/demo/vms?dry_run=true", w.token, body, "Idempotency-Key", "dry"); r.status != 403 {
		t.Errorf("a dry run passes: %s", r.body)
	}
	body["labels"] = map[string]string{"cost-center": "42"}
	if r := w.do("POST", "/v1/projects/demo/vms", w.token, body, "Idempotency-Key", "good"); r.status != 202 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	// What was right at first must not be made wrong afterwards.
	if r := w.do("PATCH", "/v1/projects/demo/vms/web", w.token, `{"labels":{}}`, "If-Match", "*"); r.status != 403 || r.problem(t).Code != hcp.CodePolicyDenied {
		t.Errorf("the label could be taken away: %d %s", r.status, r.body)
	}
	if r := w.do("PATCH", "/v1/projects/demo/vms/web", w.token, `{"description":"x"}`, "If-Match", "*"); r.status != 200 {
		t.Errorf("a change that keeps it is refused: %s", r.body)
	}
	found := w.hits("who-pays")
	if len(found) != 2 || found[0].ProjectName != "demo" || found[0].Actor != "alice" || found[0].Count+found[1].Count != 2 {
		t.Errorf("the report is %+v", found)
	}
}

func TestAPolicyInDryRunOnlyCounts(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.policy(`{"name":"try","deny":"vm.vcpus >= 1","mode":"dry_run"}`)
	for _, name := range []string{"a", "b", "c"} {
		w.created(name)
	}
	if found := w.hits("try"); len(found) != 1 || found[0].Count != 3 || found[0].Target != "c" || found[0].Mode != hcp.PolicyDryRun {
		t.Errorf("the report is %+v", found)
	}
	if r := w.do("PATCH", "/v1/ops/policies/try", w.ops, `{"mode":"enforce"}`); r.status != 200 {
		t.Fatal(string(r.body))
	}
	if r := w.create("d"); r.status != 403 {
		t.Errorf("once enforced it answers %d", r.status)
	}
	w.do("PATCH", "/v1/ops/policies/try", w.ops, `{"mode":"off"}`)
	w.created("e")
}

func TestAPolicyHoldsWhereItShouldAndBrokenOnesForbid(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.policy(`{"name":"elsewhere","deny":"true","project":"other"}`)
	w.policy(`{"name":"elsewhere-too","deny":"true","org":"rival"}`)
	w.policy(`{"name":"starts","deny":"true","actions":["vm.start"]}`)
	a := w.created("web")
	if r := w.do("POST", "/v1/projects/demo/vms/"+string(a.ResourceID)+"/start", w.token, nil); r.status != 403 || r.problem(t).Details["policy"] != "starts" {
		t.Errorf("the start answers %d: %s", r.status, r.body)
	}
	w.policy(`{"name":"broken","deny":"vm.labels['absent'] == 'x'"}`)
	if r := w.create("more"); r.status != 403 || r.problem(t).Details["policy"] != "broken" {
		t.Errorf("a broken guardrail lets pass: %d %s", r.status, r.body)
	}
	if found := w.hits("broken"); len(found) != 1 || !strings.Contains(found[0].Note, "no such key") {
		t.Errorf("nobody is told that it is broken: %+v", found)
	}
	for _, body := range []string{`{"name":"x","deny":"vm.nothing"}`, `{"name":"x","deny":"1"}`, `{"name":"x","deny":"true","org":"acme","project":"demo"}`, `{"name":"x","deny":"true","mode":"maybe"}`, `{"name":"x","deny":"true","actions":["vm.fly"]}`} {
		if r := w.do("POST", "/v1/ops/policies", w.ops, body); r.status != 400 || len(r.problem(t).Errors) == 0 {
			t.Errorf("%s answers %d: %s", body, r.status, r.body)
		}
	}
}

// A VM that names no zone is placed where a policy allows it, not refused.
func TestAForbiddenZoneIsGoneRound(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	if r := w.do("POST", "/v1/ops/zones", w.ops, map[string]any{"name": "another", "region": "here", "members": []any{map[string]any{"cluster": string(w.cluster.ID)}}}); r.status != 201 {
		t.Fatal(string(r.body))
	}
	w.policy(`{"name":"not-here","deny":"vm.zone == 'another'"}`)
	for i := range 4 {
		a := w.created("web-" + string(rune('a'+i)))
		if a.Resource.Zone != "local" {
			t.Errorf("it is in %s", a.Resource.Zone)
		}
	}
	body := w.vmBody("there")
	body["zone"] = "another"
	if r := w.do("POST", "/v1/projects/demo/vms", w.token, body, "Idempotency-Key", "k"); r.status != 403 {
		t.Errorf("asked for, it answers %d", r.status)
	}
	if found := w.hits("not-here"); len(found) != 1 || found[0].Count != 1 {
		t.Errorf("what was only gone round is counted: %+v", found)
	}
}

// Anybody could fill the audit log with refusals that cost him nothing.
func TestAFloodOfRefusedCallsIsOneRow(t *testing.T) {
	t.Parallel()
	var clk manualClock
	w := newWorld(t, clk.install, func(d *api.Deps) { d.Limits.Refusals = 5 })
	for range 40 {
		if r := w.do("GET", "/v1/projects/demo/vms", "", nil); r.status != 401 {
			t.Fatal(r.status)
		}
	}
	rows := func() (single, folded int64) {
		all, err := w.store.ListAudit(t.Context(), persistence.AuditFilter{Actor: "anonymous", Page: persistence.Page{Limit: 1000}})
		must(t, err)
		for _, r := range all {
			if folded += r.Count; r.Count == 0 {
				single++
			}
			if r.Auth != "none" || r.Source != "127.0.0.1" || r.Result != "UNAUTHORIZED" {
				t.Errorf("the row is %+v", r)
			}
		}
		return single, folded
	}
	clk.advance(time.Minute - time.Second)
	if single, folded := rows(); single != 5 || folded != 0 {
		t.Errorf("%d rows and %d folded before the minute is over, want 5 and none", single, folded)
	}
	clk.advance(time.Second)
	if single, folded := rows(); single != 5 || folded != 35 {
		t.Errorf("%d rows and %d folded after the minute, want 5 and 35", single, folded)
	}
}

func TestAUsedUpQuotaIsToldToTheProject(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.do("PUT", "/v1/ops/quotas/project/demo", w.ops, `{"limits":{"storage_gib":3}}`)
	if r := w.create("web"); r.status != 429 || r.problem(t).Details["resource"] != "storage_gib" {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	_, err := w.store.Publish(t.Context(), 100)
	must(t, err)
	events, _, err := w.store.EventsAfter(t.Context(), persistence.EventFilter{}, 0, 100)
	must(t, err)
	last := events[len(events)-1]
	want := hcp.QuotaShortfall{Scope: hcp.QuotaProject, Resource: hcp.ResourceStorageGiB, Limit: hcp.LimitOf(3), Requested: 4}
	if last.Type != hcp.EventQuotaExceeded || last.Project != w.project.ID || last.Data.Quota == nil || *last.Data.Quota != want {
		t.Errorf("the event is %+v", last)
	}
}

// A VM that was made stopped and then started passed the policy that no VM may run.
func TestAPolicyOnPowerJudgesWhatIsAskedFor(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	body := w.vmBody("web")
	body["power"] = "stopped"
	w.policy(`{"name":"all-off","deny":"vm.power == 'running'","actions":["vm.create","vm.start","vm.stop"]}`)
	if r := w.do("POST", "/v1/projects/demo/vms", w.token, body, "Idempotency-Key", "off"); r.status != 202 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	if r := w.do("POST", "/v1/projects/demo/vms/web/start", w.token, nil, "Idempotency-Key", "on"); r.status != 403 || r.problem(t).Code != hcp.CodePolicyDenied {
		t.Errorf("the start answered %d: %s", r.status, r.body)
	}
}
