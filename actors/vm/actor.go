package vm

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/correlate"
	"github.com/lotuscloud/hcp/persistence"
)

// Messages that come from outside.
type (
	// Ask is a command; Reply is called exactly once, from any goroutine.
	Ask struct {
		Command hcp.Command
		Reply   func(hcp.Answer)
	}
	// Wake makes an actor look at its jobs: a scan found this one due.
	Wake struct{ Job hcp.JobID }
	// Tend makes an actor do what is due by itself: its VM expires, or its time in the
	// recycle bin is over. Retention is that of its project's bin.
	Tend struct{ Retention time.Duration }
	// ClusterUp says that the VM's provider answers again: a job that waits for it
	// need not wait any longer.
	ClusterUp struct{ Cluster hcp.ClusterID }
	// Moved makes the actor leave when its VM's cluster has gone to another node. Work
	// that is out may end first, unless Now says that nobody waits for it: of all
	// clusters, or of the one named.
	Moved struct {
		Now     bool
		Cluster hcp.ClusterID
	}
)

// Messages that the actor sends itself.
type (
	loaded struct {
		state persistence.VMState
		err   error
	}
	committed struct {
		seq int64
		err error
	}
	ran struct {
		run     Run
		id      int64
		results []saga.StepResult
		stepped time.Duration // as in Actor, for the times in results
	}
	due    struct{ id int64 } // a pause of the running work is over
	alarm  struct{ at time.Time }
	again  struct{} // the row is to be read anew
	resume struct{} // the row was read
	// stale says that the row is not what it was at this epoch and seq.
	stale struct{ epoch, seq int64 }
)

// Deps are what every VM actor shares.
type Deps struct {
	Core    *Core
	Store   persistence.Store
	Workers provider.Workers
	Sealer  persistence.Sealer
	Clock   clock.Clock
	Log     *slog.Logger
	// Owns reports whether this node governs the cluster, as it knows now.
	Owns func(hcp.ClusterID) bool
	// MayAct is nil while this node may accept commands.
	MayAct func() error
	// Committed is told of each commit that ended jobs or made events; it must not block.
	Committed func(done []hcp.Job, events bool)
	// ReportImageLoss is called when a create finds its image missing. It may be nil.
	ReportImageLoss ImageLossFunc
	// LostImage is used if ReportImageLoss is nil. It cannot tell a late report from a second loss.
	LostImage func(ctx context.Context, image hcp.ImageID, cluster hcp.ClusterID, ref string) (artefact string, coming bool)
	// Installation returns the installation whose ID goes beside the markers; nil: they get none.
	Installation func() hcp.Installation
	// Called is told of each provider call that has ended; ctx names the work it was for.
	Called func(ctx context.Context, cluster hcp.ClusterID, op string, began, ended time.Time, err error)
	// Activated is told how long an activation took to read its row; nil: nobody asks.
	Activated func(typ string, took time.Duration)

	stepped sync.Map // by VM ID; see rememberSteps
}

// phase of the shell.
type phase int

const (
	cold       phase = iota // nothing read yet
	loading                 // the row is being read
	ready                   // free to decide
	committing              // a decision is on its way to disk
	left                    // retired: whoever asks is sent on
)

// Actor performs what Core decides for one VM.
type Actor struct {
	deps  *Deps
	self  *actors.Self
	log   *slog.Logger
	phase phase

	state   State
	epoch   int64
	seq     int64
	claimed bool // this activation has written
	// stepped is the sum of the clock steps that the times in state include.
	stepped time.Duration

	// waiting holds messages that came while a commit or the first read was out.
	waiting []any
	// pending is the decision on its way to disk, and the message it answers.
	pending    *Decision
	pendingMsg any
	out        *Run  // the work that is out, or waits for its pause
	runID      int64 // of the work that is out; results of older runs are dropped
	retries    int
	calls      provider.CallLog
	stopAlarm  func() bool
	imageCopy  seenCopy
}

var _ actors.Behaviour = (*Actor)(nil)

// New makes the behaviour of one activation.
func New(deps *Deps, self *actors.Self) *Actor {
	return &Actor{deps: deps, self: self, log: deps.Log}
}

