package metering

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/metering/coverage"
	"github.com/lotuscloud/hcp/persistence"
)

// Coverage is the span of time that the stored intervals account for.
type Coverage = coverage.Coverage

// Progress returns what has been metered. Any node can call it.
func Progress(ctx context.Context, store persistence.Store, now time.Time) (Coverage, error) {
	generation, err := store.Generation(ctx)
	if err != nil {
		return Coverage{}, err
	}
	c, _, err := readCursor(ctx, store)
	if c.Running { // The meter may not have run since a restore.
		c.noteRestore(generation, now)
	}
	if c.isSeeding() { // Intervals that begin at Swept are still being opened.
		c.Through = c.Swept
	}
	if c.Running && c.Open == 0 && !c.isSeeding() { // An idle meter does not store the time that passes.
		var read time.Time
		read, err = c.backlog(ctx, store, now)
		c.Swept = later(c.Swept, read.Add(-grace))
	}
	return Coverage{Since: c.Since, Through: later(c.Through, c.Swept), Settled: c.Swept, Gaps: c.Gaps}, err
}

// Backlog returns the time of the oldest thing that the meter has yet to handle: an unread event, or the open
// intervals since their last heartbeat. It returns now if nothing is older. Events from then on must not be purged.
func Backlog(ctx context.Context, store persistence.Store, now time.Time) (time.Time, error) {
	c, _, err := readCursor(ctx, store)
	if err != nil || !c.Running {
		return now, err
	}
	return c.backlog(ctx, store, now)
}

func (c *cursor) backlog(ctx context.Context, store persistence.Store, now time.Time) (time.Time, error) {
	oldest, err := publishedThrough(ctx, store, now)
	if err != nil {
		return now, err
	}
	if c.Open > 0 {
		oldest = earlier(oldest, c.Through)
	}
	unread, _, err := store.EventsAfter(ctx, persistence.EventFilter{}, c.Pos, 1)
	if hcp.IsCode(err, hcp.CodeCursorExpired) {
		return earlier(oldest, c.Through), nil
	}
	if len(unread) > 0 {
		oldest = earlier(oldest, unread[0].Time)
	}
	return oldest, err
}

// publishedThrough returns the time before which all committed events have their positions.
func publishedThrough(ctx context.Context, log persistence.EventLog, now time.Time) (time.Time, error) {
	unpublished, err := log.UnpublishedSince(ctx)
	if unpublished.IsZero() {
		return now, err
	}
	return earlier(now, unpublished), err
}
