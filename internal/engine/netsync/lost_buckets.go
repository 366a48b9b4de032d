package netsync

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// recordLostBuckets has one record, with the times since which drift repair has missed buckets, by their IDs.
const recordLostBuckets persistence.RecordKind = "lost_buckets"

const lostBucketsID = "all"

// recordLost stores which buckets the provider no longer has. Their tasks stay queued until they are back or deleted.
func (f *follower) recordLost(ctx context.Context) error {
	if f.service != backend.ObjectStorage || !f.hasScanned {
		return nil
	}
	var recorded map[string]time.Time
	version, err := reader{f.Store}.readRecord(ctx, recordLostBuckets, lostBucketsID, &recorded)
	lost := map[string]time.Time{}
	for id, t := range f.queue {
		if _, wasLost := recorded[id]; t.isLost || wasLost {
			lost[id] = cmp.Or(recorded[id], f.clock.Now())
		}
	}
	if err != nil || maps.Equal(lost, recorded) {
		return err
	}
	record := persistence.Record{Kind: recordLostBuckets, ID: lostBucketsID, Version: version}
	record.Body, _ = json.Marshal(lost) // Strings and times always encode.
	return f.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})
}

// LostSince returns since when each lost bucket has been missing, by its ID. Some may have been deleted since.
func LostSince(ctx context.Context, store persistence.Store) (lost map[string]time.Time, err error) {
	_, err = reader{store}.readRecord(ctx, recordLostBuckets, lostBucketsID, &lost)
	return lost, err
}

// Lost is a bucket that the store has, and its provider does not.
type Lost struct {
	Subject
	Since time.Time
}

// ListLost returns up to limit lost buckets.
func ListLost(ctx context.Context, store persistence.Store, limit int) (all []Lost, err error) {
	lost, err := LostSince(ctx, store)
	ids := slices.Sorted(maps.Keys(lost))
	for i := 0; err == nil && i < len(ids) && len(all) < limit; i++ {
		var about Subject
		if about, err = (reader{store}).subject(ctx, ids[i]); about.ID != "" {
			all = append(all, Lost{about, lost[ids[i]]})
		}
	}
	return all, err
}
