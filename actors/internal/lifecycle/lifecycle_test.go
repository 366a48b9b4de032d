package lifecycle_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

type spec struct {
	Owned       []string `json:"owned,omitempty" doc:"Children"`
	Independent []string `json:"independent,omitempty" doc:"Children"`
	Uses        string   `json:"uses,omitempty" ref:"box" doc:"Another box"`
}

type status struct {
	Children int `json:"children" doc:"How many children the last step saw"`
}

type (
	box  = kind.Object[spec, status]
	step = kind.Step[spec, status]
	body = map[string]any
)

// world has one kind, whose children are of the same kind. A test says what "ACTION NAME" returns,
// and may set a child's request as "body NAME".
type world struct {
	*kindtest.World
	t       *testing.T
	results sync.Map
	mu      sync.Mutex
	calls   []string
}

var errRejected = hcp.Errorf(hcp.CodeInvalidRequest, "rejected", "the back end said no")

func newWorld(t *testing.T) *world {
	t.Parallel()
	w := &world{t: t}
	call := func(action string) func(context.Context, *box) error {
		return func(_ context.Context, b *box) error {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.calls = append(w.calls, action+" "+b.Name)
			b.Status.Children = max(b.Status.Children, len(b.Children))
			result, _ := w.results.Load(action + " " + b.Name)
			if result == "panic" {
				panic("a bug in a step")
			}
			err, _ := result.(error)
			return err
		}
	}
	named := func(names []string) (children []kind.Child) {
		for _, name := range names {
			b, _ := w.results.LoadOrStore("body "+name, body{"name": name})
			children = append(children, kind.Child{Slot: name, Kind: "box", Body: b})
		}
		return children
	}
	w.World = kindtest.NewWorld(t, kind.Registry{kind.Define(kind.Definition[spec, status]{
		Name: "box", Plural: "boxes", Summary: "A test kind",
		Create: []step{
			{Name: "build", Do: call("build"), Undo: call("unbuild")},
			{Name: "owned", Children: func(b box) []kind.Child { return named(b.Spec.Owned) }},
			{Name: "independent", Children: func(b box) []kind.Child { return named(b.Spec.Independent) }, Independent: true},
			{Name: "check", Do: call("check")},
		},
		Update: []step{{Name: "change", Do: call("change")}},
		Delete: []step{{Name: "remove", Do: call("remove")}},
		Verbs:  []kind.Verb[spec, status]{{Name: "shake", Summary: "Shake", Steps: []step{{Name: "shake", Do: call("shake")}}}},
	})})
	return w
}

func (w *world) submit(verb, target string, b body) hcp.Job {
	w.t.Helper()
	answer, err := w.Submit("box", verb, target, b)
	if err != nil {
		w.t.Fatal(err)
	}
	return w.Job(answer.Job)
}

func (w *world) refused(reason, verb, target string, b body) {
	w.t.Helper()
	if _, err := w.Submit("box", verb, target, b); err == nil || hcp.AsError(err).Reason != reason {
		w.t.Errorf("%s %s: got %v, want a refusal with the reason %s", verb, target, err, reason)
	}
}

func (w *world) command(verb hcp.Verb, job hcp.Job) hcp.Job {
	w.t.Helper()
	answer, err := w.Command(verb, job)
	if err != nil {
		w.t.Fatal(err)
	}
	return w.Job(answer.Job)
}

// expect waits until no job runs, and compares a job's state and the resources.
func (w *world) expect(job hcp.Job, state hcp.JobState, resources ...string) hcp.Job {
	w.t.Helper()
	var got []string
	for _, r := range w.Settle() {
		got = append(got, r.Name+" "+string(r.State))
	}
	slices.Sort(got)
	if job = w.Job(job.ID); job.State != state || !slices.Equal(got, resources) {
		w.t.Fatalf("the job is %s (%v) and the resources are %q, want %s and %q", job.State, job.Error, got, state, resources)
	}
	return job
}

func (w *world) called(prefix string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.calls), func(c string) bool { return !strings.HasPrefix(c, prefix) })
}

func (w *world) block(call string) {
	w.results.Store(call, kind.Pending{})
}

func (w *world) awaitCall(call string) {
	w.Await(call, func() bool { return len(w.called(call)) > 0 })
}

func (w *world) get(name string) resource.Resource {
	w.t.Helper()
	st, err := w.Store.GetResource(w.t.Context(), w.Project.ID, "box", name)
	if err != nil {
		w.t.Fatal(err)
	}
	return st.Resource
}

