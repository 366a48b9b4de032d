package hcp

import (
	"strings"
	"time"
)

// CurrentDeadline is when an unfinished job times out unless it makes progress. A step's deadline
// is never later than the job's, except for the extra time that a step gets after a restart.
func (j Job) CurrentDeadline() time.Time {
	if j.Phase == PhaseUndo {
		return j.UndoDeadline
	}
	if step := j.Current(); step != nil && !step.Deadline.IsZero() {
		return step.Deadline
	}
	return j.Deadline
}

// CurrentCause is Cause, or empty if a later attempt has overcome that failure.
func (j Job) CurrentCause() string {
	step := j.Current()
	if j.State == JobSucceeded || !j.State.Final() && j.Error == nil && step != nil && step.Error == nil {
		return ""
	}
	return j.Cause
}

// Final returns the fault with a hint that is true once HCP has stopped retrying.
// Hints that promise a retry begin with "HCP retries".
func (f *Fault) Final() *Fault {
	if f == nil || !strings.HasPrefix(f.Hint, "HCP retries") && f.Hint != CodeUnavailable.Entry().Hint {
		return f
	}
	final := *f
	final.Hint = "the operator can see the cause; request the operation again after it is fixed"
	return &final
}
