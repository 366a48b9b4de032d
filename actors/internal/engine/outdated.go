package engine

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/persistence"
)

// DatabaseRestored is the reason of an outdated job: one that discards data, and that a restored store lists as
// unfinished. It may have ended long ago, so neither its steps nor its rollback may run.
const DatabaseRestored = hcp.ReasonDatabaseRestored

// Outdated returns the error of an outdated job.
func Outdated() *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, DatabaseRestored,
		"HCP's database was restored to a time when this job had not ended; it was stopped, because repeating it could discard newer data")
}

// IsOutdated reports whether a job has ended with Outdated, given its error.
func IsOutdated(f *hcp.Fault) bool { return f != nil && f.Reason == DatabaseRestored }

// IsFromRestoredStore reports whether a job began before the store was restored. Steps that only read run in observe mode.
func IsFromRestoredStore(ctx context.Context, store persistence.Store, freezes hcp.Freezes, job hcp.Job, now time.Time) (bool, error) {
	if mode := freezes.Observing(); mode != nil && job.CreatedAt.Before(mode.Since) {
		return true, nil
	}
	resume, err := catalog.LastResume(ctx, store)
	return resume.Found(job, now), err
}

// BeginsRetriedCreate reports whether a job repeats a create, and has not got past its first step.
func BeginsRetriedCreate(job hcp.Job) bool {
	return job.Kind.Word() == hcp.JobCreate.Word() && job.RetryOf != nil && job.Steps[0].State != hcp.StepSucceeded
}

// PredatesRestore reports whether a resource was in a restored store. A create that had failed by the time of the
// backup may then have been retried with success.
func PredatesRestore(ctx context.Context, store persistence.Store, createdAt time.Time) (bool, error) {
	resume, err := catalog.LastResume(ctx, store)
	return createdAt.Before(resume.At), err
}

// EndOutdated ends the running job without a rollback.
func (t *Turn) EndOutdated(e *hcp.Error) {
	job := t.Head()
	step := job.Current()
	t.Running, job.Error = nil, e.Fault()
	step.State, step.FinishedAt, step.Error = hcp.StepFailed, t.Now, job.Error
	t.Trail(job, "ended at step %s without a rollback because the database was restored", step.Name)
	t.Finish(hcp.JobFailed)
}
