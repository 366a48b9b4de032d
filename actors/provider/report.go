package provider

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// reported is what a job has just read.
type reported struct {
	obs    drivers.Observation
	stored chan<- error // If it is set, it gets the result of storing obs, and must have room for it.
}

// record is Session.Record, and runs outside of the mailbox.
func (a *Actor) record(ctx context.Context, o drivers.Observation) error {
	ctx, cancel := context.WithTimeout(ctx, 2*storeTimeout) // Another write may be ahead of it.
	defer cancel()
	stored := make(chan error, 1)
	a.self.Tell(reported{o, stored})
	select {
	case err := <-stored:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// onReported takes what a job of ours has just read.
func (a *Actor) onReported(m reported) {
	if m.obs.VM == "" {
		a.sweepSoon() // let go: what it uses is not to be given out again
		return
	}
	a.note(hcp.VM{}, m.obs, a.deps.Clock.Now())
	if m.stored != nil { // The row is written even if it looks unchanged, because a write in flight may replace it.
		a.fresh[m.obs.VM], a.awaiting = a.rowOf(m.obs, a.deps.Clock.Now()), append(a.awaiting, m.stored)
		a.flush()
	}
	old, isStored := a.stored[keyOf(m.obs.VM)]
	current, _ := a.lastObserved(m.obs.VM)
	mayHaveLostAddress := m.obs.Power == hcp.PowerRunning && old.addresses != 0 && old.addresses != current.addresses
	if isStored && (old.host != current.host || mayHaveLostAddress) {
		a.flush() // Lists of a host's VMs read the stored host, and another VM may get the address of a removed NIC.
	}
	if m.obs.Power == hcp.PowerRunning && len(m.obs.Addresses) == 0 {
		a.awaitAddress(m.obs.VM)
	}
}
