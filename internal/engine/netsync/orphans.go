package netsync

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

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

// storeOrphans lets every node list the orphans. It leaves out those that hold data, which their services list and adopt.
func (f *follower) storeOrphans(ctx context.Context) error {
	if !f.hasScanned || f.areOrphansStored {
		return nil
	}
	var found, recorded []Orphan
	for _, id := range slices.Sorted(maps.Keys(f.orphans)) {
		if from := f.sourceOf(id); !from.HoldsData {
			found = append(found, Orphan{ID: id, Kind: from.Kind})
		}
	}
	version, err := Reader{f.Store}.ReadRecord(ctx, recordOrphans, f.provider.ID, &recorded)
	if err == nil && !slices.Equal(found, recorded) {
		record := persistence.Record{Kind: recordOrphans, ID: f.provider.ID, Version: version}
		record.Body, _ = json.Marshal(found) // Strings always encode.
		err = f.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})
	}
	f.areOrphansStored = err == nil
	return err
}

// ListOrphans returns the orphans of all providers.
func ListOrphans(ctx context.Context, store persistence.Store) (all []Orphan, err error) {
	providers, err := backend.List(ctx, store)
	if err != nil {
		return nil, err
	}
	for _, p := range providers {
		var recorded []Orphan
		if _, err := (Reader{store}).ReadRecord(ctx, recordOrphans, p.ID, &recorded); err != nil {
			return nil, err
		}
		for _, o := range recorded {
			o.Provider = p.Name
			all = append(all, o)
		}
	}
	return all, nil
}
