package engine

import (
	"cmp"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
)

// CheckQueue refuses another job if the queue is full.
func (t *Turn) CheckQueue(noun string) error {
	if len(t.Jobs) <= t.Policy.Queue {
		return nil
	}
	return hcp.Errorf(hcp.CodeConflict, "queue_full", "the %s already has %d queued jobs", noun, t.Policy.Queue).
		WithHint("wait for some of them to finish, or cancel them")
}

// Enqueue completes a job, which has its kind, target and parameters, and appends it to the queue.
func (t *Turn) Enqueue(job hcp.Job) *hcp.Job {
	job.Queue = 1
	if t.Last != nil {
		job.Queue = t.Last.Queue + 1
	}
	if n := len(t.Jobs); n > 0 {
		job.Queue = t.Jobs[n-1].Queue + 1
	}
	job.ID, job.State, job.Phase = hcp.JobID(t.NewID(hcp.KindJob)), hcp.JobQueued, hcp.PhaseForward
	job.Steps, job.Requests, job.Parent = t.rules.Definition(job.Kind).Initial(), []hcp.Request{t.request()}, t.Call.Parent
	job.CreatedAt, job.Deadline, job.TraceID = t.Now, t.Now.Add(t.Policy.JobTimeout), cmp.Or(t.Call.TraceID, job.ID.TraceID())
	t.Jobs = append(t.Jobs, job)
	queued := &t.Jobs[len(t.Jobs)-1]
	t.Touch(queued)
	if len(t.Jobs) > 1 { // The only job starts in the same commit, which job.started reports.
		t.rules.JobEvent(hcp.EventJobQueued, queued)
	}
	return queued
}

// Accepted starts the job that was just enqueued, unless another is running.
func (t *Turn) Accepted() {
	if len(t.Jobs) == 1 {
		t.StartHead()
	} else {
		t.KeepRunning()
	}
}

// Joinable returns the last queued job if it already does what a request for a job of this kind asks for.
func (t *Turn) Joinable(kind hcp.JobKind) *hcp.Job {
	if n := len(t.Jobs); n > 0 {
		if last := &t.Jobs[n-1]; last.Kind == kind && last.Cancel == nil && last.Phase == hcp.PhaseForward {
			return last
		}
	}
	return nil
}

// Join adds the call to the requests of an unfinished job.
func (t *Turn) Join(job *hcp.Job) {
	job.Requests = append(job.Requests, t.request())
	t.Touch(job)
	t.KeepRunning()
}

func (t *Turn) request() hcp.Request {
	via := "api"
	if t.Call.Actor == journal.System {
		via = "reconcile"
	}
	return hcp.Request{Actor: t.Call.Actor, Via: via, RequestID: t.Call.RequestID, TraceID: t.Call.TraceID, At: t.Now, Sampling: t.Call.Sampling}
}

// StartHead starts the first job.
func (t *Turn) StartHead() {
	job := t.Head()
	job.State, job.StartedAt, job.Step = hcp.JobRunning, t.Now, 0
	t.AuditJob(hcp.AuditJobStarted, job)
	t.BeginStep(job, 0)
	t.rules.JobEvent(hcp.EventJobStarted, job)
}

// Yield starts queued job i ahead of all others. The running job must have changed nothing. It is queued again, and
// keeps its place among the rest.
func (t *Turn) Yield(i int) {
	head, last := t.Head(), t.Jobs[len(t.Jobs)-1].Queue
	t.Trail(head, "%s goes first, because this job is still waiting to begin", t.Jobs[i].ID)
	head.State, head.StartedAt, head.Steps = hcp.JobQueued, time.Time{}, t.rules.Definition(head.Kind).Initial()
	t.Jobs = slices.Concat(t.Jobs[i:i+1], t.Jobs[:i], t.Jobs[i+1:])
	for n := range t.Jobs {
		t.Jobs[n].Queue = last + 1 + int64(n)
		t.Touch(&t.Jobs[n])
	}
	t.Running = nil
	t.StartHead()
}

// BeginStep records the intent of step i, which runs after the commit.
func (t *Turn) BeginStep(job *hcp.Job, i int) {
	job.Step = i
	markRunning(job)
	t.enterStep(job, t.Now)
	t.rules.StepBegun(job)
	t.Next = &Run{Job: job.ID, Step: i, Mode: job.Params.StopMode}
}

func markRunning(job *hcp.Job) {
	job.State, job.NextAttemptAt = hcp.JobRunning, time.Time{}
	if job.Cancel != nil {
		job.State = hcp.JobCancelling
	}
}

// enterStep counts an attempt of the job's current step.
func (t *Turn) enterStep(job *hcp.Job, at time.Time) {
	step := job.Current()
	step.State = hcp.StepRunning
	step.Attempts++
	if step.StartedAt.IsZero() {
		step.StartedAt, step.Deadline = at, earlier(at.Add(t.Policy.StepTimeout), job.Deadline)
	}
	t.Touch(job)
}

