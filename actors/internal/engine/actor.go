package engine

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
)

// Messages that the actor sends itself.
type (
	loaded[S any] struct {
		state      S
		epoch, seq int64
		err        error
	}
	committed struct {
		seq int64
		err error
	}
	ran[R any] struct {
		run     Run
		id      int64
		results []R
		stepped time.Duration // as in Actor, for the times in results
	}
	due    struct{ id int64 } // The pause before a run is over.
	hasten struct{}           // See Actor.Hasten.
	alarm  struct{}           // The pause before an attempt is over.
	reload struct{}
	resume struct{}
	stale  struct{ epoch, seq int64 } // The row has changed since this version.
)

type phase int

const (
	cold       phase = iota // Nothing has been read yet.
	loading                 // The row is being read.
	ready                   // The actor can decide.
	committing              // A decision is being committed.
	left                    // The activation has ended, and commands are sent on.
)

// Actor is the only writer of one row. It never blocks its mailbox: reads, commits and steps report back as messages.
type Actor[S, R any] struct {
	// State is what the last commit left. The adapter may use it while it handles a message.
	State S

	deps    Deps
	self    *actors.Self
	adapter Adapter[S, R]
	phase   phase

	epoch, seq int64
	claimed    bool          // This activation has written.
	stepped    time.Duration // the sum of the clock steps that the times in State include

	waiting    []any        // messages that arrived during a read or a commit
	pending    *Decision[S] // the decision that is being committed
	pendingMsg any          // and the message that caused it
	out        *Run         // the work that is under way or waits for its pause
	runID      int64        // of that work; the results of older runs are dropped
	isPaused   bool         // out waits for its pause.
	isHastened bool         // The next pause is skipped.
	reloads    int
	stopAlarm  func() bool
}

// NewActor returns one activation.
func NewActor[S, R any](deps Deps, self *actors.Self, adapter Adapter[S, R]) *Actor[S, R] {
	return &Actor[S, R]{deps: deps, self: self, adapter: adapter}
}

// Seq is the version of the row that State has.
func (a *Actor[S, R]) Seq() int64 { return a.seq }

func (a *Actor[S, R]) overview() Overview { return a.adapter.Overview(a.State) }

// About names the resource and its running job for the log.
func (a *Actor[S, R]) About() context.Context {
	o := a.overview()
	ids := correlate.IDs{VM: hcp.VMID(a.self.ID()), Cluster: o.Cluster}
	if job := o.Head(); job != nil {
		ids = correlate.OfJob(*job)
	}
	return correlate.With(context.Background(), ids)
}

// Receive handles one message. During a read or a commit, other messages wait in order.
func (a *Actor[S, R]) Receive(msg any) {
	switch m := msg.(type) {
	case loaded[S]:
		a.onLoaded(m)
	case committed:
		a.onCommitted(m)
	case due:
		if m.id == a.runID {
			a.endPause()
		}
		return
	case hasten:
		a.isHastened = !a.isPaused
		a.endPause()
		return
	case reload:
		a.load()
		return
	case stale:
		// The newer row may be that of the commit under way. If it is another's, that commit is fenced.
		if a.phase == ready && m.epoch == a.epoch && m.seq == a.seq {
			a.deps.Log.InfoContext(a.About(), "stopping the "+a.deps.Noun+" actor: its state is stale", "seq", a.seq)
			a.giveUp(a.Moved())
		}
		return
	case Moved:
		a.onMoved(m)
		a.markBusy()
		return
	default:
		if a.phase == left {
			reply(msg, a.Moved())
			return
		}
		if a.phase != ready && !a.opens(msg) {
			a.waiting = append(a.waiting, msg)
			return
		}
		a.Handle(msg)
	}
	for a.phase == ready && len(a.waiting) > 0 {
		msg := a.waiting[0]
		a.waiting[0] = nil // Otherwise an idle actor would keep its last command and all that its reply refers to.
		a.waiting = a.waiting[1:]
		a.Handle(msg)
	}
	a.markBusy()
}

