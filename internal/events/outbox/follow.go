package outbox

import (
	"context"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// Node is what the workers of one node share.
type Node struct {
	Tail  *Tail
	Clock clock.Clock
	Log   *slog.Logger
	// IsLeader reports whether this node runs the workers. Two nodes can briefly both believe so, so a worker must
	// fence its writes.
	IsLeader func() bool
	// WaitEvents returns a channel with a hint whenever events may have been published, and a function to release it.
	WaitEvents func() (<-chan struct{}, func())
}

// Worker is a task that follows the event log.
type Worker struct {
	// Failure is the log message for an error of Step, such as "failed to meter usage".
	Failure string
	// Step does a bounded amount of work, and reports whether there is more.
	Step func(ctx context.Context) (more bool, err error)
	// Gather is the least pause between two rounds of steps, so that each handles a batch.
	Gather time.Duration
	// Every is the longest pause. A worker that failed also waits for it.
	Every time.Duration
}

// stepTimeout bounds one step.
const stepTimeout = 30 * time.Second

// Follow runs a worker whenever this node is the leader. stop cancels the current step and waits for it.
func (n Node) Follow(w Worker) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	hints, release := n.WaitEvents()
	ticks, stopTicks := n.Clock.NewTicker(w.Every)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			wake := hints
			if err := n.round(ctx, w); err != nil {
				wake = nil
			}
			paused, resume := context.WithCancel(ctx)
			stopTimer := n.Clock.AfterFunc(w.Gather, resume)
			<-paused.Done()
			stopTimer()
			select {
			case <-wake:
			case <-ticks:
			case <-ctx.Done():
			}
		}
	}()
	return func() {
		cancel()
		<-done
		stopTicks()
		release()
	}
}

func (n Node) round(ctx context.Context, w Worker) (err error) {
	for more := true; more && err == nil && n.IsLeader(); {
		step, cancel := context.WithTimeout(ctx, stepTimeout)
		more, err = w.Step(step)
		cancel()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		faultlog.Warn(n.Log, err, w.Failure)
	}
	return err
}
