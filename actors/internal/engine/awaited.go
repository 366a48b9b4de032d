package engine

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A job that destroys data lists in Params.After the earlier jobs that are copying that data. Unless they all succeed, it
// fails without having started.

// IsAdvancing reports whether an unfinished job is neither being cancelled nor rolling back.
func IsAdvancing(job hcp.Job) bool { return job.Cancel == nil && job.Phase == hcp.PhaseForward }

// LacksCopy reports whether a job must not start, or did not, because a job that it waited for has not succeeded.
func LacksCopy(job *hcp.Job) bool {
	return job.StartedAt.IsZero() && job.Error != nil && job.Error.Reason == hcp.ReasonCopyFailed
}

// noteFailedCopy gives their error to the jobs that wait for one that has ended without success. They end in their turn.
func (t *Turn) noteFailedCopy(copying hcp.Job) {
	isAwaited := func(a hcp.AwaitedJob) bool { return a.ID == copying.ID }
	for i := range t.Jobs {
		if job := &t.Jobs[i]; job.Error == nil && slices.ContainsFunc(job.Params.After, isAwaited) {
			job.Error = hcp.MissingCopy(copying).Fault()
			t.Touch(job)
		}
	}
}

// FailForCopy ends the running job as one that has never started. Its first step must have done nothing but wait for a copy.
func (t *Turn) FailForCopy(e *hcp.Error) {
	job := t.Head()
	job.Error, job.StartedAt = e.Fault(), time.Time{}
	for i := range job.Steps {
		job.Steps[i].State = hcp.StepSkipped
	}
	t.Finish(hcp.JobFailed)
}