// opens lets a create proceed without a read: its ID is new, and the store refuses to insert a row that exists.
func (a *Actor[S, R]) opens(msg any) bool {
	if a.phase != cold {
		return false
	}
	if ask, ok := msg.(Ask); ok && a.adapter.Creates(ask.Command.Verb) {
		a.phase = ready
		return true
	}
	a.load()
	return false
}

func (a *Actor[S, R]) markBusy() {
	a.self.SetBusy(a.phase == loading || a.phase == committing || len(a.overview().Jobs) > 0 || len(a.waiting) > 0)
}

// Handle decides one message. The actor must be ready, as it is in the adapter's methods.
func (a *Actor[S, R]) Handle(msg any) {
	if a.followClock(msg) {
		return
	}
	now, o := a.Now(), a.overview()
	switch m := msg.(type) {
	case resume:
		a.Perform(Wake{}, a.adapter.Decide(a.State, now, (*Turn).Resume))
	case Ask:
		a.onAsk(m, now)
	case ran[R]:
		if m.id == a.runID && o.Running != nil {
			a.Perform(msg, a.adapter.Advance(a.State, m.run, clock.Shifted(m.results, a.stepped-m.stepped), now))
		}
	case alarm:
		a.Perform(msg, a.adapter.Decide(a.State, now, (*Turn).Due))
	case Wake:
		if m.Job != "" && indexOf(o.Jobs, m.Job) < 0 {
			a.checkRow()
		} else if o.Running == nil {
			a.Perform(msg, a.adapter.Decide(a.State, now, (*Turn).Due))
		}
	default:
		if !a.adapter.Handle(msg, now) {
			a.deps.Log.ErrorContext(a.About(), "actor received an unknown message", "message", msg)
		}
	}
}

func (a *Actor[S, R]) onAsk(m Ask, now time.Time) {
	switch {
	case !m.Command.Deadline.IsZero() && now.After(m.Command.Deadline):
		m.Reply(Refuse(hcp.Errorf(hcp.CodeUnavailable, "deadline_passed", "the request timed out before it was processed")))
		return
	case m.Command.Verb == hcp.VerbExplain && !a.overview().Exists:
		m.Reply(Refuse(hcp.NotFound(a.deps.Noun)))
		return
	case m.Command.Verb == hcp.VerbExplain:
		a.adapter.Explain(m, now)
		return
	case a.deps.MayAct() != nil || !a.deps.Owns(m.Command.Cluster): // That may have changed while the command waited.
		m.Reply(a.Moved())
	default:
		d, err := a.adapter.Accept(a.State, m.Command, now)
		switch {
		case err != nil:
			a.refuseOrReplay(m, err)
		case m.Command.DryRun:
			a.dryRun(m, d)
		default:
			a.Perform(m, d)
			return
		}
	}
	a.leaveIfAbsent()
}

// Crashed responds to the commands that wait for an activation that panicked.
func (a *Actor[S, R]) Crashed(msg any, why error) {
	reply(msg, Refuse(hcp.Errorf(hcp.CodeInternal, "actor_failed", "an unexpected internal error occurred").WithCause(why)))
	a.answerAll(a.Moved())
}

// Stopped sends the waiting commands on. A commit that is under way may still succeed; the next owner finds it by its key.
func (a *Actor[S, R]) Stopped() { a.answerAll(a.Moved()) }

const readTimeout = 10 * time.Second

// read runs f outside of the mailbox.
func read(f func(context.Context)) {
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
		defer cancel()
		f(ctx)
	}()
}

func (a *Actor[S, R]) load() {
	a.phase = loading
	read(func(ctx context.Context) {
		began := a.deps.Clock.Mono()
		state, epoch, seq, err := a.adapter.Load(ctx)
		if a.deps.Activated != nil {
			a.deps.Activated(string(a.deps.Kind), a.deps.Clock.Mono()-began)
		}
		a.self.Tell(loaded[S]{state, epoch, seq, err})
	})
}

