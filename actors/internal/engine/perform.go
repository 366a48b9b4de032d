package engine

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/persistence"
)

// Perform commits the decision about msg, if it has a commit, and then acts on it.
func (a *Actor[S, R]) Perform(msg any, d Decision[S]) {
	if d.Commit == nil {
		a.State = d.State
		a.act(d)
		return
	}
	a.pending, a.pendingMsg, a.phase = &d, msg, committing
	seq := a.seq
	a.deps.Store.Submit(a.signed(d), func(err error) { a.self.Tell(committed{seq, err}) })
}

// signed returns the decision's commit as the next one of this activation.
func (a *Actor[S, R]) signed(d Decision[S]) persistence.Commit {
	c := *d.Commit
	c.Actor = persistence.ActorRef{Kind: a.deps.Kind, ID: a.self.ID()}
	c.Epoch, c.Seq, c.Claim = a.epoch, a.seq, !a.claimed && a.seq > 0
	return c
}

func (a *Actor[S, R]) onCommitted(m committed) {
	if a.phase != committing || m.seq != a.seq {
		return
	}
	d, msg := *a.pending, a.pendingMsg
	a.pending, a.pendingMsg, a.phase = nil, nil, ready
	if m.err != nil {
		a.onRefused(m.err, d, msg)
		return
	}
	if a.seq == 0 {
		a.epoch = 1
	} else if !a.claimed {
		a.epoch++
	}
	before := a.overview()
	a.State, a.claimed, a.reloads = d.State, true, 0
	a.seq++
	a.rememberSteps()
	if d.Answer != nil {
		reply(msg, *d.Answer)
	}
	a.deps.Committed(d.Done, len(d.Commit.Events) > 0)
	// The row may be deleted, or placed on a cluster of another node, whose scan then resumes the job.
	if o := a.overview(); !o.Exists || !a.deps.Owns(o.Cluster) && d.Run != nil && (d.Run.Step == 0 || o.Cluster != before.Cluster) {
		a.giveUp(a.Moved())
		return
	}
	a.act(d)
}

// act begins what a decision asks for once it is durable.
func (a *Actor[S, R]) act(d Decision[S]) {
	if d.Run != nil && d.Run != a.out { // A decision that keeps the work that is under way names it again.
		a.start(d.Run)
	}
	if d.Then != nil {
		d.Then()
	}
	if !d.WakeAt.IsZero() {
		if a.stopAlarm != nil {
			a.stopAlarm()
		}
		a.stopAlarm = a.deps.Clock.AfterFunc(d.WakeAt.Sub(a.Now()), func() { a.self.Tell(alarm{}) })
	}
}

func (a *Actor[S, R]) start(run *Run) {
	a.runID++
	a.out = run
	a.isPaused, a.isHastened = run.After > 0 && !a.isHastened, false
	if id := a.runID; a.isPaused {
		a.deps.Clock.AfterFunc(run.After, func() { a.self.Tell(due{id}) })
	} else {
		a.submit(*run)
	}
}

// Hasten ends the pause before a step runs again, or skips the next one if the step is running. It lets a step wait for
// work in the background without polling it often. Any goroutine may call it.
func (a *Actor[S, R]) Hasten() { a.self.Tell(hasten{}) }

func (a *Actor[S, R]) endPause() {
	if run := a.overview().Running; a.isPaused && a.phase != left && run != nil {
		a.isPaused = false
		a.submit(*run)
	}
}

func (a *Actor[S, R]) submit(run Run) {
	job, id, stepped := a.overview().Head().Clone(), a.runID, a.stepped
	deadline := job.Steps[run.Step].Deadline
	if run.Undo {
		deadline = job.UndoDeadline
	}
	a.adapter.Submit(Work[R]{
		Run: run, Job: job, Intent: intentOf(&job, a.adapter.Definition(job.Kind)), Epoch: a.epoch,
		Now:      func() time.Time { return clock.NowAsOf(a.deps.Clock, stepped) },
		Deadline: clock.Shifted(deadline, clock.Stepped(a.deps.Clock)-stepped),
		Report:   func(run Run, results []R) { a.self.Tell(ran[R]{run, id, results, stepped}) },
	})
}

