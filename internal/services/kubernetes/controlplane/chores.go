package controlplane

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// chore is work that recurs in the background. Its errors become a condition, which tenants see.
type chore struct {
	work      func(context.Context, *spec) error
	condition string
	pause     time.Duration
	early     signal // ends a pause
	isUrgent  bool   // Pauses after a failure are short.
}

// signal has a buffer of one.
type signal chan struct{}

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// repeat does a chore with the newest document until ctx ends.
func (r *role) repeat(ctx context.Context, c chore) {
	defer r.record(c.condition, nil)
	for ctx.Err() == nil {
		err := c.work(ctx, r.current().spec)
		r.record(c.condition, err)
		pause := c.pause
		if err != nil && c.isUrgent {
			pause = time.Second
		}
		r.wait(ctx, pause, c.early)
	}
}

func (r *role) wait(ctx context.Context, pause time.Duration, early signal) {
	due := make(signal, 1)
	defer r.clk.AfterFunc(pause, due.raise)()
	select {
	case <-ctx.Done():
	case <-due:
	case <-early:
	}
}

// await reports whether a check passes within some seconds.
func (r *role) await(ctx context.Context, check func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		if check(ctx) == nil {
			return true
		}
		r.wait(ctx, 100*time.Millisecond, nil)
	}
	return false
}

// patience is how long a chore fails before that is a condition. It also limits how often the message changes, because
// that costs hcpd a commit.
const patience = 20 * time.Second

type problem struct {
	agent.Fault
	since, wordedAt time.Duration
}

func fault(reason, format string, args ...any) agent.Fault {
	return agent.Fault{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

func (r *role) record(condition string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil || errors.Is(err, errWaiting) {
		delete(r.problems, condition)
		return
	}
	f, hasReason := errors.AsType[agent.Fault](err)
	if !hasReason {
		f = fault("error", "%v", err)
	}
	now := r.clk.Mono()
	p, wasFailing := r.problems[condition]
	if !wasFailing {
		p.since = now
	}
	if f.Reason != p.Reason || f != p.Fault && now-p.wordedAt >= patience {
		r.log.Warn("background work failed", "condition", condition, "error", err)
		p.Fault, p.wordedAt = f, now
	}
	r.problems[condition] = p
}

func (r *role) conditions() (list []protocol.Condition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, condition := range slices.Sorted(maps.Keys(r.problems)) {
		if p := r.problems[condition]; r.clk.Mono()-p.since >= patience {
			list = append(list, protocol.Condition{Type: condition, Reason: p.Reason, Message: p.Message})
		}
	}
	return list
}

// errWaiting causes no condition, because diagnose reports on the engines.
var errWaiting = errors.New("waiting for an engine")
