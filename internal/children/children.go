// Package children submits requests on behalf of a parent, which is a job or a bulk operation, and follows their jobs.
// Each child has an idempotency key derived from its parent and slot, so a parent that starts over submits nothing twice.
// Start reading at Submit.
package children

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Submit submits one child. A refusal is the child's result. An error means that the request must be repeated.
func Submit(ctx context.Context, s resource.Submitter, r resource.Request) (hcp.Child, error) {
	child := hcp.Child{Step: r.Call.Parent.Step, Slot: r.Call.Parent.Slot}
	answer, err := s.Submit(ctx, r)
	switch {
	case err == nil:
		child.Resource, child.Job = string(answer.VM), answer.Job
	case ctx.Err() != nil, hcp.IsCode(err, hcp.CodeUnavailable):
		return child, err
	default:
		child.Fault = hcp.AsError(err).Fault()
	}
	return child, nil
}

// State returns the state of a child's job and its error. A child without a job has succeeded unless it was refused.
func State(ctx context.Context, jobs persistence.JobReader, c hcp.Child) (hcp.JobState, *hcp.Fault, error) {
	switch {
	case c.Job == "" && c.Fault != nil:
		return hcp.JobFailed, c.Fault, nil
	case c.Job == "":
		return hcp.JobSucceeded, nil, nil
	}
	job, err := jobs.GetJob(ctx, "", c.Job)
	return job.State, job.Error, err
}
