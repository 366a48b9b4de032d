// Package metering turns the event log into usage intervals. It does not build reports and changes no resource.
// The decisions in cursor.go, ledger.go and traffic.go are pure. Start reading at Meter.Step.
package metering

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/metering/coverage"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// cursorID names the meter's record.
	cursorID = coverage.CursorID
	// heartbeat is how often the cursor is stored when no interval changes.
	heartbeat = time.Minute
	// maxSilence is the longest time without a heartbeat or an event in which hcpd is taken to have run.
	maxSilence = 5 * time.Minute
	// grace is how long the end of a period waits for events that happened before it.
	grace = 15 * time.Second
)

// cursor is the meter's durable progress.
type cursor struct {
	// Since is when the stored usage begins.
	Since time.Time `json:"since"`
	// Running is false before metering has begun and while it is disabled. No interval is open then.
	Running bool `json:"running"`
	// Started is when Running was last set.
	Started time.Time `json:"started"`
	// Generation is that of the store when the resources were last read.
	Generation string `json:"generation"`

	// Pos is the last event that was read, and Through the time up to which the meter has read.
	Pos     int64     `json:"pos"`
	Through time.Time `json:"through"`
	// Swept is when all intervals were last closed. None begins before it any more.
	Swept time.Time `json:"swept"`
	// OutageEnd is the end of the latest span in which no hcpd ran.
	OutageEnd time.Time `json:"outage_end,omitzero"`
	// Gaps are kept forever, like the statements that they concern.
	Gaps []coverage.Gap `json:"gaps,omitempty"`

	// Open counts the open intervals, and Unreachable those of VMs whose cluster or host does not respond.
	Open        int `json:"open"`
	Unreachable int `json:"unreachable"`
	// Unmeasured counts those of buckets whose last measurement failed.
	Unmeasured int `json:"unmeasured,omitempty"`

	Sweep sweep `json:"sweep,omitzero"`
	Seed  seed  `json:"seed,omitzero"`
}

// sweep closes all open intervals at one time, page by page. No event is read until it has finished.
type sweep struct {
	At time.Time `json:"at"`
	// Unknown marks the power of the closed intervals as unknown.
	Unknown bool `json:"unknown,omitempty"`
	// End opens no new intervals. The meter then stops, or seeds again if Reseed is set.
	End    bool `json:"end,omitempty"`
	Reseed bool `json:"reseed,omitempty"`
	// After is the last resource of the previous page.
	After string `json:"after,omitempty"`
}

func (c *cursor) isSweeping() bool { return !c.Sweep.At.IsZero() }

func (c *cursor) isSeeding() bool { return c.Seed.Stage != "" }

// advance moves the cursor to a time at which hcpd ran. If intervals must be closed first, it begins that sweep
// instead and returns false. Without any open interval, it settles all time before the grace at once.
func (c *cursor) advance(to time.Time, period time.Duration, isAnyOpen bool) bool {
	boundary := nextBoundary(c.Swept, period)
	isOutage, isOver := to.Sub(c.Through) > maxSilence, to.Sub(boundary) >= grace
	switch {
	case !isAnyOpen:
		if isOver || !c.isSeeding() {
			c.Swept = later(c.Swept, to.Add(-grace))
		}
		c.OutageEnd = time.Time{}
	case c.Swept.Before(c.OutageEnd):
		c.Sweep = sweep{At: earlier(boundary, c.OutageEnd), Unknown: true}
	case isOutage:
		c.Sweep, c.OutageEnd = sweep{At: c.Through}, to
	case isOver:
		c.Sweep = sweep{At: boundary}
	}
	if !c.isSweeping() {
		c.Through = later(c.Through, to)
	}
	return !c.isSweeping()
}

// finishSweep follows the last page of a sweep.
func (c *cursor) finishSweep() {
	s := c.Sweep
	c.Sweep, c.Swept, c.Through = sweep{}, s.At, later(c.Through, s.At)
	if s.End {
		c.Running, c.Seed, c.OutageEnd = s.Reseed, seed{}, time.Time{}
	}
	if s.Reseed {
		c.Seed.Stage = seedVMs
	}
}

// gapsUntil returns the gaps with one from Through to now. That extends the last one if the cursor has not left it.
func (c *cursor) gapsUntil(now time.Time) []coverage.Gap {
	gaps := slices.Clone(c.Gaps)
	if c.Through.IsZero() || !c.Through.Before(now) {
		return gaps
	}
	if last := len(gaps) - 1; last >= 0 && !gaps[last].To.Before(c.Through) {
		gaps[last].To = later(gaps[last].To, now)
		return gaps
	}
	return append(gaps, coverage.Gap{From: c.Through, To: now})
}

// noteRestore adds the time since the backup to the gaps if the store has another generation than the cursor.
func (c *cursor) noteRestore(generation string, now time.Time) {
	if c.Generation == generation || !c.Through.Before(now) {
		return
	}
	if c.Gaps = c.gapsUntil(now); len(c.Gaps) > 0 {
		c.Gaps[len(c.Gaps)-1].IsRestore = true
	}
}

// clamp keeps the time of a change out of the future and out of what has been closed, whatever the clocks do.
func (c *cursor) clamp(at, now time.Time) time.Time { return later(earlier(at, now), c.Swept) }

// isWorthStoring reports whether the cursor needs a commit although no interval changed.
func (c *cursor) isWorthStoring(stored cursor) bool {
	return c.Running != stored.Running || c.Generation != stored.Generation || c.isSeeding() != stored.isSeeding() ||
		c.Through.Sub(stored.Through) >= heartbeat && (c.Open > 0 || c.Pos != stored.Pos)
}

// nextBoundary returns the end of the period that contains t. Periods divide a day, so they align with 00:00 UTC.
func nextBoundary(t time.Time, period time.Duration) time.Time { return t.Truncate(period).Add(period) }

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// readCursor returns the cursor and the version of its record, which is 0 if there is none.
func readCursor(ctx context.Context, store persistence.Catalogue) (c cursor, version int64, err error) {
	r, err := store.GetRecord(ctx, persistence.RecordCursor, cursorID)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return c, 0, nil
	}
	if err == nil {
		err = json.Unmarshal(r.Body, &c)
	}
	return c, r.Version, err
}
