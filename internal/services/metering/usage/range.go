// Package usage sums the stored usage intervals into reports. It writes nothing and knows no prices.
// Start reading at Reader.Report.
package usage

import (
	"errors"
	"fmt"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services/metering"
)

// Range is the half-open span [From, To), in UTC and whole microseconds like the stored intervals.
type Range struct{ From, To time.Time }

// NewRange completes the bounds that were given, either of which may be nil. Without any, the range is the UTC month
// of now. From defaults to the start of the month in which the range ends, and To to the end of the current month.
func NewRange(from, to *time.Time, now time.Time) (Range, error) {
	r := Range{To: startOfMonth(now).AddDate(0, 1, 0)}
	if to != nil {
		r.To = to.UTC().Truncate(time.Microsecond)
	}
	r.From = startOfMonth(r.To.Add(-time.Microsecond))
	if from != nil {
		r.From = from.UTC().Truncate(time.Microsecond)
	}
	switch {
	case !r.From.Before(r.To):
		return Range{}, fmt.Errorf("the range is empty: from (%s) must be before to (%s), which is exclusive",
			r.From.Format(time.RFC3339Nano), r.To.Format(time.RFC3339Nano))
	case r.From.Year() < 1970 || r.To.Year() > 9999:
		return Range{}, errors.New("the range must be within the years 1970 to 9999")
	}
	return r, nil
}

func startOfMonth(t time.Time) time.Time {
	year, month, _ := t.UTC().Date()
	return time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
}

// metered returns the part of the range that the meter has read. It may be empty.
func (r Range) metered(c metering.Coverage) Range {
	if c.Through.Before(r.To) {
		r.To = c.Through
	}
	return r
}

func (r Range) view(c metering.Coverage) v1.UsageRange {
	return v1.UsageRange{From: r.From, To: r.To, MeteredSince: c.Since.UTC(), MeteredThrough: c.Through.UTC(), Final: !c.Settled.Before(r.To)}
}
