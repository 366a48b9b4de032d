package provider

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/inventory"
)

// settledVMs has the index of the VMs that scans skip. A running scan owns the index, so the actor collects its
// changes here until the next scan starts.
type settledVMs struct {
	index    *inventory.Index // nil makes the next scan compare every VM
	changed  map[hcp.VMID]bool
	mustList bool // The next scan must not reuse the last listing.
	isWarm   bool // A scan with this index has succeeded.
	// resumedAt is when observe mode last ended, as the last scan has read it.
	resumedAt time.Time
}

func (v *settledVMs) unsettle(id hcp.VMID) {
	if v.changed == nil {
		v.changed = map[hcp.VMID]bool{}
	}
	v.changed[id] = true
}

// forScan applies the collected changes and returns the index.
func (v *settledVMs) forScan() *inventory.Index {
	if v.index == nil {
		v.index, v.isWarm = &inventory.Index{}, false
	}
	for id := range v.changed {
		v.index.Unsettle(id)
	}
	if v.mustList {
		v.index.DiscardListing()
	}
	v.changed, v.mustList = nil, false
	return v.index
}

// refreshIndex finds the rows that have changed. With a store that cannot tell, no VM ever settles.
func (a *Actor) refreshIndex(s *sweep) error {
	store, ok := a.deps.Store.(inventory.Store)
	if !ok || s.index.IsCurrent(store) {
		return nil
	}
	if s.isWarm { // Jobs and the detection of a restore wait for the first listing, so it does not queue here.
		a.awaitReading(s)
		defer a.deps.Reading.Release(1)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*a.deps.Policy.CallTimeout)
	defer cancel()
	return s.index.Refresh(ctx, store, a.id)
}

// readRows reads the rows of the VMs that are not settled, and takes those that are settled now out of s.seen.
func (a *Actor) readRows(ctx context.Context, s *sweep) (err error) {
	store, ok := a.deps.Store.(inventory.Store)
	if !ok {
		if s.known, err = rowsOf(ctx, a.deps.Store, a.id, s.seen); err == nil {
			s.index.DiscardListing()
			err = a.readResume(ctx, s)
		}
		return err
	}
	if err := a.readResume(ctx, s); err != nil {
		return err
	}
	at := layoutOf(a.id, s.seen)
	c, err := s.index.Compare(ctx, store, func(k hcp.Known, o drivers.Observation) bool {
		return at.isOwn(k.VM, o.Ref) && isSettled(k, o, s.began) && !needsSighting(k.VM, k.Observed.At, s.resumedAt, s.began)
	})
	if err != nil {
		return err
	}
	s.seen, s.known, s.justSettled, s.settled = c.Seen, c.Known, c.JustSettled, c.Settled
	return clearRestoredIntents(ctx, a.deps.Store, s.known)
}

// noteSettled takes the observations of the VMs that a scan has settled. It unsettles them if that scan failed later, or
// if one of HCP's own calls overlapped with it.
func (a *Actor) noteSettled(s sweep) {
	a.settled.isWarm = a.settled.isWarm || s.err == nil
	if s.err == nil && !s.resumedAt.Equal(a.settled.resumedAt) {
		a.settled.resumedAt = s.resumedAt
		if s.isWarm { // The VMs that earlier scans have settled may need a sighting now.
			a.settled.index = nil
		}
	}
	for _, o := range s.justSettled {
		if s.err != nil || a.stale(o.VM, s.moment) {
			a.settled.unsettle(o.VM)
		} else {
			a.note(hcp.VM{}, o, s.began)
		}
	}
}

// isSettled reports whether no part of a scan acts on the VM or counts it, for as long as neither argument changes.
// Whatever onSwept learns to do for a VM needs a condition here.
func isSettled(k hcp.Known, o drivers.Observation, now time.Time) bool {
	vm := k.VM
	if vm.Lifecycle != hcp.LifecycleActive || vm.Activity != "" || vm.Group != nil || vm.Counterpart != nil || k.Observed == nil {
		return false
	}
	eventually := now.AddDate(100, 0, 0) // Size drift is not reported until some time after a resize.
	return len(vm.ReportedDrift) == 0 && !needsNotice(vm, o, eventually) && !needsRestart(vm, o) &&
		summarize(*k.Observed).digest == summarize(ObservedOf(o, now)).digest
}
