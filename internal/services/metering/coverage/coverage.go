// Package coverage says how much has been metered. Kinds can import it, because it does not link the meter.
package coverage

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/persistence"
)

// CursorID names the meter's record.
const CursorID = "metering"

// Coverage is the span of time that the stored intervals account for. It is zero until metering has begun.
type Coverage struct {
	// Since is when metering began, or how far metering.keep reaches back. There is no usage before it.
	Since time.Time
	// Through is the time up to which the meter has read the events. Open intervals are certain only up to it.
	// While something is metered, it advances about once a minute or more often.
	Through time.Time
	// Settled is the time up to which all intervals are closed, so that usage before it no longer changes.
	// It is at most Through, and normally the end of the last period.
	Settled time.Time
	// Gaps are in order.
	Gaps []Gap
}

// Gap is a span of time that lacks usage, because metering was disabled, its events were purged or the store was restored.
type Gap struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	// IsRestore says that all other changes of that time are lost as well.
	IsRestore bool `json:"restore,omitempty"`
}

// Reader is metering.Progress or Start.
type Reader func(ctx context.Context, store persistence.Store, now time.Time) (Coverage, error)

// Start reads only Since and Gaps.
func Start(ctx context.Context, store persistence.Store, _ time.Time) (Coverage, error) {
	var cursor struct {
		Since time.Time `json:"since"`
		Gaps  []Gap     `json:"gaps"`
	}
	_, err := netsync.Reader{Store: store}.ReadRecord(ctx, persistence.RecordCursor, CursorID, &cursor)
	return Coverage{Since: cursor.Since, Gaps: cursor.Gaps}, err
}
