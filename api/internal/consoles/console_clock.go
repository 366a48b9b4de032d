package consoles

import (
	"github.com/lotuscloud/hcp/internal/clock"
)

// onClock returns the record with its times moved by the steps that the clock has made since they were set.
func (r consoleRecord) onClock(c clock.Clock) consoleRecord {
	by, mark := clock.StepsSince(c, r.Clock)
	caller := r.Caller // Its token expires by the system clock.
	r = clock.Shifted(r, by)
	r.Caller, r.Clock = caller, mark
	if clock.IsTracked(c) && clock.IsFuture(r.CreatedAt, c.Now()) { // The clock was set back before a restart.
		r.ExpiresAt, r.EndsAt = c.Now(), c.Now()
	}
	return r
}
