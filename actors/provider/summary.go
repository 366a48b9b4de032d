package provider

import (
	"maps"
	"unique"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/inventory"
)

// vmKey is a random 64-bit digest of a VM's ID. It replaces the ID in maps that have an entry for every VM.
type vmKey uint64

func keyOf(id hcp.VMID) vmKey { return vmKey(inventory.Hash(id)) }

// dropGone removes the VMs that a scan neither read nor skipped. It walks the map only if the numbers differ.
func dropGone[V any](vms map[vmKey]V, s sweep) {
	present := map[vmKey]bool{}
	for id := range s.known {
		if _, has := vms[keyOf(id)]; has {
			present[keyOf(id)] = true
		}
	}
	if len(vms) == 0 || len(vms) == len(present)+s.settled {
		return
	}
	for id := range s.index.Settled() {
		present[keyOf(id)] = true
	}
	maps.DeleteFunc(vms, func(key vmKey, _ V) bool { return !present[key] })
}

// summary is what the actor keeps of a stored observation. There is one for every VM, so it must stay small.
type summary struct {
	digest    uint64 // of the observed values
	addresses uint64 // their digest, or 0 if there are none
	at        int64  // Unix nanoseconds
	host      unique.Handle[string]
}

func summarize(o hcp.Observed) summary {
	s := summary{at: o.At.UnixNano(), host: unique.Make(o.Host)}
	if len(o.Addresses) > 0 {
		s.addresses = inventory.Hash(len(o.Addresses), o.Addresses...)
	}
	s.digest = inventory.Hash(struct {
		power     hcp.Power
		host      string
		sizes     [4]int
		addresses uint64
		isMissing bool
		isHA      bool
	}{o.Power, o.Host, [...]int{o.VCPUs, o.MemoryMiB, o.DiskGiB, o.Disks}, s.addresses, o.Missing, o.HAManaged})
	return s
}

// lastObserved returns the VM's latest observation, which may not be stored yet.
func (a *Actor) lastObserved(vm hcp.VMID) (summary, bool) {
	if o, ok := a.fresh[vm]; ok {
		return summarize(o), true
	}
	s, ok := a.stored[keyOf(vm)]
	return s, ok
}
