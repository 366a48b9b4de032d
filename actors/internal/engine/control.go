package engine

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// CancelAsked is the reason of a cancellation that somebody requested.
const CancelAsked = "asked"

// Cancel asks a job to stop at the next point where it can.
func (t *Turn) Cancel(id hcp.JobID) (*hcp.Job, error) {
	i := indexOf(t.Jobs, id)
	if i < 0 {
		return nil, hcp.Errorf(hcp.CodeConflict, "job_over", "the job has already finished")
	}
	job := &t.Jobs[i]
	if isDelete(job) || job.Kind == hcp.JobCleanup {
		return nil, hcp.Errorf(hcp.CodeConflict, "not_cancellable", "a %s job cannot be cancelled", job.Kind.Word())
	}
	t.Join(job)
	if i > 0 {
		t.cancelQueued(i, CancelAsked)
	} else {
		t.cancelHead(CancelAsked)
	}
	return t.Find(id), nil
}

// CancelAll cancels the queued jobs, and asks the running one to stop.
func (t *Turn) CancelAll(reason string) {
	t.CancelExcept(reason, nil)
}

// CancelExcept is CancelAll for every job but the kept ones.
func (t *Turn) CancelExcept(reason string, kept []hcp.JobID) {
	for i := 1; i < len(t.Jobs); {
		if slices.Contains(kept, t.Jobs[i].ID) {
			i++
		} else {
			t.cancelQueued(i, reason)
		}
	}
	if head := t.Head(); head != nil && !slices.Contains(kept, head.ID) {
		t.cancelHead(reason)
	}
}

// cancelHead lets a call that is under way finish, and its outcome decides. A job that only waits rolls back at once.
func (t *Turn) cancelHead(reason string) {
	job := t.Head()
	if job.Cancel == nil && job.Phase != hcp.PhaseUndo {
		job.Cancel = &hcp.CancelRequest{Actor: t.Call.Actor, Reason: reason, At: t.Now}
		t.Trail(job, "cancellation requested (%s)", reason)
		if job.State == hcp.JobWaiting && cancelsHere(job) {
			job.Current().State, job.Current().FinishedAt = hcp.StepFailed, t.Now
			t.beginUndo(job)
			return
		}
		job.State = hcp.JobCancelling
	}
	t.KeepRunning()
}

// cancelsHere reports whether a cancellation takes effect at the current step.
func cancelsHere(job *hcp.Job) bool {
	return job.Cancel != nil && job.Phase == hcp.PhaseForward && job.Current().Cancellable
}

// CheckRetry refuses to retry anything but the last job of an idle resource, and that only if it did not succeed.
func (t *Turn) CheckRetry(noun string, id hcp.JobID) error {
	switch {
	case len(t.Jobs) > 0:
		return hcp.Errorf(hcp.CodeConflict, "job_running", "the %s has an active job; only a finished job can be retried", noun)
	case t.Last == nil || t.Last.ID != id:
		return hcp.Errorf(hcp.CodeConflict, "not_last_job", "only the %s's most recent job can be retried", noun)
	case t.Last.State == hcp.JobSucceeded:
		return hcp.Errorf(hcp.CodeConflict, "not_retryable", "the job succeeded, so there is nothing to retry")
	}
	return nil
}

// RetryUndo continues the last job's rollback where it gave up.
func (t *Turn) RetryUndo(noun string, id hcp.JobID) (*hcp.Job, error) {
	switch last := t.Last; {
	case len(t.Jobs) > 0:
		return nil, hcp.Errorf(hcp.CodeConflict, "job_running", "the %s has an active job", noun)
	case last == nil || last.ID != id:
		return nil, hcp.Errorf(hcp.CodeConflict, "not_last_job", "only the rollback of the %s's most recent job can be retried", noun)
	case last.State != hcp.JobNeedsAttention || last.Phase != hcp.PhaseUndo:
		return nil, hcp.Errorf(hcp.CodeConflict, "nothing_to_undo", "the job has no failed rollback to retry").
			WithHint("delete the " + noun + " again to remove the leftover resources")
	}
	return t.UndoAgain("retrying the rollback of " + t.Last.Current().Name), nil
}

