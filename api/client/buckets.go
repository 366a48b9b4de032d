package client

import (
	"context"
	"net/http"
	"net/url"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// BucketUsage asks the object storage what a bucket holds.
func (p *Project) BucketUsage(ctx context.Context, bucket string) (v1.BucketUsage, error) {
	return get[v1.BucketUsage](ctx, p.c, p.path+"/buckets/"+escape(bucket)+"/usage", nil)
}

// ForceDelete makes the delete of a bucket, a project or a kind with ForcesParts also delete all that it holds.
func ForceDelete() CallOption { return func(r *request) { r.query = url.Values{"force": {"true"}} } }

// ListOrphanBuckets lists the buckets in the object storage that the database has no record of.
func (o *Ops) ListOrphanBuckets(ctx context.Context) (v1.Page[v1.OrphanBucket], error) {
	return get[v1.Page[v1.OrphanBucket]](ctx, o.c, ops+"/buckets/orphans", nil)
}

// AdoptBucket starts the job that makes an orphan a bucket of a project.
func (o *Ops) AdoptBucket(ctx context.Context, in v1.AdoptBucket, opts ...CallOption) (v1.AdoptedBucket, error) {
	return mutate[v1.AdoptedBucket](ctx, o.c, http.MethodPost, ops+"/buckets/adopt", in, opts)
}