// Finish ends the running job, and starts the next one that can still run.
func (t *Turn) Finish(state hcp.JobState) {
	job := t.Head()
	job.State, job.FinishedAt, job.NextAttemptAt = state, t.Now, time.Time{}
	t.ended(*job)
	t.passOnExtension()
	t.Jobs, t.Next = t.Jobs[1:], nil
	for len(t.Jobs) > 0 {
		if LacksCopy(t.Head()) {
			t.endQueued(0, hcp.JobFailed)
			continue
		}
		reason := t.rules.Skip(t.Head())
		if reason == "" {
			t.StartHead()
			return
		}
		t.cancelQueued(0, reason)
	}
}

// passOnExtension extends the deadlines of the queued jobs by as much as that of the running job was extended. A copy that
// advances has no limit, and would otherwise leave them no time to run.
func (t *Turn) passOnExtension() {
	head := t.Head()
	extension := head.Deadline.Sub(head.CreatedAt) - t.Policy.JobTimeout
	for i := 1; i < len(t.Jobs) && extension > 0; i++ {
		queued := &t.Jobs[i]
		full := t.Now.Add(t.Policy.JobTimeout)
		queued.Deadline = Later(queued.Deadline, earlier(queued.Deadline.Add(extension), full))
		t.Touch(queued)
	}
}

// cancelQueued ends a job that has not started.
func (t *Turn) cancelQueued(i int, reason string) {
	job := &t.Jobs[i]
	job.Cancel = &hcp.CancelRequest{Actor: t.Call.Actor, Reason: reason, At: t.Now}
	job.Error = hcp.Errorf(hcp.CodeCancelled, reason, "the job was cancelled before it started").Fault()
	t.endQueued(i, hcp.JobCancelled)
}

// endQueued ends a job that has not started, and already has its error.
func (t *Turn) endQueued(i int, state hcp.JobState) {
	job := &t.Jobs[i]
	job.State, job.FinishedAt = state, t.Now
	for s := range job.Steps {
		job.Steps[s].State = hcp.StepSkipped
	}
	t.ended(*job)
	t.Jobs = append(t.Jobs[:i:i], t.Jobs[i+1:]...)
}

// ended records the end of a job.
func (t *Turn) ended(job hcp.Job) {
	t.rules.Ending(&job)
	if job.State != hcp.JobSucceeded {
		t.noteFailedCopy(job)
	}
	job.Error = job.Error.Final()
	last := job.Clone()
	for i := range last.Steps {
		last.Steps[i].Error = last.Steps[i].Error.Final()
	}
	if !job.StartedAt.IsZero() { // Otherwise the job before it still explains the resource's state, and can be retried.
		if old := t.Last; old != nil && old.State == hcp.JobNeedsAttention {
			t.Attention = append(slices.Clone(t.Attention), *old)
		}
		t.Last = &last
		t.rules.Ran(&job)
	}
	t.Done = append(t.Done, last)
	delete(t.dirty, job.ID)
	event, audit := hcp.EventJobFailed, hcp.AuditJobFailed
	switch job.State {
	case hcp.JobSucceeded:
		event, audit = hcp.EventJobSucceeded, hcp.AuditJobSucceeded
	case hcp.JobCancelled:
		event = hcp.EventJobCancelled
	case hcp.JobNeedsAttention:
		event = hcp.EventJobAttention
	}
	if job.Abandoned != nil {
		event = hcp.EventJobAbandoned
	}
	t.rules.JobEvent(event, &job)
	t.AuditJob(audit, &job)
}

// Find returns a job that is unfinished or ended in this turn, or nil.
func (t *Turn) Find(id hcp.JobID) *hcp.Job {
	for _, jobs := range [][]hcp.Job{t.Done, t.Jobs} {
		if i := indexOf(jobs, id); i >= 0 {
			return &jobs[i]
		}
	}
	return nil
}

func indexOf(jobs []hcp.Job, id hcp.JobID) int {
	return slices.IndexFunc(jobs, func(j hcp.Job) bool { return j.ID == id })
}

// Summary returns a final job as its resource lists it.
func Summary(job *hcp.Job) *hcp.LastJob {
	return &hcp.LastJob{ID: job.ID, Kind: job.Kind, State: job.State, Error: job.Error, FinishedAt: job.FinishedAt}
}

// Activity returns what the running job does, or "".
func (q Queue) Activity() hcp.JobKind {
	switch head := q.Head(); {
	case head == nil:
		return ""
	case head.Phase == hcp.PhaseUndo:
		return hcp.ActivityUndo
	default:
		return head.Kind
	}
}
