package inventory

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// Store is what an Index reads.
type Store interface {
	persistence.VMVersions
	Generation(ctx context.Context) (string, error)
}

// Index knows which VMs of one cluster are settled. A scan calls Refresh, List, Read and Settle, in that order.
// The zero value has no settled VMs. It is not safe for concurrent use.
type Index struct {
	vms        map[hcp.VMID]*entry
	generation string
	commits    int64  // the store's count before the last complete Refresh
	isCounted  bool   // whether commits is set
	pass       uint64 // numbers the passes over the store and the hypervisor
	last       listing
}

type entry struct {
	version     persistence.VMVersion
	fingerprint uint64 // of the observation; 0 unless the VM is settled
	pass        uint64 // the last one that found the VM
}

// IsCurrent reports whether the store can tell without a query that Refresh would find nothing new.
func (x *Index) IsCurrent(store Store) bool {
	counter, ok := store.(persistence.VMCommitCounter)
	return ok && x.isCounted && counter.VMCommits() == x.commits
}

// Refresh unsettles the VMs whose rows have changed or left the cluster, and all VMs after a restore.
func (x *Index) Refresh(ctx context.Context, store Store, cluster hcp.ClusterID) error {
	generation, err := store.Generation(ctx)
	if err != nil {
		return err
	}
	if x.vms == nil || generation != x.generation {
		*x = Index{vms: map[hcp.VMID]*entry{}, generation: generation}
	}
	var commits int64
	if counter, ok := store.(persistence.VMCommitCounter); ok {
		commits = counter.VMCommits()
	}
	x.pass++
	err = store.ScanVMVersions(ctx, cluster, func(id hcp.VMID, version persistence.VMVersion) {
		e := x.vms[id]
		if e == nil {
			e = &entry{}
			x.vms[id] = e
		}
		if e.version != version {
			x.Unsettle(id)
		}
		e.version, e.pass = version, x.pass
	})
	if err != nil {
		return err
	}
	for id, e := range x.vms {
		if e.pass != x.pass {
			x.Unsettle(id)
			delete(x.vms, id)
		}
	}
	x.commits, x.isCounted = commits, true
	return nil
}

// readBatch bounds how many rows are in memory twice.
const readBatch = 512

// Read returns the rows of the unsettled VMs, and of any other VM whose marker is in seen.
func (x *Index) Read(ctx context.Context, store Store, seen []drivers.Observation) (map[hcp.VMID]hcp.Known, error) {
	wanted := map[hcp.VMID]bool{}
	for id, e := range x.vms {
		if e.fingerprint == 0 {
			wanted[id] = true
		}
	}
	for _, o := range seen {
		wanted[o.VM] = true
	}
	delete(wanted, "")
	known := make(map[hcp.VMID]hcp.Known, len(wanted))
	for ids := range slices.Chunk(slices.Sorted(maps.Keys(wanted)), readBatch) {
		rows, err := store.VMsByID(ctx, ids)
		if err != nil {
			return nil, err
		}
		for _, k := range rows {
			known[k.VM.ID] = k
		}
	}
	return known, nil
}

// Settle settles the VMs in seen that isSettled accepts, unless their marker was listed more than once.
// A row that changed after Refresh still has its older version here, so the next Refresh unsettles it.
func (x *Index) Settle(seen []drivers.Observation, isSettled func(drivers.Observation) bool) {
	carriers := make(map[hcp.VMID]int, len(x.last.seen))
	for _, o := range x.last.seen {
		carriers[o.VM]++
	}
	for _, o := range seen {
		if e := x.vms[o.VM]; e != nil && carriers[o.VM] == 1 && isSettled(o) {
			e.fingerprint = fingerprint(o)
			x.vms[o.VM] = e // The key now shares its memory with the caller's keys.
		}
	}
	var rest []drivers.Observation
	for _, o := range x.last.seen {
		if x.last.version != "" && !x.IsSettled(o.VM) {
			rest = append(rest, o)
		}
	}
	x.last.seen = rest
}

// IsSettled reports whether scans skip the VM.
func (x *Index) IsSettled(id hcp.VMID) bool {
	e := x.vms[id]
	return e != nil && e.fingerprint != 0
}

// Unsettle makes the next scan compare the VM with a new observation.
func (x *Index) Unsettle(id hcp.VMID) {
	if e := x.vms[id]; e != nil {
		e.fingerprint = 0
	}
	x.DiscardListing()
}
