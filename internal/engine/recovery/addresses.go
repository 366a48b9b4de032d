package recovery

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

func changesOf(holder string, addresses []resource.Address, release bool) (changes []persistence.AddressChange) {
	for _, a := range addresses {
		changes = append(changes, persistence.AddressChange{Network: a.Network, IP: a.IP, VM: hcp.VMID(holder), Release: release})
	}
	return changes
}

// reserve takes the addresses, or waits for those that another holder has.
func reserve(ctx context.Context, store persistence.Store, addresses []persistence.AddressChange) error {
	if len(addresses) == 0 {
		return nil
	}
	if len(addresses) <= 4*commitSize {
		err := store.Commit(ctx, persistence.Commit{Addresses: addresses})
		if !isRefused(err, persistence.RefusedAddress) {
			return err
		} else if len(addresses) == 1 {
			return awaitAddress(ctx, store, addresses[0])
		}
	}
	if err := reserve(ctx, store, addresses[:len(addresses)/2]); err != nil {
		return err
	}
	return reserve(ctx, store, addresses[len(addresses)/2:])
}

// awaitAddress has a holder wait for an address. A restored row that was deleted after the backup has it until it is
// deleted again.
func awaitAddress(ctx context.Context, store persistence.Store, wanted persistence.AddressChange) error {
	queued := wanted
	queued.Network = persistence.QueueOf(wanted.Network)
	for _, a := range []persistence.AddressChange{queued, wanted} { // It may have become free meanwhile.
		err := store.Commit(ctx, persistence.Commit{Addresses: []persistence.AddressChange{a}})
		if err != nil && !isRefused(err, persistence.RefusedAddress) {
			return err
		}
	}
	return nil
}

// recordHold has a hold.
const recordHold persistence.RecordKind = "address_hold"

// hold is a reservation of addresses that neither a row nor a lost record lists.
type hold struct {
	Holder    string             `json:"holder"`
	Addresses []resource.Address `json:"addresses"`
	// Row is the VM or the resource with whose delete it ends. It is empty in the hold of an orphan.
	Row string `json:"row,omitempty"`
	// Source is the cluster or the provider that has the orphan, and Ref its ID on a cluster.
	Source string `json:"source,omitempty"`
	Ref    string `json:"ref,omitempty"`
}

// record has the source as its parent, so that each scan reads only its own holds.
func (h hold) record(version int64) persistence.RecordChange {
	change := put(recordHold, h.id(), version, h)
	change.Parent = h.Source
	return change
}

func (h hold) id() string { return h.Source + "/" + h.Holder }

// holdGained reserves the addresses that a row has gained after the backup, such as that of a new NIC.
func holdGained(ctx context.Context, store persistence.Store, restored, logged Lost) error {
	has := restored.addresses()
	gained := slices.DeleteFunc(slices.Clone(logged.addresses()), func(a resource.Address) bool { return slices.Contains(has, a) })
	return extendHold(ctx, store, hold{Holder: logged.ID, Row: logged.ID, Addresses: gained})
}

// extendHold adds addresses to a hold, and reserves those that are free. The record comes first, so that none can leak.
func extendHold(ctx context.Context, store persistence.Store, h hold) error {
	for len(h.Addresses) > 0 {
		var old hold
		version, err := readRecord(ctx, store, recordHold, h.id(), &old)
		if err != nil {
			return err
		}
		next := h
		next.Addresses = old.Addresses
		for _, a := range h.Addresses {
			if !slices.Contains(next.Addresses, a) {
				next.Addresses = append(next.Addresses, a)
			}
		}
		if len(next.Addresses) > len(old.Addresses) {
			err = store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{next.record(version)}})
		}
		if err == nil {
			err = reserve(ctx, store, changesOf(h.Holder, h.Addresses, false))
		}
		if !isRefused(err, persistence.RefusedVersion) {
			return err
		}
	}
	return nil
}

// releaseEnded ends the holds whose row has been deleted.
func releaseEnded(ctx context.Context, store persistence.Store) error {
	holds, err := persistence.ReadRecords[hold](ctx, store, recordHold, "")
	if err != nil {
		return err
	}
	r := releaser{store: store}
	for _, h := range holds {
		if h.Row == "" {
			continue
		}
		exists, err := hasLiveRow(ctx, store, h.Row)
		if err == nil && !exists {
			err = r.release(ctx, h)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hasLiveRow reports whether an ID is that of a resource, or of a VM that is not deleted.
func hasLiveRow(ctx context.Context, store persistence.Store, id string) (_ bool, err error) {
	var known hcp.Known
	if hcp.IsID(hcp.KindVM, id) {
		known, err = store.GetVM(ctx, "", id)
	} else {
		_, err = persistence.ResourcesOf(store).LoadResource(ctx, id)
	}
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return false, nil
	}
	return err == nil && known.VM.Lifecycle != hcp.LifecycleDeleted, err
}

// releaser ends holds. It reads all of them once, because several sources can have one for the same holder.
type releaser struct {
	store    persistence.Store
	byHolder map[string][]hold
}

// kept returns the addresses that the holder has for another reason than h, which it then forgets.
func (r *releaser) kept(ctx context.Context, h hold) ([]resource.Address, error) {
	if r.byHolder == nil {
		holds, err := persistence.ReadRecords[hold](ctx, r.store, recordHold, "")
		if err != nil {
			return nil, err
		}
		r.byHolder = map[string][]hold{}
		for _, one := range holds {
			r.byHolder[one.Holder] = append(r.byHolder[one.Holder], one)
		}
	}
	var lost Lost
	_, err := readRecord(ctx, r.store, RecordLost, h.Holder, &lost)
	kept := lost.addresses()
	r.byHolder[h.Holder] = slices.DeleteFunc(r.byHolder[h.Holder], func(other hold) bool { return other.Source == h.Source })
	for _, other := range r.byHolder[h.Holder] {
		kept = append(kept, other.Addresses...)
	}
	return kept, err
}

// release frees the addresses of a hold, and deletes it.
func (r *releaser) release(ctx context.Context, h hold) error {
	kept, err := r.kept(ctx, h)
	if err != nil {
		return err
	}
	freed := slices.DeleteFunc(slices.Clone(h.Addresses), func(a resource.Address) bool { return slices.Contains(kept, a) })
	for batch := range slices.Chunk(freed, 4*commitSize) {
		if err := r.store.Commit(ctx, persistence.Commit{Addresses: changesOf(h.Holder, batch, true)}); err != nil {
			return err
		}
	}
	record, err := r.store.GetRecord(ctx, recordHold, h.id())
	if err == nil {
		err = r.store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record, Delete: true}}})
	}
	if isRefused(err, persistence.RefusedVersion) || hcp.IsCode(err, hcp.CodeNotFound) { // Another node was faster.
		return nil
	}
	return err
}
