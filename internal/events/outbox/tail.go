// Package outbox lets background workers follow the published events. Start reading at Follow.
package outbox

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Log is the part of the store that a Tail reads.
type Log interface {
	Generation(ctx context.Context) (string, error)
	EventsAfter(ctx context.Context, f persistence.EventFilter, pos int64, limit int) ([]hcp.Event, int64, error)
}

// Batch is the most events that After returns.
const Batch = 1000

// cached is the number of recent events that a Tail keeps at least.
const cached = 2 * Batch

// Tail reads the event log for all workers of a node, and decodes each recent event only once.
type Tail struct {
	log Log
	// reading admits one worker at a time. A hint wakes them all, and each would otherwise read the same events.
	reading chan struct{}

	generation string
	recent     []hcp.Event // have consecutive positions
}

// NewTail returns a Tail.
func NewTail(log Log) *Tail { return &Tail{log: log, reading: make(chan struct{}, 1)} }

// After returns the next events after a position, and none at the end of the log. Callers must not change them.
// The error is CURSOR_EXPIRED if the next event has been purged.
func (t *Tail) After(ctx context.Context, pos int64) ([]hcp.Event, error) {
	generation, err := t.log.Generation(ctx)
	if err != nil {
		return nil, err
	}
	select {
	case t.reading <- struct{}{}:
		defer func() { <-t.reading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if events := t.lookUp(generation, pos); len(events) > 0 {
		return events, nil
	}
	events, _, err := t.log.EventsAfter(ctx, persistence.EventFilter{}, pos, Batch)
	if err == nil && len(events) > 0 {
		t.remember(events)
	}
	return events, err
}

func (t *Tail) lookUp(generation string, pos int64) []hcp.Event {
	if generation != t.generation { // A restored store gives the same positions to other events.
		t.generation, t.recent = generation, nil
	}
	if len(t.recent) == 0 || pos+1 < t.recent[0].Pos || pos >= t.recent[len(t.recent)-1].Pos {
		return nil
	}
	rest := t.recent[pos+1-t.recent[0].Pos:]
	return slices.Clip(rest[:min(len(rest), Batch)])
}

// remember keeps the newest events, so that a worker that is far behind does not displace those of the others.
func (t *Tail) remember(events []hcp.Event) {
	if events[len(events)-1].Pos-events[0].Pos != int64(len(events)-1) {
		return
	}
	if n := len(t.recent); n == 0 || events[0].Pos > t.recent[n-1].Pos+1 {
		t.recent = slices.Clone(events)
	} else if known := t.recent[n-1].Pos + 1 - events[0].Pos; known < int64(len(events)) {
		t.recent = append(t.recent, events[known:]...)
	}
	if len(t.recent) > 2*cached {
		t.recent = append(make([]hcp.Event, 0, 2*cached+Batch), t.recent[len(t.recent)-cached:]...)
	}
}