// onRefused handles a commit that was not applied, or whose outcome is unknown.
func (a *Actor[S, R]) onRefused(err error, d Decision[S], msg any) {
	ask, isAsked := msg.(Ask)
	refusal, isRefused := persistence.RefusalOf(err)
	switch {
	case isRefused && refusal.Kind == persistence.RefusedFenced:
		a.deps.Log.InfoContext(a.About(), "stopping the "+a.deps.Noun+" actor: it was fenced by a newer owner", "seq", a.seq)
		if isAsked && a.adapter.Creates(ask.Command.Verb) && a.seq == 0 {
			// An owner accepted the command's first delivery, and died before it could respond.
			a.replayOr(ask, func(context.Context) hcp.Answer {
				return Refuse(hcp.Errorf(hcp.CodeConflict, "exists", "the %s already exists", a.deps.Noun))
			})
		} else {
			reply(msg, a.Moved())
		}
		a.giveUp(a.Moved())
	case isRefused && isAsked && refusal.Kind == persistence.RefusedKey:
		ask.Reply(journal.Replay(refusal.Record, ask.Command.Key))
		a.leaveIfAbsent()
	case isRefused && isAsked:
		ask.Reply(Refuse(refusal.Err))
		a.leaveIfAbsent()
	case isRefused && a.adapter.Refused(refusal, d, msg):
	case isAsked: // The caller repeats the command with its key, and a new activation reads the row.
		a.deps.Log.ErrorContext(a.About(), "commit failed", "err", err)
		ask.Reply(unstored(err))
		a.giveUp(a.Moved())
	default: // No further call may be made before the outcome of the last one is stored.
		a.deps.Log.ErrorContext(a.About(), "failed to save the result of a provider call", "err", err)
		a.waiting = slices.DeleteFunc(a.waiting, func(msg any) bool { return reply(msg, unstored(err)) })
		a.reloadLater()
	}
}

func unstored(err error) hcp.Answer {
	return Refuse(hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the request could not be saved to the database").
		WithRetryAfter(time.Second).WithCause(err))
}

// reloadLater forgets the state, and reads the row again after a pause.
func (a *Actor[S, R]) reloadLater() {
	a.forget()
	a.phase, a.claimed, a.out, a.isPaused = loading, false, nil, false
	a.runID++
	a.reloads++
	a.deps.Clock.AfterFunc(min(100*time.Millisecond<<min(a.reloads, 6), 5*time.Second), func() { a.self.Tell(reload{}) })
}

// dryRun has the store validate the commit as it would the real one. The state stays, and nothing begins.
func (a *Actor[S, R]) dryRun(m Ask, d Decision[S]) {
	c := a.signed(d)
	c.DryRun = true
	moved := a.Moved() // The callback must not read the state.
	a.deps.Store.Submit(c, func(err error) {
		switch refusal, isRefused := persistence.RefusalOf(err); {
		case err == nil:
			m.Reply(*d.Answer)
		case isRefused && refusal.Kind == persistence.RefusedFenced:
			a.self.Tell(stale{c.Epoch, c.Seq})
			m.Reply(moved)
		case isRefused:
			m.Reply(Refuse(refusal.Err))
		default:
			m.Reply(unstored(err))
		}
	})
}

// refuseOrReplay checks a refusal against the row. During a handover the state may be out of date, and a refusal,
// unlike a commit, meets no fence.
func (a *Actor[S, R]) refuseOrReplay(m Ask, why error) {
	exists, version, moved := a.overview().Exists, stale{a.epoch, a.seq}, a.Moved()
	a.replayOr(m, func(ctx context.Context) hcp.Answer {
		_, epoch, seq, err := a.adapter.Load(ctx)
		switch isAbsent := hcp.IsCode(err, hcp.CodeNotFound); {
		case err != nil && !isAbsent:
			return Refuse(err)
		case isAbsent == exists, !isAbsent && version != stale{epoch, seq}:
			a.self.Tell(version)
			return moved
		}
		return Refuse(why)
	})
}

// replayOr responds as to an earlier delivery of the command, if one was accepted since the caller looked for its key.
func (a *Actor[S, R]) replayOr(m Ask, otherwise func(context.Context) hcp.Answer) {
	read(func(ctx context.Context) {
		if key := m.Command.Key; key != nil {
			if record, err := a.deps.Store.FindKey(ctx, *key); err == nil {
				m.Reply(journal.Replay(&record, key))
				return
			} else if !hcp.IsCode(err, hcp.CodeNotFound) {
				m.Reply(Refuse(err))
				return
			}
		}
		m.Reply(otherwise(ctx))
	})
}

// checkRow ends the activation if another has overtaken it. A due job that it does not know has usually just ended.
func (a *Actor[S, R]) checkRow() {
	version := stale{a.epoch, a.seq}
	read(func(ctx context.Context) {
		if _, epoch, seq, err := a.adapter.Load(ctx); err == nil && version != (stale{epoch, seq}) {
			a.self.Tell(version)
		}
	})
}
