package netsync

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// recordOrphans has what the leader last found at the provider whose ID it has.
const recordOrphans persistence.RecordKind = "provider_orphans"

// Orphan is an object that has this installation's mark, and of which the store has no record.
type Orphan struct {
	ID       string `json:"id"`
	Kind     string `json:"kind"` // It is empty if a later release created the object.
	Provider string `json:"-"`
}

// orphanRecord is the body of recordOrphans. A restored store has that of its backup, which says nothing about today.
type orphanRecord struct {
	Resumed time.Time `json:"resumed,omitzero"` // Reader.LastResume when the scan began
	Orphans []Orphan  `json:"orphans,omitempty"`
}

// storeOrphans lets every node list the orphans. It leaves out those that hold data, which their services list and adopt.
func (f *follower) storeOrphans(ctx context.Context) error {
	if !f.hasScanned || f.areOrphansStored {
		return nil
	}
	ids := slices.Collect(maps.Keys(f.orphans))
	for id, t := range f.queue {
		switch {
		case t.project != "" || f.orphans[id]:
		case t.failures > 0 && f.RemoveOrphans: // Its removal has failed.
			ids = append(ids, id)
		default: // It is not known yet whether the store has a record, for example because of a freeze.
			return nil
		}
	}
	slices.Sort(ids)
	found := orphanRecord{Resumed: f.scannedAfter}
	for _, id := range ids {
		if from := f.sourceOf(id); !from.HoldsData {
			found.Orphans = append(found.Orphans, Orphan{ID: id, Kind: from.Kind})
		}
	}
	err := UpdateRecord(ctx, f.Store, recordOrphans, f.provider.ID, func(orphanRecord) orphanRecord { return found })
	f.areOrphansStored = err == nil
	return err
}

// HasOrphans reports whether the last scan of a provider has found any.
func (r Reader) HasOrphans(ctx context.Context, providerID string) (bool, error) {
	var recorded orphanRecord
	_, err := r.ReadRecord(ctx, recordOrphans, providerID, &recorded)
	return len(recorded.Orphans) > 0, err
}

// ListOrphans returns the orphans of all providers, and the names of the providers whose orphans are unknown because no
// scan has finished since the store was restored.
func (s *Syncer) ListOrphans(ctx context.Context) (all []Orphan, uncompared []string, err error) {
	providers, err := backend.List(ctx, s.Store)
	if err != nil {
		return nil, nil, err
	}
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, s.Store, persistence.RecordFreeze, "")
	if err != nil {
		return nil, nil, err
	}
	resumed, err := Reader{s.Store}.LastResume(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range providers {
		if !slices.ContainsFunc(s.Models, func(m Model) bool { return m.Service == p.Service }) {
			continue
		}
		var recorded orphanRecord
		if _, err := (Reader{s.Store}).ReadRecord(ctx, recordOrphans, p.ID, &recorded); err != nil {
			return nil, nil, err
		}
		if hcp.Freezes(freezes).Observing() != nil || !recorded.Resumed.Equal(resumed) {
			uncompared = append(uncompared, p.Name)
			continue
		}
		for _, o := range recorded.Orphans {
			o.Provider = p.Name
			all = append(all, o)
		}
	}
	return all, uncompared, nil
}
