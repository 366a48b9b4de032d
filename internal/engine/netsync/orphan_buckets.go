package netsync

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/persistence"
)

// recordOrphanBuckets has the S3 names that the leader last found at a provider, whose ID it has. The system's status
// reads it, so that it never waits for the provider.
const recordOrphanBuckets persistence.RecordKind = "orphan_buckets"

// surveyBuckets changes nothing at the provider, so it also runs in observe mode.
func (f *follower) surveyBuckets(ctx context.Context, provider backend.Provider, version int64) {
	now := f.clock.Mono()
	if f.service != backend.ObjectStorage || f.survey.provider == provider.ID && f.survey.version == version && now < f.survey.dueAt {
		return
	}
	f.survey.provider, f.survey.version, f.survey.dueAt = provider.ID, version, now+f.DriftInterval
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	faultlog.Warn(f.log, f.recordOrphanBuckets(ctx, provider), "failed to look for buckets that the database has no record of")
}

func (f *follower) recordOrphanBuckets(ctx context.Context, provider backend.Provider) error {
	names, err := buckets.Orphans{Store: f.Store, Providers: f.Providers}.Names(ctx, provider.Options[objectstore.OptionShared] != "true")
	if err != nil {
		return err
	}
	var recorded []string
	version, err := reader{f.Store}.readRecord(ctx, recordOrphanBuckets, provider.ID, &recorded)
	if err != nil || slices.Equal(names, recorded) {
		return err
	}
	record := persistence.Record{Kind: recordOrphanBuckets, ID: provider.ID, Version: version}
	record.Body, _ = json.Marshal(names) // Strings always encode.
	return f.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record}}})
}

// OrphanBuckets returns the S3 names of up to limit buckets that the leader last found, and that nobody has adopted since.
func OrphanBuckets(ctx context.Context, store persistence.Store, provider backend.Provider, limit int) (names []string, err error) {
	var recorded []string
	if _, err := (reader{store}).readRecord(ctx, recordOrphanBuckets, provider.ID, &recorded); err != nil {
		return nil, err
	}
	for i := 0; i < len(recorded) && len(names) < limit; i++ {
		isOrphan, err := buckets.Orphans{Store: store}.IsOrphan(ctx, recorded[i])
		if err != nil {
			return nil, err
		} else if isOrphan {
			names = append(names, recorded[i])
		}
	}
	return names, nil
}