func TestOwnedChildrenAreDeletedOnlyWithTheirParent(t *testing.T) {
	w := newWorld(t)
	job := w.submit("create", "", body{"name": "p", "owned": []string{"a", "b"}, "independent": []string{"i"}})
	job = w.expect(job, hcp.JobSucceeded, "a active", "b active", "i active", "p active")
	if child := w.Job(job.Children[0].Job); child.View().ParentID != string(job.ID) || child.Requests[0].Actor != "tester" {
		t.Errorf("the child's job has the parent %+v and the requests %+v", child.Parent, child.Requests)
	}
	if p := w.get("p"); w.get("a").Parent != p.ID || w.get("i").Parent != "" || string(p.Status) != `{"children":3}` {
		t.Errorf("got the parents %q and %q, and the status %s", w.get("a").Parent, w.get("i").Parent, p.Status)
	}
	w.refused("owned", "delete", "a", nil)

	want := []string{"remove a", "remove b", "remove p"}
	if w.get("a").ID < w.get("b").ID {
		want[0], want[1] = want[1], want[0]
	}
	w.expect(w.submit("delete", "p", nil), hcp.JobSucceeded, "i active")
	if got := w.called("remove"); !slices.Equal(got, want) {
		t.Errorf("got %q, want the newest first: %q", got, want)
	}
}

func TestAFailedOwnedChildRollsBackItsSiblings(t *testing.T) {
	w := newWorld(t)
	w.block("build a")
	w.results.Store("build b", errRejected)
	job := w.expect(w.submit("create", "", body{"name": "p", "owned": []string{"a", "b"}}), hcp.JobFailed, "p error")
	if job.Error.Reason != "child_failed" || job.Error.Message != "the child b failed: the back end said no" || len(w.called("unbuild p")) != 1 {
		t.Errorf("got the error %+v after the calls %q", job.Error, w.called("un"))
	}
	w.refused("wrong_lifecycle", "update", "p", body{"description": "x"})
	w.refused("wrong_lifecycle", "shake", "p", nil)

	w.results.Clear()
	w.expect(w.command(hcp.VerbRetry, job), hcp.JobSucceeded, "a active", "b active", "p active")
}

func TestAChildBeyondTheQuotaRollsBackItsParent(t *testing.T) {
	w := newWorld(t)
	limit := persistence.LimitChange{Subject: hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: string(w.Project.ID)}, Resource: "boxes", Limit: hcp.LimitOf(2)}
	if err := w.Store.Commit(t.Context(), persistence.Commit{Limits: []persistence.LimitChange{limit}}); err != nil {
		t.Fatal(err)
	}
	job := w.expect(w.submit("create", "", body{"name": "p", "owned": []string{"a", "b"}}), hcp.JobFailed, "p error")
	if job.Error.Code != hcp.CodeQuotaExceeded {
		t.Errorf("got the error %+v", job.Error)
	}
}

func TestIndependentChildrenKeepTheirOwnResults(t *testing.T) {
	w := newWorld(t)
	w.expect(w.submit("create", "", body{"name": "taken"}), hcp.JobSucceeded, "taken active")
	w.results.Store("build b", errRejected)
	job := w.submit("create", "", body{"name": "p", "independent": []string{"a", "b", "taken"}})
	job = w.expect(job, hcp.JobFailed, "a active", "b error", "p error", "taken active")
	if c := job.Children; c[0].Fault != nil || c[1].Fault.Reason != "rejected" || c[2].Fault.Reason != "name_taken" {
		t.Errorf("got the children %+v", c)
	}
}

func TestAReferenceToAChildStopsTheDeleteOfItsParent(t *testing.T) {
	w := newWorld(t)
	w.expect(w.submit("create", "", body{"name": "p", "owned": []string{"a"}}), hcp.JobSucceeded, "a active", "p active")
	w.expect(w.submit("create", "", body{"name": "u", "uses": "a"}), hcp.JobSucceeded, "a active", "p active", "u active")
	w.refused("in_use", "delete", "p", nil)
	w.expect(w.submit("update", "u", body{"uses": ""}), hcp.JobSucceeded, "a active", "p active", "u active")
	w.results.Store("remove a", errRejected)
	stuck := w.expect(w.submit("delete", "p", nil), hcp.JobNeedsAttention, "a error", "p error", "u active")
	if _, err := w.Command(hcp.VerbAbandon, stuck); hcp.AsError(err).Reason != "in_use" {
		t.Errorf("abandoning the delete would orphan the child, but got %v", err)
	}
	w.results.Clear()
	w.expect(w.command(hcp.VerbRetry, stuck), hcp.JobSucceeded, "u active")
	if state := w.Job(stuck.ID).State; state != hcp.JobFailed {
		t.Errorf("the first delete is still %s", state)
	}
}

// A retry passes no check of admission, so the job must check by itself before it deletes the newer child.
func TestADeleteRemovesNoChildWhileAnotherIsInUse(t *testing.T) {
	w := newWorld(t)
	w.expect(w.submit("create", "", body{"name": "p", "owned": []string{"a", "b"}}), hcp.JobSucceeded, "a active", "b active", "p active")
	older, newer := w.get("a"), w.get("b")
	if older.ID > newer.ID {
		older, newer = newer, older
	}
	w.results.Store("remove "+newer.Name, errRejected)
	stuck := w.submit("delete", "p", nil)
	w.Settle()
	w.results.Clear()
	w.submit("create", "", body{"name": "u", "uses": older.Name})
	w.Settle()
	retry := w.command(hcp.VerbRetry, stuck)
	if left := w.Settle(); len(left) != 4 || w.Job(retry.ID).Error.Reason != "in_use" {
		t.Errorf("got %d resources and the error %+v", len(left), w.Job(retry.ID).Error)
	}
}

