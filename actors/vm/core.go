package vm

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// State is what the actor knows of its VM. What is not in it after a commit is
// forgotten by the next activation.
type State struct {
	VM   hcp.VM
	Jobs []hcp.Job // not final, in order; the first has the turn
	Last *hcp.Job  // the newest final job
	// Attention are the final jobs before Last that still need a person, oldest first.
	Attention []hcp.Job
	// Running is the work that is out at the provider's workers, or waits for its
	// timer; not durable.
	Running *Run
}

// exists reports whether there is a row.
func (s State) exists() bool { return s.VM.ID != "" }

// knows reports whether memory holds the job; no job in particular is known.
func (s State) knows(id hcp.JobID) bool {
	return id == "" || slices.ContainsFunc(s.Jobs, func(j hcp.Job) bool { return j.ID == id })
}

// clone copies the state so that a decision can change the copy.
func (s State) clone() State {
	c := State{VM: s.VM.Clone(), Last: s.Last, Attention: s.Attention, Running: s.Running}
	for _, j := range s.Jobs {
		c.Jobs = append(c.Jobs, j.Clone())
	}
	return c
}

// Run is one piece of provider work: a step of the job that has the turn, and
// those joined to it.
type Run struct {
	Job   hcp.JobID
	Step  int
	Undo  bool
	Round int           // runs of this step since the last durable change
	Mode  hcp.StopMode  // of the job when the run began
	After time.Duration // pause before it begins
	// Frozen is how long it waited for its turn under a freeze. Set by who brings its results.
	Frozen time.Duration
}

// Decision is the outcome of one message.
type Decision struct {
	State  State
	Commit *persistence.Commit // without actor, epoch and seq; nil: nothing durable changed
	Answer *hcp.Answer         // for the command, once the commit is on disk
	Run    *Run                // to begin after the commit
	WakeAt time.Time           // when to look at the waiting job again
	Done   []hcp.Job           // jobs that became final: for waiters and metrics

	checksLateCalls bool // The check begins after the commit.
}

// Policy are the bounds of jobs. Every one is above zero.
type Policy struct {
	StepTimeout time.Duration
	JobTimeout  time.Duration
	UndoTimeout time.Duration
	UndoTries   int
	Queue       int // jobs behind the one that has the turn
	RetryFirst  time.Duration
	RetryMax    time.Duration
	KeyTTL      time.Duration
}

// DefaultPolicy is what holds without configuration.
func DefaultPolicy() Policy {
	return Policy{
		StepTimeout: 30 * time.Minute, JobTimeout: 2 * time.Hour, UndoTimeout: time.Hour, UndoTries: 10, Queue: 8,
		RetryFirst: 250 * time.Millisecond, RetryMax: 30 * time.Second, KeyTTL: 24 * time.Hour,
	}
}

// Core decides. It is pure but for NewID and Jitter, which come from outside.
type Core struct {
	Policy Policy
	Kinds  map[hcp.JobKind]saga.Definition
	NewID  func(hcp.IDKind) string
	// Jitter shortens a pause by a random part, so that many that fail together do not
	// come back together.
	Jitter func(time.Duration) time.Duration
	// Settle is how long an unknown create on this cluster may take to show.
	Settle func(hcp.ClusterID) time.Duration
}

// knows reports whether this release has the steps of all these jobs.
func (c *Core) knows(jobs []hcp.Job) bool {
	return !slices.ContainsFunc(jobs, func(j hcp.Job) bool { return !c.Kinds[j.Kind].Knows(j) })
}