// About names the VM and the job that has the turn, for what the log says of them.
func (a *Actor) About() context.Context {
	ids := correlate.IDs{VM: hcp.VMID(a.self.ID()), Cluster: a.state.VM.Cluster}
	if len(a.state.Jobs) > 0 {
		ids = correlate.OfJob(a.state.Jobs[0])
	}
	return correlate.With(context.Background(), ids)
}

// Receive handles one message. While a commit is on its way only its result is
// heard; everything else waits its turn, in order.
func (a *Actor) Receive(msg any) {
	switch m := msg.(type) {
	case loaded:
		a.onLoaded(m)
	case committed:
		a.onCommitted(m)
	case due:
		if a.phase != left && m.id == a.runID && a.state.Running != nil {
			a.submit(*a.state.Running)
		}
		return
	case again:
		a.load()
		return
	case stale:
		if a.phase != left && m.epoch == a.epoch && m.seq == a.seq {
			a.log.InfoContext(a.About(), "stopping the VM actor: its state is stale", "seq", a.seq)
			a.giveUp(moved())
		}
		return
	case Moved:
		a.onMoved(m)
		a.markBusy()
		return
	default:
		if a.phase == left {
			if ask, ok := msg.(Ask); ok {
				ask.Reply(moved())
			}
			return
		}
		if a.phase != ready && !a.opens(msg) {
			a.waiting = append(a.waiting, msg)
			return
		}
		a.handle(msg)
	}
	a.drain()
	a.markBusy()
}

// opens lets a create decide without reading first: its id is fresh, and the
// store refuses the insert of a row that exists.
func (a *Actor) opens(msg any) bool {
	if a.phase != cold {
		return false
	}
	if ask, ok := msg.(Ask); ok && begins(ask.Command.Verb) {
		a.phase = ready
		return true
	}
	a.load()
	return false
}

// drain handles what waited, until something is on its way to disk again.
func (a *Actor) drain() {
	for a.phase == ready && len(a.waiting) > 0 {
		msg := a.waiting[0]
		a.waiting[0] = nil // or an idle actor would keep its last command, and all that its reply knows
		a.waiting = a.waiting[1:]
		a.handle(msg)
	}
}

func (a *Actor) markBusy() {
	a.self.SetBusy(a.phase == loading || a.phase == committing || len(a.state.Jobs) > 0 || len(a.waiting) > 0)
}

// handle decides one message; the actor is ready.
func (a *Actor) handle(msg any) {
	if a.followClock(msg) {
		return
	}
	now := a.now()
	core := a.deps.Core
	switch m := msg.(type) {
	case resume:
		a.perform(Wake{}, core.Resume(a.state, now))
	case Ask:
		a.onAsk(m, now)
	case ran:
		if m.id == a.runID && a.state.Running != nil {
			a.perform(msg, core.Advance(a.state, m.run, clock.Shifted(m.results, a.stepped-m.stepped), now))
		}
	case alarm:
		a.perform(msg, core.Due(a.state, now))
	case Wake:
		switch {
		case !a.state.knows(m.Job):
			a.checkRow()
		case a.state.Running == nil:
			a.perform(msg, core.Due(a.state, now))
		}
	case Tend:
		a.perform(msg, core.Tend(a.state, m.Retention, now))
	case lateReport:
		if m.seq == a.seq { // Otherwise the VM has changed meanwhile, and the next check decides.
			a.perform(msg, core.applyLateReport(a.state, m, now))
		}
	case Notice:
		a.perform(msg, core.Observe(a.state, m, now))
	case ClusterUp:
		if m.Cluster == a.state.VM.Cluster && a.state.Running == nil {
			a.perform(msg, core.Hurry(a.state, now))
		}
	default:
		a.log.ErrorContext(a.About(), "actor received an unknown message", "message", msg)
	}
}

func (a *Actor) onAsk(m Ask, now time.Time) {
	if !m.Command.Deadline.IsZero() && now.After(m.Command.Deadline) {
		m.Reply(refuse(hcp.Errorf(hcp.CodeUnavailable, "deadline_passed", "the request timed out before it was processed")))
		return
	}
	if m.Command.Verb == hcp.VerbExplain {
		a.explain(m, now)
		return
	}
	if a.deps.MayAct() != nil || !a.deps.Owns(m.Command.Cluster) {
		m.Reply(moved()) // it waited in the queue meanwhile
		a.leaveIfAbsent()
		return
	}
	d, err := a.deps.Core.Accept(a.state, m.Command, now)
	if err != nil {
		a.refuseOrReplay(m, err)
		a.leaveIfAbsent()
		return
	}
	if m.Command.DryRun {
		a.judge(m, d)
		return
	}
	a.perform(m, d)
}

