package buckets

import (
	"context"

	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/persistence"
)

// recordOrphanBuckets has the S3 names that the leader last found at a provider, whose ID it has. The system's status
// reads it, so that it never waits for the provider.
const recordOrphanBuckets persistence.RecordKind = "orphan_buckets"

func recordOrphans(ctx context.Context, providers *backend.Registry, provider backend.Provider) error {
	store := providers.Store
	names, err := Orphans{Store: store, Providers: providers}.Names(ctx, provider.Options[objectstore.OptionShared] != "true")
	if err != nil {
		return err
	}
	return netsync.UpdateRecord(ctx, store, recordOrphanBuckets, provider.ID, func([]string) []string { return names })
}

// OrphanBuckets returns the S3 names of up to limit buckets that the leader last found, and that nobody has adopted since.
func OrphanBuckets(ctx context.Context, store persistence.Store, provider backend.Provider, limit int) (names []string, err error) {
	var recorded []string
	if _, err := (netsync.Reader{Store: store}).ReadRecord(ctx, recordOrphanBuckets, provider.ID, &recorded); err != nil {
		return nil, err
	}
	for i := 0; i < len(recorded) && len(names) < limit; i++ {
		isOrphan, err := Orphans{Store: store}.IsOrphan(ctx, recorded[i])
		if err != nil {
			return nil, err
		} else if isOrphan {
			names = append(names, recorded[i])
		}
	}
	return names, nil
}