func (a *Actor[S, R]) onLoaded(m loaded[S]) {
	a.phase = ready
	noun, isUnknown := a.deps.Noun, func(j hcp.Job) bool { return !a.adapter.Definition(j.Kind).Knows(j) }
	switch {
	case hcp.IsCode(m.err, hcp.CodeNotFound):
		a.forget()
	case m.err != nil:
		a.deps.Log.WarnContext(a.About(), "failed to load the "+noun, "err", m.err)
		a.giveUp(Refuse(m.err))
	case slices.ContainsFunc(a.adapter.Overview(m.state).Jobs, isUnknown): // Each scan tries again, on whichever node owns it then.
		a.deps.Log.WarnContext(a.About(), "a job of this "+noun+" was created by another HCP version and has unknown steps; waiting for a node of that version")
		a.giveUp(Refuse(hcp.Errorf(hcp.CodeUnavailable, "other_release", "a node running a different HCP version is working on the %s", noun).
			WithHint("retry the request; if the error persists, an HCP upgrade is incomplete").WithRetryAfter(5 * time.Second)))
	case !a.deps.Owns(a.adapter.Overview(m.state).Cluster): // Resuming its job would fence the owner.
		a.State = m.state
		a.giveUp(a.Moved())
	default:
		a.State, a.epoch, a.seq = m.state, m.epoch, m.seq
		a.recallSteps()
		a.Handle(resume{})
	}
}

func (a *Actor[S, R]) forget() {
	var none S
	a.State = none
}

// onMoved ends an activation whose cluster has another owner. That owner's first commit would fence it anyway.
func (a *Actor[S, R]) onMoved(m Moved) {
	o := a.overview()
	if !o.Exists && a.pending != nil { // Only the commit that is under way names the cluster of a new resource.
		o.Cluster = a.adapter.Overview(a.pending.State).Cluster
	}
	switch {
	case a.phase == left || a.phase == loading || a.phase == cold: // It decides nothing before it has read the row.
	case m.Cluster != "" && m.Cluster != o.Cluster:
	case m.Now, !a.deps.Owns(o.Cluster) && o.Running == nil:
		a.giveUp(a.Moved())
	}
}

// giveUp responds to every waiting command and ends this activation.
func (a *Actor[S, R]) giveUp(answer hcp.Answer) {
	a.answerAll(answer)
	a.leave()
}

func (a *Actor[S, R]) answerAll(answer hcp.Answer) {
	waiting, pending := a.waiting, a.pendingMsg
	a.waiting, a.pendingMsg = nil, nil
	reply(pending, answer)
	for _, msg := range waiting {
		reply(msg, answer)
	}
}

// reply responds to msg if it is a command.
func reply(msg any, answer hcp.Answer) (isCommand bool) {
	ask, isCommand := msg.(Ask)
	if isCommand {
		ask.Reply(answer)
	}
	return isCommand
}

func (a *Actor[S, R]) leaveIfAbsent() {
	if !a.overview().Exists {
		a.leave()
	}
}

// leave ends this activation. The messages that are still in its mailbox are sent on.
func (a *Actor[S, R]) leave() {
	a.forget()
	a.phase = left
	a.runID++
	if a.stopAlarm != nil {
		a.stopAlarm()
	}
	a.self.Retire()
}

// Refuse returns the response to a command that was not accepted.
func Refuse(err error) hcp.Answer { return hcp.Answer{Fault: hcp.AsError(err).Wire()} }

// Moved returns the response that makes the router send the command again, to the cluster that this actor knows of.
func (a *Actor[S, R]) Moved() hcp.Answer {
	e := hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "the %s has moved to another node", a.deps.Noun)
	if o := a.overview(); o.Exists {
		e = e.WithDetail(hcp.DetailMovedTo, string(o.Cluster))
	}
	return Refuse(e)
}
