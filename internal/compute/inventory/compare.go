package inventory

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// readBatch bounds how many rows of settled VMs are in memory.
const readBatch = 256

// Comparison is what remains for a scan to handle.
type Comparison struct {
	// Seen has the observations without those of settled VMs.
	Seen []drivers.Observation
	// Known has the rows of the cluster's unsettled VMs, and of any other VM whose marker is in Seen.
	Known map[hcp.VMID]hcp.Known
	// JustSettled has the observations of the VMs that this comparison settled.
	JustSettled []drivers.Observation
	// Settled counts all settled VMs.
	Settled int
}

// Compare reads the rows for the last List, and settles the VMs that were listed once and that isSettled accepts.
// A row that changed after Refresh keeps its older version in the index, so the next Refresh unsettles it.
func (x *Index) Compare(ctx context.Context, store Store, isSettled func(hcp.Known, drivers.Observation) bool) (Comparison, error) {
	c := Comparison{Known: map[hcp.VMID]hcp.Known{}}
	wanted := soleCarriers(x.last.seen)
	for id, e := range x.vms {
		if e.fingerprint != 0 {
			c.Settled++
		} else if _, isListed := wanted[id]; !isListed {
			wanted[id] = nil
		}
	}
	for ids := range slices.Chunk(slices.Sorted(maps.Keys(wanted)), readBatch) {
		rows, err := store.VMsByID(ctx, ids)
		if err != nil {
			return Comparison{}, err
		}
		for _, k := range rows {
			if o := wanted[k.VM.ID]; o != nil && x.vms[o.VM] != nil && isSettled(k, *o) {
				c.JustSettled = append(c.JustSettled, *o)
			} else {
				c.Known[k.VM.ID] = k
			}
		}
	}
	for _, o := range c.JustSettled {
		x.vms[o.VM].fingerprint = fingerprint(o)
		c.Settled++
	}
	for _, o := range x.last.seen {
		if !x.isSettled(o.VM) {
			c.Seen = append(c.Seen, o)
		}
	}
	if x.last.seen = nil; x.last.version != "" {
		x.last.seen = slices.Clone(c.Seen)
	}
	return c, nil
}

// soleCarriers maps each marker to its observation, or to nil if it has several.
func soleCarriers(seen []drivers.Observation) map[hcp.VMID]*drivers.Observation {
	carriers := make(map[hcp.VMID]*drivers.Observation, len(seen))
	for i, o := range seen {
		if _, isCopied := carriers[o.VM]; isCopied {
			carriers[o.VM] = nil
		} else if o.VM != "" {
			carriers[o.VM] = &seen[i]
		}
	}
	return carriers
}
