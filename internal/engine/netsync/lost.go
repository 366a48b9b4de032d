package netsync

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/persistence"
)

// lostID names the only record of a Model.RecordLost. It has the times since which objects have been missing, by their IDs.
const lostID = "all"

// recordLost stores which objects the provider no longer has. Their tasks stay queued until they are back or deleted.
func (f *follower) recordLost(ctx context.Context) error {
	if f.model.RecordLost == "" || !f.hasScanned {
		return nil
	}
	return UpdateRecord(ctx, f.Store, f.model.RecordLost, lostID, func(recorded map[string]time.Time) map[string]time.Time {
		lost := map[string]time.Time{}
		for id, t := range f.queue {
			if _, wasLost := recorded[id]; t.isLost || wasLost {
				lost[id] = cmp.Or(recorded[id], f.clock.Now())
			}
		}
		if len(lost) == 0 {
			return nil
		}
		return lost
	})
}

// LostSince returns since when each lost object has been missing, by its ID. Some may have been deleted since.
func LostSince(ctx context.Context, store persistence.Store, record persistence.RecordKind) (lost map[string]time.Time, err error) {
	_, err = Reader{store}.ReadRecord(ctx, record, lostID, &lost)
	return lost, err
}

// Lost is a resource that the store has, and its provider does not.
type Lost struct {
	Subject
	Since time.Time
}

// ListLost returns up to limit lost objects.
func ListLost(ctx context.Context, store persistence.Store, record persistence.RecordKind, limit int) (all []Lost, err error) {
	lost, err := LostSince(ctx, store, record)
	ids := slices.Sorted(maps.Keys(lost))
	for i := 0; err == nil && i < len(ids) && len(all) < limit; i++ {
		var about Subject
		if about, err = (Reader{store}).subject(ctx, ids[i]); about.ID != "" {
			all = append(all, Lost{about, lost[ids[i]]})
		}
	}
	return all, err
}
