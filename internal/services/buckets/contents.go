package buckets

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// Contents asks the provider what buckets hold.
type Contents struct{ Providers *backend.Registry }

// Usage returns what a bucket holds now.
func (c Contents) Usage(ctx context.Context, b Bucket) (objectstore.Usage, error) {
	gateway, err := objectstore.Use(ctx, c.Providers)
	if err != nil {
		return objectstore.Usage{}, err
	}
	u, err := gateway.Usage(ctx, b.Status.BucketName)
	if objectstore.Is(err, objectstore.ReasonLost) && (b.ObservedGeneration == 0 || b.State == hcp.ResourceDeleting) {
		return objectstore.Usage{IsEmpty: true}, nil
	}
	return u, err
}

// Inspector is the part of a job's Syncer that can look into buckets.
type Inspector interface{ BucketContents() Contents }

func hasObjects(ctx context.Context, b *Bucket) (bool, error) {
	u, err := b.Job.Syncer.(Inspector).BucketContents().Usage(ctx, *b)
	return !u.IsEmpty, err
}

// Guard implements admission.Guard. It refuses to delete data without force. It also refuses a quota below the usage,
// with which a project could store more than its own quota.
func (c Contents) Guard(ctx context.Context, r resource.Request, current, next resource.Resource) error {
	before, err := kind.Decode[Spec, Status](current)
	if err != nil {
		return err
	}
	after, err := kind.Decode[Spec, Status](next)
	isDelete := r.Verb == resource.Delete && !r.Force && (current.State != hcp.ResourceDeleting || !current.Forced)
	if err != nil || !isDelete && after.Spec.QuotaGiB >= before.Spec.QuotaGiB {
		return err
	}
	switch u, err := c.Usage(ctx, before); {
	case isDelete && objectstore.Is(err, objectstore.ReasonLost):
	case err != nil:
		return err
	case isDelete && !u.IsEmpty:
		return objectstore.NotEmpty()
	case !isDelete && u.Bytes > after.Spec.QuotaBytes():
		return hcp.Errorf(hcp.CodeConflict, "quota_below_usage", "the bucket holds %d bytes, which is more than %d GiB", u.Bytes, after.Spec.QuotaGiB).
			WithHint("delete objects, old versions and unfinished uploads first, or choose a larger quota_gib")
	}
	return nil
}
