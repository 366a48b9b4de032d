package provider

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// largeCluster is the number of VMs from which a scan that compares all of them needs a slot.
const largeCluster = 1000

// acquireSlot waits until the node has memory for the scan. Jobs and the detection of a restore do not wait with it.
func (a *Actor) acquireSlot(s *sweep, d drivers.Driver) (err error) {
	s.slot, err = a.deps.fullScans.Acquire(func() error { return a.checkMarkers(s, d) })
	s.began = a.deps.Clock.Now()
	return err
}

// checkMarkers looks for signs of a restore without keeping the inventory in memory.
func (a *Actor) checkMarkers(s *sweep, d drivers.Driver) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*a.deps.Policy.CallTimeout)
	defer cancel()
	markers := map[string][]hcp.VMID{} // by installation
	_, err := d.Inventory(ctx, func(o drivers.Observation) error {
		markers[o.Installation] = append(markers[o.Installation], o.VM)
		return nil
	})
	if a.called("inventory", s.began, err); err != nil {
		s.isListFailed = true
		return err
	}
	return a.reportAhead(ctx, func(yield func(drivers.Observation) bool) {
		for installation, ids := range markers {
			for _, id := range ids {
				if !yield(drivers.Observation{VM: id, Installation: installation}) {
					return
				}
			}
		}
	})
}
