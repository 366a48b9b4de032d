package vm

import (
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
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

func (s State) queue() engine.Queue {
	return engine.Queue{Jobs: s.Jobs, Last: s.Last, Attention: s.Attention, Running: (*engine.Run)(s.Running)}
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
type Run engine.Run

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
type Policy engine.Policy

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

// turn adds the VM to a turn of the job engine, and implements engine.Rules for it.
type turn struct {
	engine.Turn
	core *Core
	vm   hcp.VM
	old  hcp.VM

	retried  *hcp.EarlierJob // the ended job that the call tries again
	isBooked bool            // quota and room were taken or given back
	isAsked  bool            // somebody wants what the turn does: the quota may refuse it
	hasRun   bool            // the VM counted as running before
	isLeft   bool            // a machine may go on that is nobody's VM any more
	foundOn  string          // the host on which a migration has just seen the VM

	isDiskMigrated bool // a rollback has just found the disks in the pool of its migration
	isSeenUnderHA  bool // a step has just seen the VM under the hypervisor's high availability

	oldHead       *hcp.Job // the job that was running when the turn began
	isUnreachable bool     // the VM's power state is only the last known one
}

func (c *Core) begin(st State, now time.Time) *turn {
	t := &turn{core: c, vm: st.VM.Clone(), old: st.VM, oldHead: st.queue().Head(), hasRun: st.VM.Holding && st.runs()}
	t.Turn = engine.Begin(engine.Config{Policy: engine.Policy(c.Policy), NewID: c.NewID, Jitter: c.Jitter}, t, st.queue(), now)
	return t
}

// decide runs a change of the jobs in a turn.
func (c *Core) decide(st State, now time.Time, change func(*engine.Turn) (isDurable bool)) Decision {
	t := c.begin(st, now)
	return t.outcome(change(&t.Turn))
}

func (t *turn) outcome(isDurable bool) Decision {
	if isDurable {
		return t.decision()
	}
	return Decision{State: t.state(), Run: (*Run)(t.Next), WakeAt: t.WakeAt}
}

// state is the VM and its jobs as the turn has left them so far.
func (t *turn) state() State {
	return State{VM: t.vm, Jobs: t.Jobs, Last: t.Last, Attention: t.Attention, Running: (*Run)(t.Running)}
}

func (t *turn) Definition(kind hcp.JobKind) engine.Definition { return t.core.Kinds[kind] }

// settle brings the derived fields of the VM up to date.
func (t *turn) settle() {
	vm := &t.vm
	vm.UpdatedAt = t.Now
	vm.Activity, vm.Waiting = t.Activity(), nil
	t.moveJobs()
	t.reserve()
	t.reserveVolumes()
	t.returnVolumes()
	t.shaped()
	t.settleRestart()
	t.settleLateCondition()
	head := t.Head()
	if head == nil {
		return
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
	t.volumeEvents()
	t.meteredEvent()
	t.maskStates()
	commit := t.Close()
	commit.VM = new(t.vm.Clone())
	return Decision{State: t.state(), Commit: commit, Answer: t.Answer, Run: (*Run)(t.Next), WakeAt: t.WakeAt, Done: t.Done}
}
