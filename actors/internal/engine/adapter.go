package engine

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// Messages that every actor takes.
type (
	// Ask is a command. Reply is called exactly once, from any goroutine.
	Ask struct {
		Command hcp.Command
		Reply   func(hcp.Answer)
	}
	// Wake says that a scan found a job due.
	Wake struct{ Job hcp.JobID }
	// Moved makes the actor stop if another node owns its cluster. Work that is under way may finish
	// first, unless Now is set. An empty Cluster means any.
	Moved struct {
		Now     bool
		Cluster hcp.ClusterID
	}
)

// Deps are what the actors of one kind share.
type Deps struct {
	Kind  persistence.ActorKind
	Noun  string // in messages: "VM"
	Store persistence.Store
	Clock clock.Clock
	Log   *slog.Logger
	// Owns reports whether this node owns a cluster or shard. MayAct is nil while it may accept commands.
	Owns   func(hcp.ClusterID) bool
	MayAct func() error
	// Committed is told of each commit. It must not block.
	Committed func(done []hcp.Job, hasEvents bool)
	// Activated is told how long it took to load a row. It may be nil.
	Activated func(kind string, took time.Duration)
	// Stepped remembers the clock steps that each actor's stored jobs include.
	Stepped *sync.Map
}

// Decision is the outcome of one message for an actor with state S.
type Decision[S any] struct {
	State  S
	Commit *persistence.Commit // without actor, epoch and seq; nil if nothing durable changed
	Answer *hcp.Answer
	Run    *Run
	WakeAt time.Time
	Done   []hcp.Job
	Then   func() // is called after the commit; it may be nil
}

// Overview is what the engine must know of a state.
type Overview struct {
	Queue
	Exists  bool
	Cluster hcp.ClusterID
}

// Work is a run with a copy of all that it needs, because the actor continues meanwhile.
type Work[R any] struct {
	Run    Run
	Job    hcp.Job
	Intent persistence.Turn
	Epoch  int64
	// Now ignores later steps of the clock, so that it can be compared with the job's times. Deadline includes them.
	Now      func() time.Time
	Deadline time.Time
	// Report delivers the results, from any goroutine.
	Report func(Run, []R)
}

// Adapter is what a kind of actor adds to the engine. S is its state, and R the result of one of its steps.
type Adapter[S, R any] interface {
	// Load reads the row, outside of the mailbox.
	Load(ctx context.Context) (state S, epoch, seq int64, err error)
	Overview(S) Overview
	Definition(hcp.JobKind) Definition
	// Creates reports whether a command brings the row into being, so that it need not be read first.
	Creates(hcp.Verb) bool

	// Decide runs change in a turn. Accept and Advance decide about a command and about the results of a run.
	Decide(st S, now time.Time, change func(*Turn) (isDurable bool)) Decision[S]
	Accept(st S, cmd hcp.Command, now time.Time) (Decision[S], error)
	Advance(st S, run Run, results []R, now time.Time) Decision[S]

	// Submit starts work outside of the mailbox.
	Submit(Work[R])
	// Explain responds to hcp.VerbExplain for a row that exists.
	Explain(Ask, time.Time)
	// Handle takes a message that the engine does not know, and reports whether it knew it.
	Handle(msg any, now time.Time) bool
	// Refused may recover from the refusal of a commit that no command caused, and reports whether it did.
	Refused(r *persistence.Refusal, d Decision[S], msg any) bool
}
