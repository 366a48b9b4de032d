package provider

import (
	"cmp"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// polled is the result of a poll.
type polled struct {
	task   hcp.TaskRef
	status drivers.TaskStatus
}

// taskFailure is what Fenced.Observe gets from a successful poll of a task that has failed.
type taskFailure struct {
	op  string
	err *hcp.Error
}

func (f taskFailure) Error() string { return f.err.Error() }
func (f taskFailure) Unwrap() error { return f.err }

// BegunBy returns the operation that began the task.
func (f taskFailure) BegunBy() string { return f.op }

// newFailure returns a taskFailure the first time that a poll finds a task failed, and otherwise nil.
func (l *CallLog) newFailure(p polled) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	isRepeat := p.task.ID != "" && p.task.ID == l.failed.ID && p.task.Host == l.failed.Host
	if p.status.State != drivers.TaskFailed || isRepeat {
		return nil
	}
	l.failed = p.task
	err := p.status.Err
	if err == nil {
		err = hcp.Errorf(hcp.CodeInternal, "task_failed", "the hypervisor reported a failed task without a reason")
	}
	return taskFailure{op: cmp.Or(p.task.Call, "poll"), err: err} // Call is empty if an older release began the task.
}
