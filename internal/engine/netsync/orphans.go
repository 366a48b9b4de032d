package netsync

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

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
	found := orphan.Report{Resumed: f.scannedAfter}
	for _, id := range ids {
		if from := f.sourceOf(id); !from.HoldsData {
			found.Objects = append(found.Objects, orphan.Object{ID: id, Kind: from.Kind})
		}
	}
	err := found.Store(ctx, f.Store, f.provider.ID)
	f.areOrphansStored = err == nil
	return err
}

// HasOrphans reports whether the last scan of a provider has found any.
func (r Reader) HasOrphans(ctx context.Context, providerID string) (bool, error) {
	recorded, err := orphan.LastReport(ctx, r.Store, providerID)
	return len(recorded.Objects) > 0, err
}

// ListOrphans returns the orphans of all providers, and the names of the providers whose orphans are unknown because no
// scan has finished since the store was restored.
func (s *Syncer) ListOrphans(ctx context.Context) (all []orphan.Object, uncompared []string, err error) {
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
		recorded, err := orphan.LastReport(ctx, s.Store, p.ID)
		if err != nil {
			return nil, nil, err
		}
		if hcp.Freezes(freezes).Observing() != nil || !recorded.Resumed.Equal(resumed) {
			uncompared = append(uncompared, p.Name)
			continue
		}
		for _, o := range recorded.Objects {
			o.Provider = p.Name
			all = append(all, o)
		}
	}
	return all, uncompared, nil
}