func TestNothingCanReferToAChildWhoseOwnerIsBeingDeleted(t *testing.T) {
	w := newWorld(t)
	w.expect(w.submit("create", "", body{"name": "p", "owned": []string{"a", "b"}}), hcp.JobSucceeded, "a active", "b active", "p active")
	w.block("remove a")
	w.block("remove b")
	remove := w.submit("delete", "p", nil)
	for _, child := range []string{"a", "b"} {
		w.refused(hcp.NotFound("box").Reason, "create", "", body{"name": "u", "uses": child})
	}
	w.results.Clear()
	w.expect(remove, hcp.JobSucceeded)
}

func TestNothingCanReferToAResourceThatIsBeingDeleted(t *testing.T) {
	w := newWorld(t)
	w.block("build p")
	w.block("remove p")
	create := w.submit("create", "", body{"name": "p"})
	shake := w.submit("shake", "p", nil)
	w.refused("job_running", "update", "p", body{"description": "x"})
	remove := w.submit("delete", "p", nil)
	if again := w.submit("delete", "p", nil); again.ID != remove.ID {
		t.Errorf("a second delete got its own job")
	}
	w.awaitCall("remove p")
	if _, err := w.Submit("box", "create", "", body{"name": "u", "uses": "p"}); !hcp.IsCode(err, hcp.CodeNotFound) {
		t.Errorf("got %v, want NOT_FOUND", err)
	}
	w.results.Clear()
	w.expect(remove, hcp.JobSucceeded)
	w.expect(create, hcp.JobCancelled)
	w.expect(shake, hcp.JobCancelled)
}

func TestAFailedRollbackNeedsAttentionUntilItIsRetried(t *testing.T) {
	w := newWorld(t)
	w.results.Store("check p", "panic")
	w.results.Store("unbuild p", errors.New("secret text of the back end"))
	job := w.expect(w.submit("create", "", body{"name": "p"}), hcp.JobNeedsAttention, "p error")
	if view, _ := json.Marshal(job.View()); strings.Contains(string(view), "secret") || !strings.Contains(job.Cause, "secret") {
		t.Errorf("the cause is %q and tenants see %s", job.Cause, view)
	}
	w.results.Delete("unbuild p")
	w.expect(w.command(hcp.VerbRetryUndo, job), hcp.JobFailed, "p error")
}

func TestAbandoningADeleteRemovesTheResource(t *testing.T) {
	w := newWorld(t)
	for _, result := range []error{errRejected, kind.Pending{}} {
		w.results.Store("remove p", result)
		w.expect(w.submit("create", "", body{"name": "p"}), hcp.JobSucceeded, "p active")
		job := w.submit("delete", "p", nil)
		if result == error(errRejected) {
			w.expect(job, hcp.JobNeedsAttention, "p error")
		}
		w.expect(w.command(hcp.VerbAbandon, job), hcp.JobFailed)
	}
}

func TestAFailedUpdateKeepsTheSpecAndCanBeRepeated(t *testing.T) {
	w := newWorld(t)
	w.expect(w.submit("create", "", body{"name": "p"}), hcp.JobSucceeded, "p active")
	w.results.Store("change q", errRejected)
	w.expect(w.submit("update", "p", body{"name": "q"}), hcp.JobFailed, "q error")
	if q := w.get("q"); q.Generation != 2 || q.ObservedGeneration != 1 {
		t.Errorf("got the generation %d, of which %d took effect", q.Generation, q.ObservedGeneration)
	}
	w.expect(w.submit("update", "q", body{"name": "r"}), hcp.JobSucceeded, "r active")
}

func TestAFreezeHoldsTheNextStep(t *testing.T) {
	w := newWorld(t)
	w.block("build p")
	job := w.submit("create", "", body{"name": "p"})
	w.awaitCall("build p")
	w.Put(persistence.RecordFreeze, "frz_1", hcp.Freeze{ID: "frz_1", Scope: hcp.FreezeProject, Target: string(w.Project.ID)})
	w.Restart() // A node reads the freezes when it starts.
	w.results.Clear()
	calls := len(w.called(""))

	var x hcp.Explanation
	answer, err := w.Command(hcp.VerbExplain, job)
	if err = errors.Join(err, json.Unmarshal(answer.Body, &x)); err != nil || x.HeldBy == nil || x.HeldBy.Kind != hcp.HoldFreeze || len(w.called("")) != calls {
		t.Fatalf("got the explanation %+v, the error %v and the calls %q", x, err, w.called(""))
	}
	lift := persistence.RecordChange{Record: persistence.Record{Kind: persistence.RecordFreeze, ID: "frz_1", Version: 1}, Delete: true}
	if err := w.Store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{lift}}); err != nil {
		t.Fatal(err)
	}
	job = w.expect(job, hcp.JobSucceeded, "p active")
	if !slices.ContainsFunc(job.Trail, func(e hcp.TrailEntry) bool { return strings.HasPrefix(e.Text, "paused by a freeze") }) {
		t.Errorf("the trail does not mention the freeze: %v", job.Trail)
	}
}
