package vm

import (
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestAnUndoThatIsTakenUpAgainEnds(t *testing.T) {
	// A create that needs attention has its VM in error already. When its undo was asked
	// to go on and worked, or was abandoned, the actor panicked for want of an edge from
	// error to error, again at each activation, until the VM was quarantined.
	gone := []saga.StepResult{{Index: 1, Result: saga.Finish("").With(saga.Change{Gone: true})}}
	stuck := func(c *Core) State {
		st := at(hcp.LifecycleError, hcp.PowerStopped)
		job := hcp.Job{ID: "job_1", Kind: hcp.JobCreate, State: hcp.JobNeedsAttention, Phase: hcp.PhaseUndo, Step: 1,
			Steps: c.Kinds[hcp.JobCreate].Initial(), Error: errPlanted.Fault(), VM: "vm_1", StartedAt: t0}
		job.Steps[0].State, job.Steps[1].State, job.Steps[1].UndoTries = hcp.StepSucceeded, hcp.StepUndoFailed, 10
		st.Last = &job
		return st
	}
	c := newCore()
	st := accept(t, c, stuck(c), hcp.Command{Verb: hcp.VerbRetryUndo, Job: "job_1"})
	st = c.Advance(st, *st.Running, gone, t0).State
	if st.VM.Lifecycle != hcp.LifecycleError || st.VM.Holding || len(st.Jobs) > 0 || st.Last.State != hcp.JobFailed {
		t.Errorf("undone: the VM is %s, holding %v, the job %s", st.VM.Lifecycle, st.VM.Holding, st.Last.State)
	}

	st = accept(t, c, stuck(c), hcp.Command{Verb: hcp.VerbRetryUndo, Job: "job_1"})
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbAbandon, Job: "job_1"})
	if st.VM.Lifecycle != hcp.LifecycleError || st.VM.Holding || len(st.Jobs) > 0 || st.Last.Abandoned == nil {
		t.Errorf("abandoned: the VM is %s, holding %v, the job %s", st.VM.Lifecycle, st.VM.Holding, st.Last.State)
	}
}

func TestAVerbDuringTheUndoOfACreateIsRefused(t *testing.T) {
	// While a create was being undone the VM was judged as if it would run in the end: a
	// start was "already running", a stop was taken and cancelled a moment later.
	c := newCore()
	st := accept(t, c, State{}, hcp.Command{Verb: hcp.VerbCreate, Create: &hcp.CreateVM{VM: hcp.VM{ID: "vm_1"}, Start: true}})
	for st.Jobs[0].Step < 1 {
		st = c.Advance(st, *st.Running, []saga.StepResult{{Index: 0, Result: saga.Finish("").With(saga.Change{Ref: &hcp.ProviderRef{ID: "1"}})}}, t0).State
	}
	st = c.Advance(st, *st.Running, []saga.StepResult{{Index: 1, Result: saga.Fail(errPlanted)}}, t0).State
	if st.Jobs[0].Phase != hcp.PhaseUndo {
		t.Fatalf("the create is %s", st.Jobs[0].Phase)
	}
	for _, verb := range []hcp.Verb{hcp.VerbStart, hcp.VerbStop, hcp.VerbReboot} {
		if got := reason(t, c, st, hcp.Command{Verb: verb}); got != "wrong_lifecycle" {
			t.Errorf("%s: %s", verb, got)
		}
	}
}

func TestAFailedCreateStaysTheLastJobWhateverWaitedBehindIt(t *testing.T) {
	// A verb that waited behind a create which failed was cancelled with it and took its
	// place as the VM's last job: the VM no longer said why it failed, and neither retry
	// nor retry-undo nor abandon found the create any more.
	c := newCore()
	st := accept(t, c, State{}, hcp.Command{Verb: hcp.VerbCreate, Create: &hcp.CreateVM{VM: hcp.VM{ID: "vm_1"}, Start: true}})
	create := st.Jobs[0].ID
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbStop})
	st = c.Advance(st, *st.Running, []saga.StepResult{{Index: 0, Result: saga.Fail(errPlanted)}}, t0).State
	if len(st.Jobs) > 0 || st.Last.ID != create || st.VM.LastJob.ID != create {
		t.Fatalf("%d jobs live; the last is the %s", len(st.Jobs), st.Last.Kind)
	}
	accept(t, c, st, hcp.Command{Verb: hcp.VerbRetry, Job: create})
}

var errPlanted = hcp.Errorf(hcp.CodeInternal, "planted", "planted by the test")
