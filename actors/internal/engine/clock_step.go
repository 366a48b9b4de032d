package engine

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Now is the time to compare the actor's state with. It excludes steps that followClock has not applied.
func (a *Actor[S, R]) Now() time.Time { return clock.NowAsOf(a.deps.Clock, a.stepped) }

// followClock applies new steps of the clock to the jobs. If that needs a commit, it returns true,
// and msg is handled after the commit.
func (a *Actor[S, R]) followClock(msg any) bool {
	now, stepped := clock.Read(a.deps.Clock)
	by := stepped - a.stepped
	if a.stepped = stepped; by == 0 || len(a.overview().Jobs) == 0 {
		return false
	}
	d := a.adapter.Decide(a.State, now, func(t *Turn) bool { return t.ShiftClock(by) })
	a.State = d.State // Work can be submitted before the commit returns.
	a.waiting = slices.Insert(a.waiting, 0, msg)
	a.Perform(Wake{}, d)
	return true
}

// rememberSteps notes which steps the stored jobs include, for the next activation in this process.
func (a *Actor[S, R]) rememberSteps() {
	if a.stepped == 0 || len(a.overview().Jobs) == 0 {
		a.deps.Stepped.Delete(a.self.ID())
	} else {
		a.deps.Stepped.Store(a.self.ID(), a.stepped)
	}
}

// recallSteps finds out which steps the jobs that were just loaded include.
func (a *Actor[S, R]) recallSteps() {
	remembered, _ := a.deps.Stepped.Load(a.self.ID())
	a.stepped, _ = remembered.(time.Duration)
	job := a.overview().Head()
	if job == nil || !clock.IsTracked(a.deps.Clock) {
		return
	}
	// A job with a past in the future shows that the clock was set back while hcpd was not running.
	if last, now := lastActivity(job), a.Now(); clock.IsFuture(last, now) {
		a.stepped += last.Sub(now)
	}
}

func lastActivity(job *hcp.Job) (last time.Time) {
	for _, row := range job.Timeline() {
		last = Later(last, row.At)
	}
	return last
}
