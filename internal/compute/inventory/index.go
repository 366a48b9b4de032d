package inventory

import (
	"context"
	"iter"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Store is what an Index reads.
type Store interface {
	persistence.VMVersions
	Generation(ctx context.Context) (string, error)
}

// Index knows which VMs of one cluster are settled. A scan calls Refresh, List and Compare, in that order.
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
	version     uint64 // a digest of the row's version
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
	err = store.ScanVMVersions(ctx, cluster, func(id hcp.VMID, v persistence.VMVersion) {
		e, version := x.vms[id], Hash(v)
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

// Settled yields the VMs that scans skip.
func (x *Index) Settled() iter.Seq[hcp.VMID] {
	return func(yield func(hcp.VMID) bool) {
		for id, e := range x.vms {
			if e.fingerprint != 0 && !yield(id) {
				return
			}
		}
	}
}

func (x *Index) isSettled(id hcp.VMID) bool {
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