// turn gathers what one decision makes durable.
type turn struct {
	*Core
	now    time.Time
	st     State
	old    hcp.VM
	commit persistence.Commit
	call   hcp.Call // who caused it
	wake   map[hcp.JobID]time.Time
	dirty  map[hcp.JobID]bool
	done   []hcp.Job
	run    *Run
	wakeAt time.Time
	answer *hcp.Answer

	retried  *hcp.EarlierJob // the ended job that the call tries again
	isBooked bool            // quota and room were taken or given back
	isAsked  bool            // somebody wants what the turn does: the quota may refuse it
	hasRun   bool            // the VM counted as running before
	isLeft   bool            // a machine may go on that is nobody's VM any more

	oldHead       *hcp.Job // the job that was running when the turn began
	isUnreachable bool     // the VM's power state is only the last known one
}

// hcpItself is the actor of what nobody asked for.
const hcpItself = "hcp"

func (c *Core) begin(st State, now time.Time) *turn {
	return &turn{Core: c, now: now, st: st.clone(), old: st.VM, oldHead: firstJob(st), call: hcp.Call{Actor: hcpItself},
		wake: map[hcp.JobID]time.Time{}, dirty: map[hcp.JobID]bool{}, hasRun: st.VM.Holding && st.runs()}
}

// settle brings the derived fields of the VM up to date.
func (t *turn) settle() {
	vm := &t.st.VM
	vm.UpdatedAt = t.now
	vm.Activity, vm.Waiting = "", nil
	t.moveJobs()
	t.reserve()
	t.reserveVolumes()
	t.shaped()
	t.settleRestart()
	t.settleLateCondition()
	head := t.head()
	if head == nil {
		return
	}
	vm.Activity = head.Kind
	if head.Phase == hcp.PhaseUndo {
		vm.Activity = hcp.ActivityUndo
	}
	if step := head.Current(); !head.NextAttemptAt.IsZero() && step.Error != nil {
		vm.Waiting = &hcp.Waiting{Step: step.Name, Code: step.Error.Code, Reason: step.Error.Reason, NextAttemptAt: head.NextAttemptAt}
	}
}

// decision closes the turn.
func (t *turn) decision() Decision {
	t.settle()
	t.book()
	t.stateEvents()
	t.driftEvents()
	t.maskStates()
	turn := persistence.Turn{}
	if head := t.head(); head != nil {
		turn = t.turnOf(head)
	}
	t.commit.Turn = &turn
	t.commit.Jobs = append(t.commit.Jobs, t.done...)
	for i := range t.st.Jobs {
		j := &t.st.Jobs[i]
		if !t.dirty[j.ID] {
			continue
		}
		t.commit.Jobs = append(t.commit.Jobs, j.Clone())
		at := t.now
		if j.State == hcp.JobWaiting && i == 0 {
			at = j.NextAttemptAt
		}
		t.wake[j.ID] = at
	}
	t.commit.Wake = t.wake
	t.st.Running = t.run
	commit := t.commit
	committed := t.st.VM.Clone()
	commit.VM = &committed
	return Decision{State: t.st, Commit: &commit, Answer: t.answer, Run: t.run, WakeAt: t.wakeAt, Done: t.done}
}

// head is the job that has the turn.
func (t *turn) head() *hcp.Job {
	if len(t.st.Jobs) == 0 {
		return nil
	}
	return &t.st.Jobs[0]
}

// turnOf is the intent under which provider calls for the job may go out.
func (t *turn) turnOf(j *hcp.Job) persistence.Turn {
	step := j.Current()
	if step == nil || j.State.Final() || j.State == hcp.JobQueued {
		return persistence.Turn{}
	}
	if j.Phase == hcp.PhaseUndo {
		return persistence.Turn{Job: j.ID, Step: hcp.UndoOf(step.Name), Attempt: step.UndoTries}
	}
	intent := &j.Steps[t.Kinds[j.Kind].IntentOf(j.Step)]
	return persistence.Turn{Job: j.ID, Step: intent.Name, Attempt: intent.Attempts}
}

// pauseBefore is the pause before try n+1, growing and jittered.
func (t *turn) pauseBefore(n int) time.Duration {
	d := t.Policy.RetryFirst << min(max(n-1, 0), 20)
	return t.Jitter(min(d, t.Policy.RetryMax))
}
