package children

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Blocking returns the first unfinished child of an active job's current step, or the child that made a job fail.
// It returns nil if no child is the cause.
func Blocking(ctx context.Context, jobs persistence.JobReader, job hcp.JobView, currentStep string) (*Status, error) {
	ofSteps := func(matches func(step string) bool) (Statuses, error) {
		return Read(ctx, jobs, slices.DeleteFunc(slices.Clone(job.Children), func(c hcp.Child) bool { return !matches(c.Step) })...)
	}
	switch job.State {
	case hcp.JobSucceeded, hcp.JobCancelled:
		return nil, nil
	case hcp.JobFailed, hcp.JobNeedsAttention:
		all, err := ofSteps(func(step string) bool {
			return slices.ContainsFunc(job.Steps, func(s hcp.StepView) bool { return s.Name == step && hasFailed(s) })
		})
		return all.Failed(), err
	}
	all, err := ofSteps(func(step string) bool { return step == currentStep })
	return all.Unfinished(), err
}

func hasFailed(s hcp.StepView) bool {
	return s.State == hcp.StepFailed || s.State == hcp.StepUndoFailed || s.State == hcp.StepUndone && s.Error != nil
}

// Blame is the clause with which a parent's explanation names the child.
func (s Status) Blame() string {
	name := fmt.Sprintf("%q", s.Slot)
	if s.Job != "" {
		name += " (" + string(s.Job) + ")"
	}
	if s.State.Final() {
		return "child " + name + " did not succeed"
	}
	return "blocked by child " + name
}

// Explain explains a child that has no job.
func (s Status) Explain() hcp.Explanation {
	x := hcp.Explanation{VM: hcp.VMID(s.Resource), Summary: "its request is being submitted"}
	switch {
	case s.Fault != nil:
		x.Summary = fmt.Sprintf("its request was refused with %s: %s", s.Fault.Code, s.Fault.Message)
		if s.Fault.Hint != "" {
			x.MayDo = []string{s.Fault.Hint}
		}
	case s.State.Final():
		x.Summary = "the parent was interrupted before it submitted the request"
	}
	return x
}
