package vm

import (
	"cmp"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var zeroTime time.Time

// Advance takes what a run of provider work found out.
func (c *Core) Advance(st State, run Run, results []saga.StepResult, now time.Time) Decision {
	t := c.begin(st, now)
	t.st.Running = nil
	job := t.head()
	if job == nil || job.ID != run.Job || len(results) == 0 {
		return Decision{State: t.st} // the job is over; nothing of it is waited for
	}
	t.thaw(job, run.Frozen)
	if run.Undo {
		return t.advanceUndo(job, run, results[0])
	}
	durable := false
	for _, r := range results {
		if r.Index != job.Step {
			t.enterJoined(job, r)
		}
		r.Change.Apply(&t.st.VM)
		if o := r.Change.Observed; o != nil && o.Marked(job.VM) {
			t.noteObservation(*o)
		}
		job.Residue = append(job.Residue, r.Change.Residue...)
		if r.Trail != "" {
			t.trail(job, "%s", r.Trail)
		}
		step := job.Current()
		switch r.Outcome {
		case saga.Done:
			durable = true
			step.State, step.FinishedAt, step.Note = hcp.StepSucceeded, r.EndedAt, r.Note
			step.Error, step.Unknown = nil, false
			step.TaskOver(hcp.TaskDone, r.EndedAt, "")
		case saga.Journal:
			step.Journal(r.Task, now)
			t.repeat(job, Run{Job: job.ID, Step: job.Step, After: 20 * time.Millisecond, Mode: job.Params.StopMode}, true)
			return t.progressed(job)
		case saga.Again:
			if step.Deadline.Before(now) {
				t.failed(job, timeUp(step, r))
				return t.decision()
			}
			if t.cancelsHere(job) && r.After > 0 { // what was just asked for is read back first: it may have happened
				t.beginUndo(job)
				return t.decision()
			}
			round := 1
			if !durable {
				round = run.Round + 1
			}
			if run.Mode != job.Params.StopMode {
				round, r.After = 0, 0 // asked to force meanwhile: the rounds so far were for something else
			}
			t.repeat(job, Run{Job: job.ID, Step: job.Step, Round: round, After: r.After, Mode: job.Params.StopMode}, durable)
			if durable {
				return t.progressed(job)
			}
			return Decision{State: t.st, Run: t.run}
		case saga.Failed:
			t.failed(job, r)
			return t.decision()
		}
	}
	t.passed(job)
	return t.decision()
}

// thaw moves the deadlines of a job by the time that a freeze held it.
func (t *turn) thaw(job *hcp.Job, held time.Duration) {
	if held <= 0 {
		return
	}
	job.Deadline = job.Deadline.Add(held)
	if step := job.Current(); !step.Deadline.IsZero() {
		step.Deadline = step.Deadline.Add(held)
	}
	if !job.UndoDeadline.IsZero() {
		job.UndoDeadline = job.UndoDeadline.Add(held)
	}
	t.trail(job, "paused by a freeze for %s", held.Round(time.Second))
}

// enterJoined notes that the run went on into a step that needs no intent of its own.
func (t *turn) enterJoined(job *hcp.Job, r saga.StepResult) {
	job.Step = r.Index
	step := job.Current()
	step.State = hcp.StepRunning
	step.Attempts++
	if step.StartedAt.IsZero() {
		step.StartedAt = r.StartedAt
		step.Deadline = earlier(r.StartedAt.Add(t.Policy.StepTimeout), job.Deadline)
	}
	t.dirty[job.ID] = true
}

// passed goes on after a step that is done.
func (t *turn) passed(job *hcp.Job) {
	t.dirty[job.ID] = true
	if isLast := job.Step == len(job.Steps)-1; isLast && !t.takesBack(job) {
		t.finish(hcp.JobSucceeded)
		return
	}
	if t.cancelsHere(job) {
		t.beginUndo(job)
		return
	}
	t.beginStep(job, job.Step+1)
	t.event(hcp.EventJobProgress, job, hcp.EventData{})
}

// takesBack reports whether a job that is through is undone, for somebody asked to
// cancel it during its last call. One without an undo has happened; one that a delete
// overtook is removed by that.
func (t *turn) takesBack(job *hcp.Job) bool {
	return t.cancelsHere(job) && job.Cancel.Reason == cancelAsked && t.Kinds[job.Kind].Undoes(job.Step)
}

// progressed closes a turn in the middle of a step.
func (t *turn) progressed(job *hcp.Job) Decision {
	t.dirty[job.ID] = true
	return t.decision()
}

// repeat runs the same step again after a pause.
func (t *turn) repeat(job *hcp.Job, run Run, durable bool) {
	if durable {
		t.dirty[job.ID] = true
	}
	t.run, t.st.Running = &run, &run
}

// cancelsHere reports whether a wish to cancel takes effect at the current step.
func (t *turn) cancelsHere(job *hcp.Job) bool {
	return job.Cancel != nil && job.Phase == hcp.PhaseForward && job.Current().Cancellable
}

// failed decides what becomes of a step that failed: prepare again, try again
// later, or undo.
func (t *turn) failed(job *hcp.Job, r saga.StepResult) {
	step := job.Current()
	before := step.Error
	t.dirty[job.ID] = true
	if r.Err.Reason == "ref_taken" && len(job.TakenRefs) < maxTakenRefs && t.st.VM.Ref != nil {
		t.prepareAgain(job)
		return
	}
	step.Error = r.Err.Fault()
	job.Cause = causeOf(r.Err)
	if r.Err.Code == hcp.CodeOutcomeUnknown {
		step.Unknown = true
		step.LookUntil = t.now.Add(t.Settle(job.Cluster))
		if job.Phase == hcp.PhaseForward && t.Kinds[job.Kind].Steps[job.Step].Makes {
			t.st.VM.LateUntil = t.now.Add(hcp.LateWindow)
		}
	}
	if r.TaskOver {
		step.TaskOver(hcp.TaskFailed, t.now, cmp.Or(job.Cause, r.Err.Message))
	}
	pause := t.pauseBefore(step.Attempts)
	if r.Err.RetryAfter > pause {
		pause = r.Err.RetryAfter
	}
	if r.Latest.After(t.now) { // once it has passed, the pauses grow again
		pause = min(pause, r.Latest.Sub(t.now))
	}
	mayRetry := !r.NoRetry && (r.Err.Code.Entry().Retryable || isPassing(job, before, r.Err)) && !t.cancelsHere(job)
	if mayRetry && t.now.Add(pause).Before(step.Deadline) {
		step.State, job.State = hcp.StepWaiting, hcp.JobWaiting
		if job.Cancel != nil {
			job.State = hcp.JobCancelling
		}
		job.NextAttemptAt = t.now.Add(pause)
		t.wakeAt = job.NextAttemptAt
		t.trail(job, "%s failed with %s; retrying in %s", step.Name, r.Err.Code, pause.Round(time.Millisecond))
		return
	}
	if mayRetry {
		r = outOfTime(step, r)
		step.Error = r.Err.Fault()
	}
	step.State, step.FinishedAt = hcp.StepFailed, t.now
	step.Error = step.Error.Final()
	job.Error = step.Error
	t.trail(job, "%s failed with %s", step.Name, r.Err.Code)
	t.beginUndo(job)
}

// isPassing reports whether an error that nobody foresaw may be over at the next try of a
// delete: nothing but a person takes that up again. before is the error of the last try.
func isPassing(job *hcp.Job, before *hcp.Fault, e *hcp.Error) bool {
	if job.Kind != hcp.JobDelete || e.Code != hcp.CodeInternal {
		return false
	}
	return job.Current().Attempts < deleteTries || before != nil && before.Code != hcp.CodeInternal
}

// deleteTries is how often a delete meets such an error before it gives up: about four seconds.
const deleteTries = 5

// maxTakenRefs bounds how many foreign ids one job steps around.
const maxTakenRefs = 200

// prepareAgain takes another provider id: a stranger has ours.
func (t *turn) prepareAgain(job *hcp.Job) {
	taken := t.st.VM.Ref.ID
	job.TakenRefs = append(job.TakenRefs, taken)
	if !t.now.Before(t.st.VM.LateUntil) { // no call of ours is lost that could still take it
		t.st.VM.SentRefs = slices.DeleteFunc(t.st.VM.SentRefs, func(id string) bool { return id == taken })
	}
	t.st.VM.Ref, t.st.VM.CreateIntent = nil, false
	for i := 0; i <= job.Step; i++ {
		job.Steps[i].State, job.Steps[i].Task, job.Steps[i].Unknown = hcp.StepPending, nil, false
	}
	t.trail(job, "the provider ID is in use by another VM; allocating a new one")
	t.beginStep(job, 0)
}

// RefTaken is Advance for a commit that was refused because another VM of the
// cluster holds the provider id that prepare chose.
func (c *Core) RefTaken(st State, refID string, now time.Time) Decision {
	t := c.begin(st, now)
	job := t.head()
	t.st.VM.Ref = &hcp.ProviderRef{ID: refID}
	t.prepareAgain(job)
	return t.decision()
}

// timeUp is the failure of a step that went round until its deadline.
func timeUp(step *hcp.Step, r saga.StepResult) saga.StepResult {
	r.Outcome, r.NoRetry = saga.Failed, true
	r.Err = hcp.Errorf(hcp.CodeProviderTimeout, "step_deadline", "step %s timed out", step.Name)
	r.Err = withCall(r.Err, step, r)
	return r
}

// outOfTime is the failure of a step that may be tried again but has no time
// left for it.
func outOfTime(step *hcp.Step, r saga.StepResult) saga.StepResult {
	if r.Err.Code == hcp.CodeOutcomeUnknown || r.Err.Code == hcp.CodeProviderTimeout {
		cause := r.Err
		r.Err = hcp.Errorf(hcp.CodeProviderTimeout, "step_deadline",
			"step %s timed out waiting for the hypervisor", step.Name).WithCause(cause)
	}
	r.Err = withCall(r.Err, step, r)
	return r
}

// withCall names the call that took too long and when it began.
func withCall(e *hcp.Error, step *hcp.Step, r saga.StepResult) *hcp.Error {
	return e.WithDetail("step", step.Name).WithDetail("call_started_at", r.StartedAt.Format(time.RFC3339Nano))
}

func causeOf(e *hcp.Error) string {
	if e.Err == nil {
		return ""
	}
	return e.Err.Error()
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