// leaveIfAbsent ends an activation that has no row: nothing is here to keep.
func (a *Actor) leaveIfAbsent() {
	if !a.state.exists() {
		a.leave()
	}
}

func refuse(err error) hcp.Answer { return hcp.Answer{Fault: hcp.AsError(err).Wire()} }

// moved tells the router to ask again: another activation owns the VM.
func moved() hcp.Answer {
	return refuse(hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "the VM has moved to another node"))
}

// Crashed answers whoever waits for a broken activation.
func (a *Actor) Crashed(msg any, why error) {
	if ask, ok := msg.(Ask); ok {
		ask.Reply(refuse(hcp.Errorf(hcp.CodeInternal, "actor_failed", "an unexpected internal error occurred").WithCause(why)))
	}
	a.answerAll(moved())
}

// Stopped sends on whoever waits for an activation that ends with its node. What
// is on its way to disk may yet arrive there: the caller's key tells the next owner.
func (a *Actor) Stopped() { a.answerAll(moved()) }

// load reads the row outside of the mailbox.
func (a *Actor) load() {
	a.phase = loading
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
		defer cancel()
		began := a.deps.Clock.Mono()
		st, err := a.deps.Store.LoadVM(ctx, hcp.VMID(a.self.ID()))
		if a.deps.Activated != nil {
			a.deps.Activated("vm", a.deps.Clock.Mono()-began)
		}
		a.self.Tell(loaded{st, err})
	}()
}

const loadTimeout = 10 * time.Second

func (a *Actor) onLoaded(m loaded) {
	a.phase = ready
	switch {
	case hcp.IsCode(m.err, hcp.CodeNotFound):
		a.state = State{}
	case m.err != nil:
		a.log.WarnContext(a.About(), "failed to load the VM", "err", m.err)
		a.giveUp(refuse(m.err))
		return
	case !a.deps.Core.knows(m.state.Jobs):
		// Its turn comes again with each scan, here or where the VM goes meanwhile.
		a.log.WarnContext(a.About(), "a job of this VM was created by another HCP version and has unknown steps; waiting for a node of that version")
		a.giveUp(refuse(hcp.Errorf(hcp.CodeUnavailable, "other_release", "a node running a different HCP version is working on the VM").
			WithHint("retry the request; if the error persists, an HCP upgrade is incomplete").WithRetryAfter(5 * time.Second)))
		return
	default:
		a.state = State{VM: m.state.VM, Jobs: m.state.Jobs, Last: m.state.Last, Attention: m.state.Attention}
		a.epoch, a.seq = m.state.Epoch, m.state.Seq
		a.recallSteps()
		a.handle(resume{})
	}
}

// giveUp answers everybody who waits and ends this activation.
func (a *Actor) giveUp(answer hcp.Answer) {
	a.answerAll(answer)
	a.leave()
}

func (a *Actor) answerAll(answer hcp.Answer) {
	waiting := a.waiting
	a.waiting = nil
	if ask, ok := a.pendingMsg.(Ask); ok {
		ask.Reply(answer)
	}
	a.pendingMsg = nil
	for _, w := range waiting {
		if ask, ok := w.(Ask); ok {
			ask.Reply(answer)
		}
	}
}

// onMoved ends an activation whose cluster another node governs: that node's own
// activation fences this one at its first commit anyway.
func (a *Actor) onMoved(m Moved) {
	switch {
	case a.phase == left || a.phase == loading || a.phase == cold:
		return // it decides nothing before it has read the row
	case m.Cluster != "" && m.Cluster != a.state.VM.Cluster:
		return
	case a.deps.Owns(a.state.VM.Cluster) && !m.Now:
		return
	case a.state.Running != nil && !m.Now:
		return
	}
	a.giveUp(moved())
}

// leave ends this activation; messages still in its queue are sent on.
func (a *Actor) leave() {
	a.state, a.phase = State{}, left
	a.runID++
	if a.stopAlarm != nil {
		a.stopAlarm()
	}
	a.self.Retire()
}
