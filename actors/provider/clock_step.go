package provider

import (
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

// followClock moves the actor's timers and the deadlines of queued work by new steps of the clock.
func (a *Actor) followClock() {
	stepped := clock.Stepped(a.deps.Clock)
	by := stepped - a.stepped
	if by == 0 {
		return
	}
	a.stepped = stepped
	move := func(times ...*time.Time) {
		for _, t := range times {
			*t = clock.Shifted(*t, by)
		}
	}
	move(&a.nextProbe, &a.first.until, &a.first.aheadAt)
	for vm, s := range a.seats {
		move(&s.since)
		a.seats[vm] = s
	}
	for vm, m := range a.mutated {
		move(&m.at)
		a.mutated[vm] = m
	}
	for _, lanes := range a.queue.byProject {
		for _, l := range lanes {
			move(&l.frozenAt)
			for i := range l.works {
				move(&l.works[i].at, &l.works[i].Deadline)
			}
		}
	}
	a.settled.index = nil
	a.sweepSoon() // Observations need the new time.
	if by < 0 && a.driver != nil && !a.isMoving && !a.isDraining {
		a.reopen() // The driver's backoffs and caches would last for as long as the step.
	}
}
