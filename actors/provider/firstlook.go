package provider

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// firstLook is the first list of the cluster's machines after this activation's
// claim. Nothing is changed at the hypervisor before it: only a machine may tell
// that the store went back in time, and a job that was open in the backup would
// do once more what was done since, and perhaps undone.
type firstLook struct {
	isOver bool
	// until bounds the wait: a hypervisor that answers but does not list its machines
	// must not keep its VMs from being served.
	until time.Time
	// ahead is the marker that gave a restore away, until the freeze it led to is read.
	ahead   hcp.VMID
	aheadAt time.Time
	// retryAfter is the pause after the last failed scan. It doubles up to the inventory interval.
	retryAfter time.Duration
}

// freezeReadWithin is how long a marker from the future holds work while the freeze has not been read.
// Unlike other markers, it is not reported again by the next scan.
const freezeReadWithin = 5 * time.Second

// beginLook gives the first look its time, from when the hypervisor can answer.
func (a *Actor) beginLook() {
	if !a.first.isOver {
		a.first.until = a.deps.Clock.Now().Add(a.deps.Policy.FirstLook)
	}
}

// maySweep reports whether a list may be asked for: of a hypervisor that answers, and
// once of one that nobody has asked yet, so that jobs need not wait for the probe. A
// cluster is probed before it is ever listed: its room is judged by both.
func (a *Actor) maySweep() bool {
	return a.driver != nil && a.cluster.Info != nil && !a.isSweeping &&
		(a.reach.Reachable || !a.isAsked() && !a.first.isOver && !a.first.until.IsZero())
}

// isAsked reports whether this activation knows how the hypervisor fares.
func (a *Actor) isAsked() bool { return !a.reach.ChangedAt.IsZero() }

// weighed is the part of a sweep that mutating work waits for.
type weighed struct{ ahead []hcp.VMID }

func (a *Actor) onWeighed(m weighed) {
	a.first.isOver = true
	switch ahead, now := a.observeOnly(m.ahead), a.deps.Clock.Now(); {
	case ahead != "":
		a.first.ahead, a.first.aheadAt = ahead, now
	case !slices.Contains(a.cluster.FutureMarkers, a.first.ahead) || now.Sub(a.first.aheadAt) > freezeReadWithin:
		a.first.ahead = ""
	}
	a.settleLook()
	a.dispatch()
}

// settleLook leaves the hold to the freeze once that is known here: operators end it there.
func (a *Actor) settleLook() {
	if a.first.ahead != "" && a.freezes().Observing() != nil {
		a.first.ahead = ""
	}
}

// heldByLook is the hold of work that would change something while nobody knows
// whether the store is what it was.
func (a *Actor) heldByLook(c class) *hcp.HeldBy {
	switch {
	case !c.mutates:
		return nil
	case a.first.ahead != "": // the freeze is on its way
		return &hcp.HeldBy{Kind: hcp.HoldObserve, Text: "HCP is in observe mode because its database was restored to an earlier state"}
	case !a.first.isOver && a.deps.Clock.Now().Before(a.first.until) && !a.isAway():
		return &hcp.HeldBy{Kind: hcp.HoldLook, Text: "HCP has just taken over the hypervisor and is running the first inventory scan"}
	}
	return nil
}

// isAway reports whether the hypervisor is known not to answer.
func (a *Actor) isAway() bool { return a.isAsked() && !a.reach.Reachable }

// refusesUnseen refuses what would change something at a hypervisor that is away and
// whose machines nobody has seen: when it answers again the look comes first.
func (a *Actor) refusesUnseen(w queued) bool {
	if !w.Mutates || a.first.isOver || a.first.until.IsZero() || !a.isAway() {
		return false
	}
	go w.Refused(hcp.Errorf(hcp.CodeProviderUnavailable, a.reach.Reason, "the hypervisor is unreachable").WithCause(a.lastTrouble()))
	return true
}
