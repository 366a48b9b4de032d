package api_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// withJobs is a store with additional jobs.
type withJobs struct {
	persistence.Store
	jobs map[hcp.JobID]hcp.Job
}

func (s withJobs) GetJob(ctx context.Context, project hcp.ProjectID, id hcp.JobID) (hcp.Job, error) {
	if j, has := s.jobs[id]; has {
		return j, nil
	}
	return s.Store.GetJob(ctx, project, id)
}

// family is a world with jobs whose owners explain them with provider details.
type family struct {
	*world
	jobs map[hcp.JobID]hcp.Job
}

func newFamily(t *testing.T) family {
	f := family{jobs: map[hcp.JobID]hcp.Job{}}
	f.world = newWorld(t, func(d *api.Deps) { d.Store = withJobs{d.Store, f.jobs} })
	f.owner.refuse = func(c hcp.Command) (hcp.Answer, error, bool) {
		j := f.jobs[hcp.JobID("job_"+c.VM)]
		if c.VM == "unreachable" {
			return hcp.Answer{}, hcp.Errorf(hcp.CodeUnavailable, "no_owner", "secret-node did not respond"), true
		}
		body, err := json.Marshal(hcp.Explanation{VM: c.VM, Job: new(j.View()), Step: "members", Summary: string(c.VM) + " is waiting", Cause: "secret-cause"})
		return hcp.Answer{Status: 200, Body: body}, err, true
	}
	return f
}

// add stores a job with the steps "earlier" and "members", and returns it as a child of the second one.
func (f family) add(name string, kind hcp.JobKind, state hcp.JobState, children ...hcp.Child) hcp.Child {
	j := hcp.Job{ID: hcp.JobID("job_" + name), Kind: kind, State: state, VM: hcp.VMID(name), Project: f.project.ID, Cluster: f.cluster.ID, Children: children,
		Phase: hcp.PhaseForward, Step: 1, Steps: []hcp.Step{{Name: "earlier", State: hcp.StepSucceeded}, {Name: "members", State: hcp.StepRunning}}}
	if state == hcp.JobFailed {
		j.Error, j.Steps[1].State = &hcp.Fault{Code: hcp.CodeConflict, Message: name + " broke"}, hcp.StepFailed
		if len(children) > 0 { // The last child is the cause.
			j.Error.Details = map[string]any{"slot": children[len(children)-1].Slot}
		}
		j.Residue = []hcp.Residue{{Kind: "member", Name: name}}
	}
	f.jobs[j.ID] = j
	return hcp.Child{Step: "members", Slot: name, Resource: name, Job: j.ID}
}

func (w *world) explain(path, token string) (x hcp.Explanation, body string) {
	w.t.Helper()
	r := w.do("GET", path+"/explain", token, nil)
	if r.status != 200 {
		w.t.Fatalf("%s: got %d %s", path, r.status, r.body)
	}
	r.into(w.t, &x)
	return x, string(r.body)
}

