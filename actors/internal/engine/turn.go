// Package engine runs the jobs of one resource, whatever its kind: their queue, retries, rollback, cancellation and
// recovery. A Turn makes the decisions and is pure. An Actor commits each decision and then acts on it.
//
// A kind of actor supplies Rules to the first and an Adapter to the second. Start reading at Turn.
package engine

import (
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/persistence"
)

// Policy bounds jobs. Every field is above zero.
type Policy struct {
	StepTimeout time.Duration
	JobTimeout  time.Duration
	UndoTimeout time.Duration
	UndoTries   int
	Queue       int // jobs behind the running one
	RetryFirst  time.Duration
	RetryMax    time.Duration
	KeyTTL      time.Duration
}

// Queue is the jobs of one resource.
type Queue struct {
	Jobs      []hcp.Job // not final, in order; the first is running
	Last      *hcp.Job  // the newest final job that had started
	Attention []hcp.Job // earlier final jobs that still need attention, oldest first
	Running   *Run      // the work that is under way or waits for its timer; it is not stored
}

// Head returns the running job, or nil.
func (q Queue) Head() *hcp.Job {
	if len(q.Jobs) == 0 {
		return nil
	}
	return &q.Jobs[0]
}

// Run is one piece of work: a step of the running job, and the steps that share its intent.
type Run struct {
	Job   hcp.JobID
	Step  int
	Undo  bool
	Round int           // runs of this step since the last durable change
	Moved int64         // of the previous round
	Mode  hcp.StopMode  // of the job when the run began
	After time.Duration // pause before it begins
	// Frozen is how long a freeze held it. Whoever reports its results sets it.
	Frozen time.Duration
}

// Definition describes the steps of a kind of job.
type Definition interface {
	Initial() []hcp.Step
	// Knows reports whether a stored job has these steps. Another release may have created it.
	Knows(hcp.Job) bool
	// IntentOf returns the step whose committed start covers step i.
	IntentOf(i int) int
	HasUndo(i int) bool
	// IsIrreversible reports whether a job that has reached step i is no longer rolled back.
	IsIrreversible(i int) bool
}

// Rules are what a kind of resource adds to the life of a job.
type Rules interface {
	Definition(hcp.JobKind) Definition
	// JobEvent appends an event about a job.
	JobEvent(hcp.EventType, *hcp.Job)
	// Skip returns why a queued job can no longer start, or "".
	Skip(*hcp.Job) (reason string)
	// StepBegun follows the start of each attempt of the job's current step.
	StepBegun(*hcp.Job)
	// Interrupted precedes the next attempt of a step whose outcome was lost with its process.
	Interrupted(*hcp.Job)
	// Failed precedes the handling of a failed attempt, and may replace it.
	Failed(*hcp.Job, *hcp.Error) (isHandled bool)
	// Undone and UndoFailed follow the end of a rollback. They must finish the job or start it again.
	Undone(*hcp.Job)
	UndoFailed(*hcp.Job)
	// Ending applies a job's final state to the resource, also if the job never started.
	Ending(*hcp.Job)
	// Ran follows once a job that had started has become Queue.Last.
	Ran(*hcp.Job)
	// ClockStepped moves the resource's own deadlines.
	ClockStepped(by time.Duration)
}

// Turn collects what one message changes. It works on a copy of the queue.
type Turn struct {
	journal.Writer
	Queue
	Policy Policy

	Next   *Run        // to begin after the commit
	WakeAt time.Time   // when the waiting job is due
	Done   []hcp.Job   // the jobs that became final
	Answer *hcp.Answer // for the command, once the commit is durable

	rules  Rules
	jitter func(time.Duration) time.Duration
	dirty  map[hcp.JobID]bool
}

// Config is what a turn takes from outside.
type Config struct {
	Policy Policy
	NewID  func(hcp.IDKind) string
	// Jitter shortens a pause by a random part, so that jobs that failed together do not retry together.
	Jitter func(time.Duration) time.Duration
}

// Begin starts a turn.
func Begin(c Config, rules Rules, q Queue, now time.Time) Turn {
	jobs := q.Jobs
	q.Jobs = nil
	for _, j := range jobs {
		q.Jobs = append(q.Jobs, j.Clone())
	}
	return Turn{Writer: journal.Writer{Call: hcp.Call{Actor: journal.System}, Now: now, NewID: c.NewID, KeyTTL: c.Policy.KeyTTL},
		Queue: q, Policy: c.Policy, rules: rules, jitter: c.Jitter, dirty: map[hcp.JobID]bool{}}
}

// Touch marks a job as changed.
func (t *Turn) Touch(job *hcp.Job) { t.dirty[job.ID] = true }

// Trail adds a line to the job's trail.
func (t *Turn) Trail(job *hcp.Job, format string, args ...any) {
	job.AddTrail(t.Now, fmt.Sprintf(format, args...))
	t.Touch(job)
}

// KeepRunning leaves the work that is under way alone.
func (t *Turn) KeepRunning() {
	if t.Next == nil {
		t.Next = t.Running
	}
}

// Close adds the changed jobs and the intent to the commit, and returns a copy of it.
func (t *Turn) Close() *persistence.Commit {
	c := t.Commit
	c.Turn, c.Wake = &persistence.Turn{}, map[hcp.JobID]time.Time{}
	if head := t.Head(); head != nil {
		*c.Turn = intentOf(head, t.rules.Definition(head.Kind))
	}
	c.Jobs = append(c.Jobs, t.Done...)
	for i, j := range t.Jobs {
		if !t.dirty[j.ID] {
			continue
		}
		c.Jobs = append(c.Jobs, j.Clone())
		c.Wake[j.ID] = t.Now.Truncate(time.Second) // Quick steps then keep the time, and PostgreSQL adds no index entries.
		if j.State == hcp.JobWaiting && i == 0 {
			c.Wake[j.ID] = j.NextAttemptAt
		}
	}
	t.Running = t.Next
	return &c
}

// intentOf returns the intent under which the job's calls may be sent.
func intentOf(j *hcp.Job, def Definition) persistence.Turn {
	step := j.Current()
	if step == nil || j.State.Final() || j.State == hcp.JobQueued {
		return persistence.Turn{}
	}
	if j.Phase == hcp.PhaseUndo {
		return persistence.Turn{Job: j.ID, Step: hcp.UndoOf(step.Name), Attempt: step.UndoTries}
	}
	intent := &j.Steps[def.IntentOf(j.Step)]
	return persistence.Turn{Job: j.ID, Step: intent.Name, Attempt: intent.Attempts}
}

// pauseBefore returns the pause before attempt n+1, which grows with n.
func (t *Turn) pauseBefore(n int) time.Duration {
	return t.jitter(min(t.Policy.RetryFirst<<min(max(n-1, 0), 20), t.Policy.RetryMax))
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
