package buckets

import (
	"context"

	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/persistence"
)

// reportID keeps the report of the buckets apart from that of the provider's keys.
func reportID(provider backend.Provider) string { return provider.ID + "/buckets" }

func recordOrphans(ctx context.Context, providers *backend.Registry, provider backend.Provider) error {
	store := providers.Store
	names, err := Orphans{Store: store, Providers: providers}.Names(ctx, provider.Options[objectstore.OptionShared] != "true")
	if err != nil {
		return err
	}
	var report orphan.Report
	for _, name := range names {
		report.Objects = append(report.Objects, orphan.Object{ID: objectstore.BucketID(name), Kind: KindBucket, Name: name})
	}
	return report.Store(ctx, store, reportID(provider))
}

// OrphanBuckets returns the S3 names of the buckets that the leader last found, and that nobody has adopted since.
func OrphanBuckets(ctx context.Context, store persistence.Store, provider backend.Provider) (names []string, _ error) {
	report, err := orphan.LastReport(ctx, store, reportID(provider))
	for _, o := range report.Objects {
		names = append(names, o.Name)
	}
	return names, err
}
