package provider

import "time"

// A cluster of very many machines must not keep HCP and its hypervisor busy with looking:
// after a long sweep the next one waits sweepRest times as long, at most longestRest.
const (
	sweepRest   = 9
	longSweep   = time.Second
	longestRest = time.Minute
)

// sweepAgain says when the sweep after s is due.
func (a *Actor) sweepAgain(s sweep, now time.Time) {
	pause := a.deps.Policy.InventoryInterval
	// A sweep that waited for a host that does not answer was not busy.
	if took := now.Sub(s.began) - s.waited; took > longSweep && s.err == nil && len(s.unreached) == 0 {
		pause = max(pause, min(sweepRest*took, longestRest))
	}
	if a.isSweptOld {
		a.isSweptOld, pause = false, 0
	}
	a.nextSweep = now.Add(pause)
}

// sweepSoon makes a sweep begin that sees all that is so by now.
func (a *Actor) sweepSoon() {
	a.nextSweep, a.isSweptOld = a.deps.Clock.Now(), a.isSweeping
	a.settled.mustList = true
}
