package vm

import (
	"testing"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// A retry-undo of a create panicked when the undo ended: the VM is in error by
// then, and the lifecycle table had no edge for a create that failed once more.
func TestARetriedUndoOfACreateEnds(t *testing.T) {
	c := newCore()
	st := at(hcp.LifecycleCreating, hcp.PowerStopped)
	job := hcp.Job{ID: "job_1", Kind: hcp.JobCreate, State: hcp.JobNeedsAttention, Phase: hcp.PhaseUndo, Step: 1, StartedAt: t0, Steps: c.Kinds[hcp.JobCreate].Initial(),
		Error: hcp.Errorf(hcp.CodeInternal, "x", "x").Fault()}
	job.Steps[0].State, job.Steps[1].State, job.Steps[1].UndoTries = hcp.StepSucceeded, hcp.StepUndoFailed, 10
	st.VM.Lifecycle, st.Last = hcp.LifecycleError, &job
	for _, result := range []saga.Result{{Outcome: saga.Failed, NoRetry: true, Err: hcp.Errorf(hcp.CodeInternal, "still", "still")},
		saga.Finish("").With(saga.Change{Gone: true})} {
		st = accept(t, c, st, hcp.Command{Verb: hcp.VerbRetryUndo, Job: job.ID})
		st = c.Advance(st, *st.Running, []saga.StepResult{{Index: 1, Result: result}}, t0).State
	}
	if st.Last.State != hcp.JobFailed || st.VM.Lifecycle != hcp.LifecycleError || st.VM.Holding {
		t.Errorf("the job is %s, the VM %s, holding %v; want failed, error and no hold", st.Last.State, st.VM.Lifecycle, st.VM.Holding)
	}
}
