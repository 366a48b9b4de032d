package provider

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// seat is the place of a VM whose task goes on at the hypervisor while nobody here
// looks at it: the caps are of what the hypervisor does, not of who asks it.
type seat struct {
	kind  hcp.JobKind
	since time.Time
}

// seatFor is how long a place is kept for work that does not come back.
const seatFor = time.Minute

// occupied is how much is at work at the hypervisor, looked at or not.
func (a *Actor) occupied() int { return a.running + len(a.seats) }

// occupiedBy is the part of it of one kind.
func (a *Actor) occupiedBy(kind hcp.JobKind) int {
	n := a.atWork[kind]
	for _, s := range a.seats {
		if s.kind == kind {
			n++
		}
	}
	return n
}

// clearSeats gives places back whose work went elsewhere: its job was ended, or its
// cluster's owner changed.
func (a *Actor) clearSeats() {
	now := a.deps.Clock.Now()
	freed := false
	for vm, s := range a.seats {
		if now.Sub(s.since) < seatFor {
			continue
		}
		if l, _ := a.queue.find(vm); l == nil {
			delete(a.seats, vm)
			freed = true
		}
	}
	if freed {
		a.dispatch()
	}
}
