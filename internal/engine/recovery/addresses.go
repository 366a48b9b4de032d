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

// reserve takes the addresses that it can, and returns those that another holder has or that are outside their pool.
func reserve(ctx context.Context, store persistence.Store, addresses []persistence.AddressChange) (refused []persistence.AddressChange, _ error) {
	if len(addresses) == 0 {
		return nil, nil
	}
	if len(addresses) <= 4*commitSize {
		err := store.Commit(ctx, persistence.Commit{Addresses: addresses})
		if !isRefused(err, persistence.RefusedAddress) {
			return nil, err
		} else if len(addresses) == 1 {
			return addresses, nil
		}
	}
	first, err := reserve(ctx, store, addresses[:len(addresses)/2])
	if err != nil {
		return nil, err
	}
	second, err := reserve(ctx, store, addresses[len(addresses)/2:])
	return slices.Concat(first, second), err
}

func (l *Log) noteContested(ctx context.Context, lost Lost) error {
	for _, a := range changesOf(lost.ID, lost.addresses(), false) {
		uses, err := l.Store.AddressesOf(ctx, a.Network, a.IP)
		if err != nil {
			return err
		}
		if len(uses) == 0 || uses[0].VM != a.VM {
			l.contested = append(l.contested, a)
		}
	}
	return nil
}

// reserveContested takes the addresses that have become free. A restored row that was deleted after the backup has them
// until it is deleted again.
func (l *Log) reserveContested(ctx context.Context) error {
	var left []persistence.AddressChange
	for _, a := range l.contested {
		uses, err := l.Store.AddressesOf(ctx, a.Network, a.IP)
		if err == nil && len(uses) == 0 {
			stillLost := persistence.Reference{Kind: RecordLost, ID: string(a.VM)}
			err = l.Store.Commit(ctx, persistence.Commit{Addresses: []persistence.AddressChange{a}, Needs: []persistence.Reference{stillLost}})
		}
		if len(uses) > 0 || isRefused(err, persistence.RefusedAddress) {
			left = append(left, a)
		} else if err != nil && !isRefused(err, persistence.RefusedReference) {
			return err
		}
	}
	l.contested = left
	return nil
}

// recordHold has a hold under the ID for which its addresses are reserved.
const recordHold persistence.RecordKind = "address_hold"

// hold is a reservation of addresses that neither a row nor a lost record lists.
type hold struct {
	Holder    string             `json:"holder"`
	Addresses []resource.Address `json:"addresses"`
	// Row is the VM or the resource with whose delete it ends. It is empty in the hold of an orphan.
	Row string `json:"row,omitempty"`
}

// holdGained reserves the addresses that a row has gained after the backup, such as that of a new NIC.
func holdGained(ctx context.Context, store persistence.Store, restored, logged Lost) error {
	has := restored.addresses()
	gained := slices.DeleteFunc(slices.Clone(logged.addresses()), func(a resource.Address) bool { return slices.Contains(has, a) })
	return extendHold(ctx, store, logged.ID, hold{Row: logged.ID, Addresses: gained})
}

// extendHold adds addresses to a hold, and reserves those that are free. The record comes first, so that none can leak.
func extendHold(ctx context.Context, store persistence.Store, id string, h hold) error {
	for len(h.Addresses) > 0 {
		var old hold
		version, err := readRecord(ctx, store, recordHold, id, &old)
		if err != nil {
			return err
		}
		next := h
		next.Holder, next.Addresses = id, old.Addresses
		for _, a := range h.Addresses {
			if !slices.Contains(next.Addresses, a) {
				next.Addresses = append(next.Addresses, a)
			}
		}
		if len(next.Addresses) > len(old.Addresses) {
			err = store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{put(recordHold, id, version, next)}})
		}
		if err == nil {
			_, err = reserve(ctx, store, changesOf(id, h.Addresses, false))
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
	for _, h := range holds {
		if h.Row == "" {
			continue
		}
		_, exists, err := liveRow(ctx, store, h.Row)
		if err == nil && !exists {
			err = release(ctx, store, h.Holder, h.Addresses)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// liveRow returns the row of a resource, or of a VM that is not deleted.
func liveRow(ctx context.Context, store persistence.Store, id string) (row Lost, exists bool, err error) {
	if hcp.IsID(hcp.KindVM, id) {
		var known hcp.Known
		known, err = store.GetVM(ctx, "", id)
		row.VM, exists = &known.VM, known.VM.Lifecycle != hcp.LifecycleDeleted
	} else {
		var st persistence.ResourceState
		st, err = persistence.ResourcesOf(store).LoadResource(ctx, id)
		row.Resource, exists = &st.Resource, true
	}
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return Lost{}, false, nil
	}
	return row, exists, err
}

// release deletes a hold, and frees addresses of its holder.
func release(ctx context.Context, store persistence.Store, id string, addresses []resource.Address) error {
	for batch := range slices.Chunk(addresses, 4*commitSize) {
		if err := store.Commit(ctx, persistence.Commit{Addresses: changesOf(id, batch, true)}); err != nil {
			return err
		}
	}
	record, err := store.GetRecord(ctx, recordHold, id)
	if err == nil {
		err = store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record, Delete: true}}})
	}
	if isRefused(err, persistence.RefusedVersion) || hcp.IsCode(err, hcp.CodeNotFound) { // Another node was faster.
		return nil
	}
	return err
}
