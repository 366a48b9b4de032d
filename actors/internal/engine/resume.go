package engine

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Resume continues the running job after an activation. A call that was under way has an unknown outcome.
func (t *Turn) Resume() (isDurable bool) {
	switch job := t.Head(); {
	case job == nil:
		return false
	case job.State == hcp.JobQueued:
		t.StartHead()
	case job.State == hcp.JobWaiting || !job.NextAttemptAt.IsZero():
		if t.Now.Before(job.NextAttemptAt) {
			t.WakeAt = job.NextAttemptAt
			return false
		}
		t.Retry(job)
	default:
		t.Trail(job, "resumed after a restart or failover")
		t.interrupted(job)
	}
	return true
}

// Due begins the attempt that the running job waits for, if its time has come.
func (t *Turn) Due() (isDurable bool) {
	job := t.Head()
	return t.Running == nil && job != nil && !job.NextAttemptAt.IsZero() && t.Resume()
}

// Retry begins the next attempt of the job's current step or undo.
func (t *Turn) Retry(job *hcp.Job) {
	if job.Phase == hcp.PhaseUndo {
		t.tryUndo(job)
	} else {
		t.BeginStep(job, job.Step)
	}
}

// graceAfterRestart is the least time that an interrupted step gets to find out what it did, however long the outage was.
const graceAfterRestart = time.Minute

func (t *Turn) interrupted(job *hcp.Job) {
	if step := job.Current(); job.Phase == hcp.PhaseUndo {
		step.UndoTries-- // The interrupted attempt does not count.
		job.UndoDeadline = Later(job.UndoDeadline, t.Now.Add(graceAfterRestart))
	} else {
		step.Deadline = Later(step.Deadline, t.Now.Add(graceAfterRestart))
		t.rules.Interrupted(job)
	}
	t.Retry(job)
}

// ShiftClock moves all times of the unfinished jobs by a step of the clock, so that each deadline
// and pause keeps the time that it had left. A job's creation time stays, because lists page by it.
func (t *Turn) ShiftClock(by time.Duration) (isDurable bool) {
	for i, job := range t.Jobs {
		t.Jobs[i] = clock.Shifted(job, by)
		t.Jobs[i].CreatedAt = job.CreatedAt
		t.Touch(&job)
	}
	t.rules.ClockStepped(by)
	t.Trail(t.Head(), "the server's clock stepped by %s; the job's times were adjusted", by.Round(time.Second))
	t.KeepRunning()
	return true
}
