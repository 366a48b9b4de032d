package member

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

// Chores runs named work in the background. Work recurs only as long as someone keeps asking for it.
type Chores struct {
	clk clock.Clock
	log *slog.Logger

	mu     sync.Mutex
	byName map[string]chore
}

type chore struct {
	isRunning bool
	notBefore time.Duration
	err       error
}

// NewChores returns one that runs nothing yet.
func NewChores(clk clock.Clock, log *slog.Logger) *Chores {
	return &Chores{clk: clk, log: log, byName: map[string]chore{}}
}

// Run starts work, unless it is running or the pause after its last run is not over. It returns the error of the last
// run that ended.
func (c *Chores) Run(ctx context.Context, name string, pause time.Duration, work func(context.Context) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.byName[name]
	if last.isRunning || c.clk.Mono() < last.notBefore {
		return last.err
	}
	c.byName[name] = chore{isRunning: true, err: last.err}
	go func() {
		err := work(context.WithoutCancel(ctx))
		if err != nil && (last.err == nil || err.Error() != last.err.Error()) {
			c.log.Warn("background work failed", "work", name, "error", err)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.byName[name] = chore{notBefore: c.clk.Mono() + pause, err: err}
	}()
	return last.err
}

// Start is Run for work whose errors are only logged.
func (c *Chores) Start(ctx context.Context, name string, pause time.Duration, work func(context.Context) error) {
	_ = c.Run(ctx, name, pause, work)
}

// Await polls until isDone returns true or an error.
func (c *Chores) Await(ctx context.Context, limit time.Duration, what string, isDone func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	ticks, stop := c.clk.NewTicker(250 * time.Millisecond)
	defer stop()
	for {
		if done, err := isDone(); done || err != nil {
			return err
		}
		select {
		case <-ticks:
		case <-ctx.Done():
			return fmt.Errorf("timed out waiting for %s", what)
		}
	}
}
