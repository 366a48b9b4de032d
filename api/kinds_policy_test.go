package api_test

import (
	"fmt"
	"slices"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/persistence"
)

// expectReason sends a tenant's request below the project demo, and checks its reason. That of a success is empty.
func (w *world) expectReason(reason, method, path string, body any) reply {
	w.t.Helper()
	r, got := w.do(method, "/v1/projects/demo"+path, w.token, body, "Idempotency-Key", w.ids.New(hcp.KindCommand), "If-Match", "*"), ""
	if r.status >= 400 {
		got = r.problem(w.t).Reason
	}
	if got != reason {
		w.t.Fatalf("%s %s %v: got %d %s, want the reason %q", method, path, body, r.status, r.body, reason)
	}
	return r
}

func TestPoliciesApplyToTheKindsThatTheyName(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.policy(`{"name":"default-actions","deny":"true"}`)
	w.policy(`{"name":"vm-actions","deny":"true","actions":["vm.update","vm.delete","vm.resize"]}`)
	w.policy(`{"name":"elsewhere","deny":"true","actions":["jump_host.create"],"project":"other"}`)
	w.policy(`{"name":"few-ports","deny":"resource.spec.ports > 4 || resource.spec.logging || size(resource.spec.allow) + size(resource.spec.env) > 0",
		"actions":["jump_host.create","jump_host.update"]}`)
	w.policy(`{"name":"watch","mode":"dry_run","actions":["jump_host.create"],
		"deny":"resource.kind == 'jump-host' && resource.owner == subject && project == 'demo' && resource.description == 'd' && !('team' in resource.labels)"}`)
	w.policy(`{"name":"keep","deny":"resource.name == 'laptop'","actions":["ssh_key.delete","jump_host.rotate_secret"]}`)
	w.example(sshkeys.Kind(), "demo", "laptop")

	w.expectReason("policy_denied", "POST", "/jump-hosts?dry_run=true", `{"name":"laptop","key":"laptop","ports":5}`)
	w.oneCallRow(w.expectReason("policy_denied", "POST", "/jump-hosts", `{"name":"laptop","key":"laptop","ports":5}`), "jump_hosts.create", "alice", "POLICY_DENIED")
	w.expectReason("", "POST", "/jump-hosts", `{"name":"laptop","key":"laptop","description":"d"}`)
	w.expectReason("policy_denied", "PATCH", "/jump-hosts/laptop", `{"logging":true}`)
	w.expectReason("", "PATCH", "/jump-hosts/laptop", `{"ports":4}`)
	w.expectReason("policy_denied", "POST", "/jump-hosts/laptop/rotate-secret", nil)
	w.expectReason("policy_denied", "DELETE", "/ssh-keys/laptop", nil)

	var restart struct {
		Job string `json:"job_id"`
	}
	w.expectReason("", "POST", "/jump-hosts/laptop/restart", nil).into(t, &restart)
	w.policy(`{"name":"no-restarts","deny":"true","actions":["jump_host.restart"]}`)
	w.expectReason("policy_denied", "POST", "/jobs/"+restart.Job+"/retry", nil)

	for name, want := range map[string][]string{"few-ports": {"jump_host.create", "jump_host.update"}, "watch": {"jump_host.create"}} {
		var got []string
		for _, h := range w.hits(name) {
			if got = append(got, string(h.Action)); h.Count != 1 || h.Target != "laptop" || h.ProjectName != "demo" || h.Note != "" {
				t.Errorf("%s has the hit %+v", name, h)
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s has hits for %q, want %q", name, got, want)
		}
	}
}

func TestResourceVariablesAlsoDescribeVMs(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.policy(`{"name":"names","deny":"resource.kind == 'vm' && resource.name == 'db' || size(resource.labels) + size(resource.spec) > 0"}`)
	w.expectReason("policy_denied", "POST", "/vms", w.vmBody("db"))
	w.expectReason("", "POST", "/vms", w.vmBody("web"))
}

func TestAPolicyThatCannotBeEvaluatedIsRejected(t *testing.T) {
	t.Parallel()
	w := newWorld(t) // It has no jump hosts, and its formats are not enabled.
	for fields, want := range map[string]string{
		`"deny":"true","actions":["jump_host.create"]`:                    "not_allowed",
		`"deny":"true","actions":["ssh_key.read"]`:                        "not_allowed",
		`"deny":"vm.name == ''","actions":["vm.create","ssh_key.create"]`: "invalid_expression",
		`"deny":"resource.name == ''"`:                                    "upgrade_incomplete",
	} {
		if r := w.do("POST", "/v1/ops/policies", w.ops, `{"name":"p",`+fields+`}`); r.status < 400 || r.problem(t).Reason != want {
			t.Errorf("%s: got %s, want %s", fields, r.body, want)
		}
	}
	w.policy(`{"name":"p","deny":"true"}`)
	if r := w.do("PATCH", "/v1/ops/policies/p", w.ops, `{"actions":["ssh_key.update"]}`, "Content-Type", "application/merge-patch+json"); r.status != 200 {
		t.Errorf("a merge patch cannot name a kind's action: %s", r.body)
	}
}

func TestFreezesRefuseChangesOfKinds(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		freeze func(*world) hcp.Freeze
		reason string
	}{
		"all":          {func(*world) hcp.Freeze { return hcp.Freeze{Scope: hcp.FreezeAll} }, "frozen"},
		"project":      {func(w *world) hcp.Freeze { return hcp.Freeze{Scope: hcp.FreezeProject, Target: string(w.project.ID)} }, "frozen"},
		"observe mode": {func(w *world) hcp.Freeze { return hcp.Observe("", "restored", w.clock.Now()) }, "observe_mode"},
		"other project": {func(w *world) hcp.Freeze {
			return hcp.Freeze{Scope: hcp.FreezeProject, Target: string(w.otherProject.ID)}
		}, ""},
		"VM creates": {func(*world) hcp.Freeze { return hcp.Freeze{Scope: hcp.FreezeVerb, Target: string(hcp.JobCreate)} }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := kindWorld(t)
			w.example(jumpHosts(), "demo", "gate")
			w.example(sshkeys.Kind(), "demo", "spare")
			records := []persistence.RecordChange{w.record(persistence.RecordFreeze, w.ids.New(hcp.KindFreeze), "f", "", tc.freeze(w))}
			if tc.freeze(w).Observe {
				records = w.coveredRestore()
			}
			w.commit(persistence.Commit{Records: records})
			w = w.at(w.secondGateway()) // Its cache is empty.
			w.expectReason(tc.reason, "POST", "/ssh-keys", w.exampleBody(sshkeys.Kind(), "new"))
			w.expectReason(tc.reason, "PATCH", "/ssh-keys/spare", `{"description":"d"}`)
			if name == "observe mode" { // A restore may have brought the key back.
				w.expectReason("", "DELETE", "/ssh-keys/spare", nil)
			} else {
				w.expectReason(tc.reason, "DELETE", "/ssh-keys/spare", nil)
			}
			w.expectReason(tc.reason, "DELETE", "/jump-hosts/gate?dry_run=true", nil)
			w.expectReason(tc.reason, "POST", "/jump-hosts/gate/restart?dry_run=true", nil)
			w.expectReason("", "GET", "/jump-hosts/gate", nil)
		})
	}
}