func TestExplainDescendsToTheBlockingChild(t *testing.T) {
	t.Parallel()
	f := newFamily(t)
	ofEarlierStep := func(c hcp.Child) hcp.Child { c.Step = "earlier"; return c }
	f.add("root", "stack.create", hcp.JobRunning, ofEarlierStep(f.add("old", hcp.JobCreate, hcp.JobRunning)), f.add("done", hcp.JobCreate, hcp.JobSucceeded),
		f.add("tier", "stack.create", hcp.JobRunning, f.add("web", hcp.JobCreate, hcp.JobWaiting)))
	f.add("loop", "stack.create", hcp.JobRunning, hcp.Child{Step: "members", Slot: "loop", Job: "job_loop"})
	f.add("cut", "stack.create", hcp.JobRunning, f.add("unreachable", hcp.JobCreate, hcp.JobRunning))
	f.add("failed", "stack.create", hcp.JobFailed, ofEarlierStep(f.add("tolerated", hcp.JobCreate, hcp.JobFailed)),
		f.add("sibling", hcp.JobCreate, hcp.JobCancelled), f.add("db", "stack.create", hcp.JobFailed,
			hcp.Child{Step: "members", Slot: "disk", Fault: &hcp.Fault{Code: hcp.CodeQuotaExceeded, Message: "no quota"}}))
	f.add("purged", "stack.create", hcp.JobFailed, hcp.Child{Step: "members", Slot: "gone", Job: "job_gone"})

	for job, want := range map[string]struct {
		depth  int
		ending string
	}{
		"root":   {2, `root is waiting; blocked by child "tier" (job_tier): tier is waiting; blocked by child "web" (job_web): web is waiting`},
		"loop":   {4, "loop is waiting"},
		"cut":    {1, "vm.create is running; details are unavailable because HCP did not respond in time"},
		"failed": {2, `db broke; leftover: member db; child "disk" did not succeed: its request was refused with QUOTA_EXCEEDED: no quota`},
		"purged": {0, "purged broke; leftover: member purged"},
	} {
		x, body := f.explain("/v1/projects/demo/jobs/job_"+job, f.token)
		depth := 0
		for child := x.Child; child != nil; child = child.Child {
			depth++
		}
		if depth != want.depth || !strings.HasSuffix(x.Summary, want.ending) {
			t.Errorf("%s: got %d levels and the summary %q", job, depth, x.Summary)
		}
		for _, word := range []string{"secret", "null", "VM", "hypervisor"} {
			if strings.Contains(body, word) {
				t.Errorf("%s: the explanation contains %q: %s", job, word, body)
			}
		}
	}
	if x, body := f.explain("/v1/ops/jobs/job_root", f.ops); x.Child.Child.Cause != "secret-cause" {
		t.Errorf("the operator does not see the provider's message: %s", body)
	}
	if x, _ := f.explain("/v1/projects/demo/jobs/job_failed", f.token); x.State != hcp.State(hcp.ResourceDeleted) {
		t.Errorf("a resource without a row has the state %q", x.State)
	}
}

func TestBulkItemsAreChildrenThatExplainDescendsTo(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.created("web")
	var b v1.Bulk
	w.do("POST", "/v1/projects/demo/bulk/delete", w.token, `{"vms":["nobody","web"],"delete_volumes":true}`, "Idempotency-Key", "k").into(t, &b)
	if c := w.owner.last(); c.Call.Parent == nil || *c.Call.Parent != (hcp.Parent{ID: string(b.ID), Slot: "1"}) || !c.Delete.DropVolumes {
		t.Errorf("the item's command is %+v", c)
	}
	x, body := w.explain("/v1/projects/demo/bulk/"+string(b.ID), w.token)
	if x.State != "running" || x.Child == nil || x.Child.Job.ID != b.Items[1].JobID || !strings.Contains(x.Summary, `blocked by child "web"`) || strings.Contains(body, "secret") {
		t.Errorf("while an item runs: %s", body)
	}
	w.do("POST", "/v1/projects/demo/bulk/start", w.token, `{"vms":["nobody"]}`, "Idempotency-Key", "k").into(t, &b)
	if x, body = w.explain("/v1/projects/demo/bulk/"+string(b.ID), w.token); x.State != "failed" || !strings.HasSuffix(x.Summary, "refused with NOT_FOUND: no such VM") {
		t.Errorf("after a refusal: %s", body)
	}
}

func TestARefusedBulkItemHasItsOwnAuditRow(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.created("refused")
	w.created("panics")
	refused, err := w.store.GetVM(t.Context(), w.project.ID, "refused")
	must(t, err)
	w.owner.refuse = func(c hcp.Command) (hcp.Answer, error, bool) {
		if c.VM != refused.VM.ID {
			panic("bug")
		}
		return hcp.Answer{Fault: hcp.Errorf(hcp.CodeConflict, "busy", "the VM is busy").Wire()}, nil, true
	}
	w.expect(w.postKeyed("/v1/projects/demo/bulk/reboot", w.token, `{"vms":["refused","panics"]}`), 202)
	rows, err := w.store.ListAudit(t.Context(), persistence.AuditFilter{Kind: hcp.AuditCall, Page: persistence.Page{Limit: 100}})
	must(t, err)
	targets := map[string]string{}
	for _, row := range rows {
		targets[row.Result] = row.Target
	}
	if targets["CONFLICT"] != refused.View().LRN || !strings.Contains(targets[string(hcp.CodeInternal)], "vm_") {
		t.Errorf("got these targets by result: %v", targets)
	}
}
