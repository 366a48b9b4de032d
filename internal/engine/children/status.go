package children

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Status is a child with the current state of its job. Fault is the refusal or the job's error.
type Status struct {
	hcp.Child
	State   hcp.JobState
	cluster hcp.ClusterID
	cause   string // the provider's words, which only operators may see
}

// Statuses are the children of one parent, in the order of their submission.
type Statuses []Status

// Read returns the status of each child. A child without a job has succeeded unless it was refused.
func Read(ctx context.Context, jobs persistence.JobReader, all ...hcp.Child) (Statuses, error) {
	statuses := make(Statuses, len(all))
	for i, c := range all {
		s := Status{Child: c, State: hcp.JobSucceeded}
		switch {
		case c.Job != "":
			job, err := jobs.GetJob(ctx, "", c.Job)
			if err != nil {
				return nil, err
			}
			s.Resource, s.State, s.Fault, s.cluster = string(job.VM), job.State, job.Error, job.Cluster
			s.cause = job.Cause
		case c.Fault != nil:
			s.State = hcp.JobFailed
		}
		statuses[i] = s
	}
	return statuses, nil
}

// Sum adds the children up: they are running until all have ended, and then succeeded, failed or partial.
func (all Statuses) Sum() (state hcp.BulkState, succeeded, failed int) {
	states := make([]hcp.BulkItemState, len(all))
	for i, s := range all {
		states[i] = hcp.BulkItemState(s.State)
	}
	return hcp.BulkStateOf(states)
}

// Unfinished returns the first child that has not ended, or nil.
func (all Statuses) Unfinished() *Status {
	return all.first(func(s Status) bool { return !s.State.Final() })
}

// Failed returns the first child that ended without success, or nil. A cancelled child comes last,
// because a parent cancels the siblings of one that failed.
func (all Statuses) Failed() *Status {
	if s := all.first(func(s Status) bool { return s.State == hcp.JobFailed || s.State == hcp.JobNeedsAttention }); s != nil {
		return s
	}
	return all.first(func(s Status) bool { return s.State == hcp.JobCancelled })
}

func (all Statuses) first(matches func(Status) bool) *Status {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return &all[i]
	}
	return nil
}

// Cancel sends a cancel command for each unfinished job. A job that can no longer be cancelled continues.
func (all Statuses) Cancel(send func(hcp.Command) error) error {
	for _, s := range all {
		if s.Job == "" || s.State.Final() {
			continue
		}
		err := send(hcp.Command{Verb: hcp.VerbCancel, Cluster: s.cluster, VM: hcp.VMID(s.Resource), Job: s.Job})
		if err != nil && !hcp.IsCode(err, hcp.CodeConflict) {
			return err
		}
	}
	return nil
}