func TestAFreezeRefusesTheDeleteOfAKeyInObserveMode(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.example(sshkeys.Kind(), "demo", "spare")
	w.commit(persistence.Commit{Records: append(w.coveredRestore(),
		w.record(persistence.RecordFreeze, w.ids.New(hcp.KindFreeze), "all", "", hcp.Freeze{Scope: hcp.FreezeAll}),
	)})
	w.at(w.secondGateway()).expectReason("frozen", "DELETE", "/ssh-keys/spare", nil)
}

func TestBulkCreatesAndDryRunsUseStoredKeys(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.example(sshkeys.Kind(), "demo", "laptop")
	vm := w.vmBody("web")
	vm["ssh_keys"] = []string{"laptop"}
	w.expectReason("", "POST", "/vms?dry_run=true", vm)
	for _, query := range []string{"?dry_run=true", ""} {
		var bulk v1.Bulk
		if w.expectReason("", "POST", "/bulk/create"+query, map[string]any{"count": 2, "vm": vm}).into(t, &bulk); bulk.Failed > 0 {
			t.Errorf("bulk create%s: %+v", query, bulk)
		}
	}
	commands, want := w.owner.commands(), fmt.Sprint(sshkeys.Kind().Example["public_key"])
	if len(commands) != 5 {
		t.Fatalf("got %d commands, want 5", len(commands))
	}
	for _, c := range commands {
		if !slices.Equal(c.Create.VM.SSHKeys, []string{want}) {
			t.Errorf("%s has the keys %q", c.Create.VM.Name, c.Create.VM.SSHKeys)
		}
	}
}
