package vm

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var zeroTime time.Time

// Advance takes what a run of provider work found out.
func (c *Core) Advance(st State, run Run, results []saga.StepResult, now time.Time) Decision {
	t := c.begin(st, now)
	if t.endOutdated(run, results) {
		return t.decision()
	}
	converted := make([]engine.Result, len(results))
	for i := range results {
		r := &results[i]
		converted[i] = engine.Result{Index: r.Index, StartedAt: r.StartedAt, EndedAt: r.EndedAt, Outcome: engine.Outcome(r.Outcome),
			After: r.After, Task: r.Task, TaskOver: r.TaskOver, Note: r.Note, Err: r.Err, NoRetry: r.NoRetry || isNetworkOutage(r.Err) && t.mustYield(), Latest: r.Latest, Progress: r.Progress,
			IsQueued: r.IsQueued, Moved: r.Moved, Wait: r.Wait, Apply: func(job *hcp.Job) { t.apply(job, r, run.Undo) }}
	}
	isDurable := t.Advance(engine.Run(run), converted)
	if len(results) > 0 && results[0].IsQueued && t.yieldSlotWait(run.Job) {
		isDurable = true
	}
	return t.outcome(isDurable)
}

// apply records what a step learned about the VM.
func (t *turn) apply(job *hcp.Job, r *saga.StepResult, isUndo bool) {
	before := t.vm.Cluster
	r.Change.Apply(&t.vm)
	if t.vm.Cluster != before {
		t.switched()
	}
	if keepsPower(job.Kind) && r.Index == 0 && r.Change.Power != "" {
		job.Params.StartAfter = r.Change.Power == hcp.PowerRunning
	}
	job.Residue = append(job.Residue, r.Change.Residue...)
	t.applyCapture(job, r.Captured)
	applyBackup(job, r)
	t.applyMigration(job, r, isUndo)
	if isUndo {
		return
	}
	if o := r.Change.Observed; o != nil && o.Marked(job.VM) {
		t.noteObservation(*o)
		t.isSeenUnderHA = o.HAManaged
	}
	// A step that goes on may not be able to find out again what it has noted, as when it follows a provider task.
	if r.Note == hcp.NoteUnconfirmed || r.Note != "" && r.Outcome == saga.Journal {
		job.Steps[r.Index].Note = r.Note
	}
	if r.Trail != "" {
		t.Trail(job, "%s", r.Trail)
	}
}

// keepsPower reports whether a kind of job stops the VM, and starts it again if its first step found it running.
func keepsPower(kind hcp.JobKind) bool {
	return kind == hcp.JobMove || kind == hcp.JobRebuild || kind == hcp.JobRestoreInPlace
}

// Failed chooses another provider ID if a stranger has ours, and notes a call that may still take effect.
func (t *turn) Failed(job *hcp.Job, e *hcp.Error) (isHandled bool) {
	if e.Reason == hcp.ReasonCopyFailed {
		t.FailForCopy(e)
		return true
	}
	if e.Reason == "ref_taken" && len(job.TakenRefs) < maxTakenRefs && t.vm.Ref != nil && (!job.Kind.IsMove() || job.Current().Name == "create") {
		t.prepareAgain(job)
		return true
	}
	if e.Code == hcp.CodeOutcomeUnknown {
		job.Current().LookUntil = t.Now.Add(t.core.Settle(t.createdOn(job)))
		if t.makes(job) {
			t.onCreated(job, t.expectLate)
		}
	}
	return false
}

// expectLate notes that a lost call may still create the VM.
func (t *turn) expectLate(vm *hcp.VM) { vm.LateUntil = t.Now.Add(hcp.LateWindow) }

// makes reports whether the job's current step creates the VM on the hypervisor.
func (t *turn) makes(job *hcp.Job) bool { return t.core.Kinds[job.Kind].Steps[job.Step].Makes }

// maxTakenRefs bounds how many foreign ids one job steps around.
const maxTakenRefs = 200

// prepareAgain takes another provider id: a stranger has ours.
func (t *turn) prepareAgain(job *hcp.Job) {
	t.onCreated(job, func(vm *hcp.VM) {
		taken := vm.Ref.ID
		job.TakenRefs = append(job.TakenRefs, taken)
		if !t.Now.Before(vm.LateUntil) { // no call of ours is lost that could still take it
			vm.SentRefs = slices.DeleteFunc(vm.SentRefs, func(id string) bool { return id == taken })
		}
		vm.Ref, vm.CreateIntent = nil, false
	})
	for i := 0; i <= job.Step; i++ {
		job.Steps[i].State, job.Steps[i].Task, job.Steps[i].Unknown = hcp.StepPending, nil, false
	}
	t.Trail(job, "the provider ID is in use by another VM; allocating a new one")
	t.BeginStep(job, 0)
}

// RefTaken is Advance for a commit that was refused because another VM of the
// cluster holds the provider id that prepare chose.
func (c *Core) RefTaken(st State, refID string, now time.Time) Decision {
	t := c.begin(st, now)
	job := t.Head()
	t.vm.Ref = &hcp.ProviderRef{ID: refID}
	t.prepareAgain(job)
	return t.decision()
}
