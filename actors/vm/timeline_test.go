package vm

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// made is a create whose machine was started and verified, but for the last results.
func made(t *testing.T, c *Core) State {
	t.Helper()
	st := accept(t, c, State{}, hcp.Command{Verb: hcp.VerbCreate, Create: &hcp.CreateVM{VM: hcp.VM{ID: "vm_1"}, Start: true}})
	st = c.Advance(st, *st.Running, []saga.StepResult{{Index: 0, EndedAt: t0, Result: saga.Finish("").With(saga.Change{Ref: &hcp.ProviderRef{ID: "1"}})}}, t0).State
	return c.Advance(st, *st.Running, []saga.StepResult{{Index: 1, EndedAt: t0, Result: saga.Finish("")}, {Index: 2, EndedAt: t0, Result: saga.Finish("")}}, t0).State
}

func TestACancelDuringTheLastCallOfACreateIsHonoured(t *testing.T) {
	// The step start said that it could be cancelled. The cancel was accepted, the call came
	// back, and the create succeeded.
	c := newCore()
	st := made(t, c)
	if step := st.Jobs[0].Current(); step.Name != "start" || !step.Cancellable {
		t.Fatalf("at step %s, cancellable %v", step.Name, step.Cancellable)
	}
	id := st.Jobs[0].ID
	st = run(t, c, accept(t, c, st, hcp.Command{Verb: hcp.VerbCancel, Job: id}))
	if st.Last.ID != id || st.Last.State != hcp.JobCancelled || st.VM.Lifecycle != hcp.LifecycleError {
		t.Errorf("the job is %s, the VM %s", st.Last.State, st.VM.Lifecycle)
	}
}

func TestATimelineTellsHowAStepEndedAndHowItsUndoDid(t *testing.T) {
	// A step that had succeeded and was undone later read "undone" at the time of its undo:
	// that it had ever worked, and how long it took, was lost.
	c := newCore()
	st := made(t, c)
	st = c.Advance(st, *st.Running, []saga.StepResult{{Index: 3, Result: saga.Fail(errPlanted)}}, t0).State
	st = run(t, c, st)
	var told []string
	for _, row := range st.Last.Timeline() {
		if row.Step == "create" || row.Step == "start" {
			told = append(told, row.Step+" "+row.Text)
		}
	}
	got := strings.Join(told, "; ")
	for _, want := range []string{"create succeeded", "create undone", "start failed with INTERNAL_ERROR", "start undone"} {
		if !strings.Contains(got, want) {
			t.Errorf("the timeline lacks %q: %s", want, got)
		}
	}
}
