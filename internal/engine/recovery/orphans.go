package recovery

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Orphan is an object of this installation that a cluster or a provider has, and that has no row.
type Orphan struct {
	ID string
	// Ref is the ID of a VM on its cluster.
	Ref string
	// Addresses have an empty Network if the source does not tell which one they are on.
	Addresses []resource.Address
}

// Scan is what one source has.
type Scan struct {
	// Source is the ID of the cluster or the provider.
	Source  string
	Orphans []Orphan
	// IsWhole is false if a part of the source could not be read.
	IsWhole bool
	// NetworksOf returns the networks that an IP address may be on.
	NetworksOf func(ip string) ([]hcp.NetworkID, error)
}

// HoldsOrphans reports whether addresses are reserved for the orphans of a source.
func HoldsOrphans(ctx context.Context, store persistence.Store, source string) (bool, error) {
	records, err := store.ListRecords(ctx, recordHold, source)
	return len(records) > 0, err
}

// HoldOrphans reserves the addresses of the orphans that the log did not have, for as long as their source has them. It
// does nothing in a store that has never been restored.
func HoldOrphans(ctx context.Context, store persistence.Store, s Scan) error {
	holds, err := persistence.ReadRecords[hold](ctx, store, recordHold, s.Source)
	if err != nil || len(holds)+len(s.Orphans) == 0 {
		return err
	}
	if isRestored, err := wasRestored(ctx, store); err != nil || !isRestored {
		return err
	}
	left := map[string]hold{}
	for _, h := range holds {
		left[h.Holder] = h
	}
	for _, o := range s.Orphans {
		if err := holdOrphan(ctx, store, s, o, left[o.ID]); err != nil {
			return err
		}
		delete(left, o.ID)
	}
	r := releaser{store: store}
	for _, h := range left {
		if s.IsWhole && h.Row == "" && err == nil {
			err = r.endOrphan(ctx, h)
		}
	}
	return err
}

func wasRestored(ctx context.Context, store persistence.Store) (bool, error) {
	if isObserving, err := persistence.IsObserving(ctx, store); isObserving || err != nil {
		return isObserving, err
	}
	resume, err := catalog.LastResume(ctx, store)
	return !resume.At.IsZero(), err
}

func holdOrphan(ctx context.Context, store persistence.Store, s Scan, o Orphan, old hold) error {
	fresh := slices.DeleteFunc(slices.Clone(o.Addresses), func(a resource.Address) bool {
		return slices.ContainsFunc(old.Addresses, func(held resource.Address) bool { return held.IP == a.IP })
	})
	if len(fresh) == 0 {
		return nil
	}
	for _, known := range []persistence.RecordKind{RecordLost, recordSettled} {
		if has, err := hasRecord(ctx, store, known, o.ID); has || err != nil {
			return err
		}
	}
	h := hold{Holder: o.ID, Source: s.Source, Ref: o.Ref}
	for _, a := range fresh {
		networks := []hcp.NetworkID{a.Network}
		if a.Network == "" {
			var err error
			if networks, err = s.NetworksOf(a.IP); err != nil {
				return err
			}
		}
		for _, network := range networks {
			h.Addresses = append(h.Addresses, resource.Address{Network: network, IP: a.IP})
		}
	}
	return extendHold(ctx, store, h)
}

// endOrphan frees the addresses of what is no longer an orphan. If it has been adopted, they stay until its row is deleted.
func (r *releaser) endOrphan(ctx context.Context, h hold) error {
	exists, err := hasLiveRow(ctx, r.store, h.Holder)
	if exists {
		h.Row = h.Holder
	} else if err == nil && h.Ref != "" {
		var known hcp.Known
		known, err = r.store.VMByRef(ctx, hcp.ClusterID(h.Source), h.Ref)
		h.Row = string(known.VM.ID)
	}
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return err
	}
	if h.Row == "" {
		return r.release(ctx, h)
	}
	record, err := r.store.GetRecord(ctx, recordHold, h.id())
	if err != nil {
		return err
	}
	return r.store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{h.record(record.Version)}})
}