// Abandon ends a job on an operator's request. wasFinal is true for one that had ended and needed attention;
// Rules.Ending is then not called again.
func (t *Turn) Abandon(id hcp.JobID, reason string) (job *hcp.Job, wasFinal bool, err error) {
	by := &hcp.Abandonment{Actor: t.Call.Actor, Reason: reason, At: t.Now}
	switch i := indexOf(t.Jobs, id); {
	case i == 0:
		t.abandonHead(by)
		return t.Find(id), false, nil
	case i > 0:
		t.Jobs[i].Abandoned = by
		t.cancelQueued(i, "abandoned")
	case t.Last != nil && t.Last.ID == id && t.Last.State == hcp.JobNeedsAttention:
		t.Last, wasFinal = new(t.giveUp(*t.Last, by)), true
	default:
		if i = indexOf(t.Attention, id); i < 0 {
			return nil, false, hcp.Errorf(hcp.CodeConflict, "job_over", "the job has finished and does not need attention")
		}
		t.giveUp(t.Attention[i], by)
		t.Attention, wasFinal = slices.Delete(slices.Clone(t.Attention), i, i+1), true
	}
	t.KeepRunning()
	return t.Find(id), wasFinal, nil
}

func (t *Turn) abandonHead(by *hcp.Abandonment) {
	job := t.Head()
	job.Abandoned = by
	if job.Error == nil {
		job.Error = hcp.Errorf(hcp.CodeCancelled, "abandoned", "the operator abandoned the job").Fault()
	}
	if step := job.Current(); step.State != hcp.StepSucceeded {
		step.State, step.FinishedAt = hcp.StepFailed, t.Now
	}
	t.Trail(job, "abandoned at step %s", job.Current().Name)
	t.Finish(hcp.JobFailed)
}

func (t *Turn) giveUp(job hcp.Job, by *hcp.Abandonment) hcp.Job {
	job = job.Clone()
	job.State, job.Abandoned = hcp.JobFailed, by
	job.AddTrail(t.Now, "abandoned after its retries were exhausted")
	t.Done = append(t.Done, job)
	t.rules.JobEvent(hcp.EventJobAbandoned, &job)
	return job
}

// AbandonEarlier abandons the earlier jobs that need attention, when the operator has taken over all that they left.
func (t *Turn) AbandonEarlier(by *hcp.Abandonment) {
	for _, j := range t.Attention {
		t.giveUp(j, by)
	}
	t.Attention = nil
}

// Resolve ends the need for attention of each earlier job for which why returns a reason. why may change its argument.
func (t *Turn) Resolve(why func(*hcp.Job) string) {
	var remaining []hcp.Job
	for _, j := range t.Attention {
		old := j.Clone()
		text := why(&old)
		if text == "" {
			remaining = append(remaining, j)
			continue
		}
		if old.State = hcp.JobFailed; old.Cancel != nil {
			old.State = hcp.JobCancelled
		}
		old.AddTrail(t.Now, text)
		t.Commit.Jobs = append(t.Commit.Jobs, old)
	}
	t.Attention = remaining
}

// CheckOperatorJob refuses a tenant's request that would end or repeat an operator's job.
func (t *Turn) CheckOperatorJob(cmd hcp.Command) error {
	job := t.Last
	switch cmd.Verb {
	case hcp.VerbCancel:
		job = t.Find(cmd.Job)
	case hcp.VerbRecover:
		job = t.Head()
	case hcp.VerbRetry, hcp.VerbRetryUndo:
		if job != nil && job.ID != cmd.Job {
			return nil
		}
	default:
		return nil
	}
	if job == nil || !job.Kind.IsForOperators() || cmd.Call.Scope != hcp.ScopeTenant || isFromParent(cmd, job) {
		return nil
	}
	return hcp.Errorf(hcp.CodeConflict, "operator_job", "only an operator can cancel or retry a %s job", job.Kind.Word()).
		WithHint("wait for the job, or ask the operator")
}

// isFromParent reports whether a command comes from the job that requested this one.
func isFromParent(cmd hcp.Command, job *hcp.Job) bool {
	return cmd.Call.Parent != nil && job.Parent != nil && cmd.Call.Parent.ID == job.Parent.ID
}
