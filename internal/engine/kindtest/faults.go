package kindtest

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// A strike is an accident that must not change how an operation ends.
type strike string

const (
	diesBeforeCommit strike = "the process dies before commit"
	diesAfterCommit  strike = "the process dies after commit"
	diesAfterCall    strike = "the process dies after step call"
	losesResponse    strike = "the response is lost to step call"
)

// A twist happens to one step after its effect, on every attempt, and makes the operation roll back.
type twist string

const (
	fails       twist = "fails"
	isCancelled twist = "waits until the job is cancelled"
)

// faults are what goes wrong in one run.
type faults struct {
	operation string
	body      map[string]any
	twist     twist
	step      string // that the twist happens to
	strike    strike
	nth       int64 // the commit or call that is struck

	count    atomic.Int64
	twisted  atomic.Bool // The step of the twist has been reached.
	released atomic.Bool // The step of the twist no longer waits.
	steps    sync.Map    // The names of the steps whose Do was called.
}

func (f *faults) String() string {
	text := f.operation
	if f.operation == resource.Update {
		text += fmt.Sprint(" ", f.body)
	}
	if f.twist != "" {
		text += fmt.Sprintf(", step %s %s", f.step, f.twist)
	}
	if f.strike != "" {
		text += fmt.Sprintf(", %s %d", f.strike, f.nth)
	}
	return text
}

// outcome is how the operation's job must end. Only a failed delete needs attention, because no undo is made to fail.
func (f *faults) outcome() hcp.JobState {
	switch {
	case f.twist == "":
		return hcp.JobSucceeded
	case f.twist == isCancelled:
		return hcp.JobCancelled
	case f.operation == resource.Delete:
		return hcp.JobNeedsAttention
	}
	return hcp.JobFailed
}

// isStruck reports whether a crash is tried at a commit. Parts have their own proofs, so of theirs only the first counts.
func (w *World) isStruck(c persistence.Commit) bool {
	return c.Parent != nil || c.Resource != nil && w.isProved(*c.Resource)
}

func (w *World) isProved(r resource.Resource) bool {
	owner, _ := w.kinds.OfID(r.Parent)
	return !owner.HasParts()
}

// strikes counts a chance for a strike, and reports whether it is the run's.
func (f *faults) strikes(s strike) bool { return f.strike == s && f.count.Add(1) == f.nth }

// faultyStore is the store as one process sees it.
type faultyStore struct {
	*sqlite.Store
	world *World
	proc  *process
}

func (s faultyStore) Commit(_ context.Context, c persistence.Commit) error {
	result := make(chan error, 1)
	s.Submit(c, func(err error) { result <- err })
	return <-result
}

func (s faultyStore) Submit(c persistence.Commit, done func(error)) {
	f := s.world.faults.Load()
	if s.world.isStruck(c) && f.strikes(diesBeforeCommit) {
		s.proc.kill()
	}
	if s.proc.alive.Err() != nil {
		done(persistence.ErrClosed)
		return
	}
	s.Store.Submit(c, func(err error) {
		if s.world.isStruck(c) && f.strikes(diesAfterCommit) {
			s.proc.kill()
			err = persistence.ErrUnknownOutcome
		}
		done(err)
	})
}

type action = func(context.Context, resource.Resource, *kind.Job) (json.RawMessage, error)

// faultyKinds returns the kinds as one process sees them.
func (w *World) faultyKinds(p *process) (kinds kind.Registry) {
	for _, k := range w.kinds {
		kinds = append(kinds, k.WithSteps(func(job hcp.JobKind, s kind.JobStep) kind.JobStep {
			s.Do, s.Undo = w.faulty(p, string(job)+"/"+s.Name, s.Do), w.faulty(p, "", s.Undo)
			return s
		}))
	}
	return kinds
}

// faulty applies the run's faults to an action. An undo has no step name, and so no twist.
func (w *World) faulty(p *process, step string, act action) action {
	if act == nil {
		return nil
	}
	return func(ctx context.Context, r resource.Resource, job *kind.Job) (json.RawMessage, error) {
		p.calls.RLock()
		defer p.calls.RUnlock()
		if err := p.alive.Err(); err != nil {
			return r.Status, err
		}
		f := w.faults.Load()
		status, err := act(ctx, r, job)
		if step != "" {
			f.steps.Store(step, true)
		}
		isTwisted := err == nil && f.twist != "" && f.step == step && !f.released.Load()
		switch {
		case isTwisted && f.twist == isCancelled: // Its polls are not struck, because there is no bound to their number.
			f.twisted.Store(true)
			return status, kind.Pending{}
		case w.isProved(r) && f.strikes(diesAfterCall):
			p.kill()
			return r.Status, p.alive.Err()
		case w.isProved(r) && f.strikes(losesResponse):
			return r.Status, hcp.Errorf(hcp.CodeOutcomeUnknown, "lost", "the response was lost")
		case isTwisted:
			return status, hcp.Errorf(hcp.CodeInvalidRequest, "rejected", "the back end rejected the call")
		}
		return status, err
	}
}
