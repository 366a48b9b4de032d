// Package worker runs the periodic background work of hcpd, on every node or only on the leader.
package worker

import (
	"context"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// Step does a bounded amount of work, and reports whether there is more.
type Step func(ctx context.Context) (more bool, err error)

// Worker is a task that runs in rounds. A round calls Step until it has no more work or fails.
type Worker struct {
	Step Step
	// Failure is the log message for an error of Step, such as "failed to meter usage".
	Failure string
	// Timeout bounds one step. Zero means no limit.
	Timeout time.Duration

	// Every is the longest pause between two rounds. A worker that failed waits for it in spite of Wake.
	Every time.Duration
	// Wake starts a round early. It may be nil.
	Wake <-chan struct{}
	// Gather is the shortest pause between two rounds, so that each handles a batch.
	Gather time.Duration
	// IsDelayed makes the first round wait like the others.
	IsDelayed bool

	// IsLeader is asked before each step, and is nil for a worker that runs on every node. Two nodes can briefly
	// both believe that they lead, so a worker must fence its writes.
	IsLeader func() bool
}

// Do returns a step that does all of a round's work in one call, and handles its own errors.
func Do(work func(ctx context.Context)) Step {
	return func(ctx context.Context) (bool, error) {
		work(ctx)
		return false, nil
	}
}

// Start runs the worker in the background. stop cancels the current step and waits for it, and may be called again.
func (w Worker) Start(clk clock.Clock, log *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ticks, stopTicks := clk.NewTicker(w.Every)
	done := make(chan struct{})
	wait := func(wake <-chan struct{}) {
		select {
		case <-wake:
		case <-ticks:
		case <-ctx.Done():
		}
	}
	go func() {
		defer close(done)
		defer stopTicks()
		if w.IsDelayed {
			wait(w.Wake)
		}
		for ctx.Err() == nil {
			wake := w.Wake
			if err := w.round(ctx, log); err != nil {
				wake = nil
			}
			w.gather(ctx, clk)
			wait(wake)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func (w Worker) round(ctx context.Context, log *slog.Logger) (err error) {
	for more := true; more && err == nil && (w.IsLeader == nil || w.IsLeader()); {
		more, err = w.step(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if w.Failure != "" {
			faultlog.Warn(log, err, w.Failure)
		}
	}
	return err
}

func (w Worker) step(ctx context.Context) (more bool, err error) {
	if w.Timeout == 0 {
		return w.Step(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	return w.Step(ctx)
}

func (w Worker) gather(ctx context.Context, clk clock.Clock) {
	if w.Gather == 0 {
		return
	}
	paused, resume := context.WithCancel(ctx)
	defer resume()
	stopTimer := clk.AfterFunc(w.Gather, resume)
	<-paused.Done()
	stopTimer()
}
