package children

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Blocking returns the first unfinished child of an active job's current step, or the child that made a job fail.
// It returns nil if no child is the cause.
func Blocking(ctx context.Context, jobs persistence.JobReader, job hcp.JobView, currentStep string) (*Status, error) {
	read := func(matches func(hcp.Child) bool) (Statuses, error) {
		return Read(ctx, jobs, slices.DeleteFunc(slices.Clone(job.Children), func(c hcp.Child) bool { return !matches(c) })...)
	}
	if job.Phase == hcp.PhaseUndo {
		currentStep = hcp.UndoOf(currentStep)
	}
	if n := len(job.Children); job.State == hcp.JobNeedsAttention && n > 0 { // A rollback or a delete stops at its last child.
		last, err := Read(ctx, jobs, job.Children[n-1])
		if child := cmp.Or(last.Unfinished(), last.Failed()); child != nil || err != nil {
			return child, err
		}
	}
	switch {
	case !job.State.Final():
		all, err := read(func(c hcp.Child) bool { return c.Step == currentStep })
		return all.Unfinished(), err
	case job.Error != nil: // A Failure names the slot.
		all, err := read(func(c hcp.Child) bool { return c.Slot == job.Error.Details["slot"] })
		return all.Failed(), err
	}
	return nil, nil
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
