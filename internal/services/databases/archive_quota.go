package databases

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	verbGrow         = "grow"
	largestBucketGiB = 1 << 20
)

// quotaFor leaves as much room for the log and the next base backup as the present ones take.
func quotaFor(volumeGiB int, backups []Backup) int64 {
	var bytes int64
	for _, b := range backups {
		bytes += b.Bytes
	}
	return min(max(4*int64(volumeGiB), 2*(bytes>>30+1)), largestBucketGiB)
}

// neededQuota is zero for an archive that gets nothing more.
func neededQuota(ctx context.Context, see kind.Sight, a *Archive) (int64, error) {
	switch d, err := kind.Get[Spec, Status](ctx, see.Store, a.Project, KindDatabase, a.Spec.Database); {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return 0, nil
	case err != nil || d.Status.Archive != a.ID:
		return 0, err
	default:
		return max(quotaFor(d.Status.AllocatedGiB, a.Status.Backups), quotaForContents(ctx, see, d, a)), nil
	}
}

// quotaForContents covers the log, which grows with the rate of writes and which no member measures. The object storage is
// asked only while the database cannot write to it, and the members keep their log meanwhile.
func quotaForContents(ctx context.Context, see kind.Sight, d Database, a *Archive) int64 {
	cannotWrite := func(c hcp.Condition) bool { return c.Type == "archive_behind" || c.Type == "backup_failed" }
	if !slices.ContainsFunc(d.Conditions, cannotWrite) {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	bytes, err := kind.Instance[buckets.Contents](see.Services).StoredBytes(ctx, a.PartID(servicevms.SlotBucket))
	if err != nil { // The storage is down, not full, and the database's condition says so.
		return 0
	}
	return min(2*(bytes>>30+1), largestBucketGiB)
}

func observeQuota(ctx context.Context, a *Archive, see kind.Sight, found *kind.Finding) error {
	needed, err := neededQuota(ctx, see, a)
	if needed > max(a.Spec.QuotaGiB, a.Status.GrownGiB) {
		found.Repair = &kind.Repair{Verb: verbGrow, Reason: "storage_low"}
		servicevms.Note(found, "storage_low", "archive_small", fmt.Sprintf("it grows to %d GiB if the quota bucket_gib allows", needed))
	}
	return err
}

func growVerb() kind.Verb[ArchiveSpec, ArchiveStatus] {
	plan := func(ctx context.Context, a *Archive) error {
		needed, err := neededQuota(ctx, kind.Sight{Store: a.Job.Store, Services: a.Job.Services}, a)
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
