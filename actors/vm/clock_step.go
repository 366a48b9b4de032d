package vm

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// ShiftClock moves all times of the unfinished jobs by a step of the clock, so that each deadline
// and pause keeps the time that it had left. A job's creation time stays, because lists page by it.
func (c *Core) ShiftClock(st State, by time.Duration, now time.Time) Decision {
	t := c.begin(st, now)
	for i, job := range t.st.Jobs {
		t.st.Jobs[i] = clock.Shifted(job, by)
		t.st.Jobs[i].CreatedAt = job.CreatedAt
		t.dirty[job.ID] = true
	}
	t.st.VM.LateUntil = clock.Shifted(t.st.VM.LateUntil, by)
	t.trail(t.head(), "the server's clock stepped by %s; the job's times were adjusted", by.Round(time.Second))
	t.keepRunning()
	return t.decision()
}

// now is the time to compare the actor's state with. It excludes steps that followClock has not applied.
func (a *Actor) now() time.Time { return clock.NowAsOf(a.deps.Clock, a.stepped) }

// followClock applies new steps of the clock to the jobs. If that needs a commit, it returns true,
// and msg is handled after the commit.
func (a *Actor) followClock(msg any) bool {
	now, stepped := clock.Read(a.deps.Clock)
	by := stepped - a.stepped
	if a.stepped = stepped; by == 0 || len(a.state.Jobs) == 0 {
		return false
	}
	d := a.deps.Core.ShiftClock(a.state, by, now)
	a.state = d.State // Work can be submitted before the commit returns.
	a.waiting = slices.Insert(a.waiting, 0, msg)
	a.perform(Wake{}, d)
	return true
}

// rememberSteps notes which steps the stored jobs include, for the next activation in this process.
func (a *Actor) rememberSteps() {
	if a.stepped == 0 || len(a.state.Jobs) == 0 {
		a.deps.stepped.Delete(a.self.ID())
	} else {
		a.deps.stepped.Store(a.self.ID(), a.stepped)
	}
}

// recallSteps finds out which steps the jobs that were just loaded include.
func (a *Actor) recallSteps() {
	remembered, _ := a.deps.stepped.Load(a.self.ID())
	a.stepped, _ = remembered.(time.Duration)
	if len(a.state.Jobs) == 0 || !clock.IsTracked(a.deps.Clock) {
		return
	}
	// A job with a past in the future shows that the clock was set back while hcpd was not running.
	if last, now := lastActivity(a.state.Jobs[0]), a.now(); clock.IsFuture(last, now) {
		a.stepped += last.Sub(now)
	}
}

func lastActivity(job hcp.Job) (last time.Time) {
	for _, row := range job.Timeline() {
		last = later(last, row.At)
	}
	return last
}
