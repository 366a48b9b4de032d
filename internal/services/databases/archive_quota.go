package databases

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

const verbGrow = "grow"

// quotaFor leaves as much room for the log and the next base backup as the present ones take.
func quotaFor(volumeGiB int, backups []Backup) int64 {
	const largestBucketGiB = 1 << 20
	var bytes int64
	for _, b := range backups {
		bytes += b.Bytes
	}
	return min(max(4*int64(volumeGiB), 2*(bytes>>30+1)), largestBucketGiB)
}

// neededQuota is zero for an archive that gets nothing more.
func neededQuota(ctx context.Context, store persistence.Store, a *Archive) (int64, error) {
	switch d, err := kind.Get[Spec, Status](ctx, store, a.Project, KindDatabase, a.Spec.Database); {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return 0, nil
	case err != nil || d.Status.Archive != a.ID:
		return 0, err
	default:
		return quotaFor(d.Status.AllocatedGiB, a.Status.Backups), nil
	}
}

func observeQuota(ctx context.Context, a *Archive, see kind.Sight, found *kind.Finding) error {
	needed, err := neededQuota(ctx, see.Store, a)
	if needed > max(a.Spec.QuotaGiB, a.Status.GrownGiB) {
		found.Repair = &kind.Repair{Verb: verbGrow, Reason: "storage_low"}
		servicevms.Note(found, "storage_low", "archive_small", fmt.Sprintf("it grows to %d GiB if the quota bucket_gib allows", needed))
	}
	return err
}

func growVerb() kind.Verb[ArchiveSpec, ArchiveStatus] {
	plan := func(ctx context.Context, a *Archive) error {
		needed, err := neededQuota(ctx, a.Job.Store, a)
		a.Status.GrownGiB = max(a.Status.GrownGiB, needed)
		return err
	}
	undo := func(ctx context.Context, a *Archive) error {
		bucket, err := bucketOf(ctx, a.Job.Store, *a)
		if err == nil {
			a.Status.GrownGiB = min(a.Status.GrownGiB, bucket.Spec.QuotaGiB)
		}
		return err
	}
	return kind.Verb[ArchiveSpec, ArchiveStatus]{
		Name: verbGrow, Summary: "Raise the quota to what the database needs now", In: servicevms.Usable(),
		Steps: []kind.Step[ArchiveSpec, ArchiveStatus]{
			{Name: "plan_quota", Do: plan, Undo: undo},
			kind.ApplyParts[ArchiveSpec, ArchiveStatus](servicevms.SlotBucket),
		},
	}
}

func bucketOf(ctx context.Context, store persistence.Store, a Archive) (buckets.Bucket, error) {
	return kind.Get[buckets.Spec, buckets.Status](ctx, store, a.Project.System(), buckets.KindBucket, a.PartID(servicevms.SlotBucket))
}
