package inventory

import (
	"context"
	"iter"

	"github.com/lotuscloud/hcp/drivers"
)

// ConditionalLister is a driver whose hypervisor can confirm that its inventory has not changed.
type ConditionalLister interface {
	// InventorySince is Driver.Inventory, and also returns the version that the inventory had before it was listed.
	// If that equals since and is not empty, it yields nothing. Every call must ask the hypervisor. A driver that is in
	// doubt lists everything and returns an empty version.
	InventorySince(ctx context.Context, since string, yield func(drivers.Observation) error) (version string, unreached []string, err error)
}

// maxReuses limits the harm of a hypervisor that fails to report a change.
const maxReuses = 30

// listing is the last result of a driver, without the settled VMs.
type listing struct {
	version string // empty if it must not be reused
	seen    []drivers.Observation
	reuses  int
}

// DiscardListing makes the next List unconditional.
func (x *Index) DiscardListing() { x.last = listing{} }

// List returns the hypervisor's inventory without the settled VMs. It unsettles those that have changed, are absent or
// have a copy. The index keeps using the result until Compare or DiscardListing.
func (x *Index) List(ctx context.Context, d drivers.Driver) (seen []drivers.Observation, unreached []string, err error) {
	for isComplete := false; !isComplete; { // Each repetition has fewer settled VMs.
		if unreached, isComplete, err = x.listOnce(ctx, d); err != nil {
			return nil, nil, err
		}
	}
	return x.last.seen, unreached, nil
}

// WithoutRow yields the observations for which Refresh found no row in the cluster.
func (x *Index) WithoutRow(seen []drivers.Observation) iter.Seq[drivers.Observation] {
	return func(yield func(drivers.Observation) bool) {
		for _, o := range seen {
			if x.vms[o.VM] == nil && !yield(o) {
				return
			}
		}
	}
}

// listOnce sets x.last. It is incomplete if it skipped a VM and then found a copy of it.
func (x *Index) listOnce(ctx context.Context, d drivers.Driver) (unreached []string, isComplete bool, err error) {
	var previous, next listing
	if x.last.reuses < maxReuses {
		previous = x.last
	}
	x.DiscardListing()
	x.pass++
	isComplete = true
	yield := func(o drivers.Observation) error {
		if e := x.vms[o.VM]; e != nil && e.fingerprint != 0 {
			if e.pass == x.pass {
				isComplete = false
			} else if e.fingerprint == fingerprint(o) {
				e.pass = x.pass
				return nil
			}
			e.fingerprint = 0
		}
		next.seen = append(next.seen, o)
		return nil
	}
	if lister, ok := drivers.As[ConditionalLister](d); ok {
		next.version, unreached, err = lister.InventorySince(ctx, previous.version, yield)
	} else {
		unreached, err = d.Inventory(ctx, yield)
	}
	if err != nil || !isComplete {
		return nil, false, err
	}
	if next.version != "" && next.version == previous.version {
		x.last = previous
		x.last.reuses++
		return nil, true, nil
	}
	for _, e := range x.vms {
		if e.pass != x.pass {
			e.fingerprint = 0
		}
	}
	if x.last = next; len(unreached) > 0 {
		x.last.version = ""
	}
	return unreached, true, nil
}
