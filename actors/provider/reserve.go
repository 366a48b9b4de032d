package provider

import (
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// isShort reports whether a kind of job copies no disk, and so normally holds its slot for seconds.
func isShort(kind hcp.JobKind) bool {
	switch kind {
	case hcp.JobStart, hcp.JobStop, hcp.JobReboot, hcp.JobPause, hcp.JobResume, hcp.JobRefresh, hcp.JobBin:
		return true
	}
	return false
}

// heldByReserve keeps long operations out of the slots that are reserved for short ones. One slot is
// always left to long operations, and a concurrency.VERB option above their share overrides the reserve.
func (a *Actor) heldByReserve(kind hcp.JobKind) *hcp.HeldBy {
	slots := a.concurrency()
	open := max(slots-a.deps.Policy.ReservedSlots, a.verbOption(kind), 1)
	if isShort(kind) || open >= slots || a.occupiedByLong() < open {
		return nil
	}
	return &hcp.HeldBy{Kind: hcp.HoldQueue, Text: fmt.Sprintf(
		"long operations use %d of the hypervisor's %d concurrency slots, and the rest is reserved for power operations", open, slots)}
}

func (a *Actor) occupiedByLong() (n int) {
	for kind, running := range a.atWork {
		if !isShort(kind) {
			n += running
		}
	}
	for _, s := range a.seats {
		if !isShort(s.kind) {
			n++
		}
	}
	return n
}
