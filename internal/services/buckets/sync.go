package buckets

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/persistence"
)

// RecordLost has the buckets that the provider no longer has; see netsync.LostSince.
const RecordLost persistence.RecordKind = "lost_buckets"

// Synced says how the kinds appear at the object storage provider.
func Synced() netsync.Model {
	return netsync.Model{
		Service: objectstore.Service,
		Sources: []netsync.Source{
			{Kind: KindBucket, Want: deriveBucket, Affects: keysOfBucket, IsPermitting: true, HoldsData: true},
			{Kind: KindKey, Want: deriveKey, Affects: bucketsOfKey, IsPermitting: true},
		},
		ReasonNotEmpty: objectstore.ReasonNotEmpty,
		ReasonLost:     objectstore.ReasonLost,
		RecordLost:     RecordLost,
		Survey:         recordOrphans,
	}
}

// isKept reports whether a bucket is still wanted after its delete has failed, so that its data stays reachable and
// drift repair leaves it alone.
func isKept(o Bucket) bool { return o.State == hcp.ResourceError && o.ObservedGeneration > 0 }

func deriveBucket(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[Spec, Status](ctx, r, id)
	if err != nil {
		return nil, err
	}
	if !isWanted && !isKept(o) {
		return nil, checkRemovable(ctx, r, o)
	}
	isFirst, origin := o.ObservedGeneration == 0, o.Status.Private
	b := objectstore.Bucket{ID: o.ID, Name: o.Status.BucketName, Project: o.Project, QuotaBytes: o.Spec.QuotaBytes(),
		IsPublic: o.Spec.Access == PublicRead, Versioning: o.Spec.Versioning,
		IsNew: isFirst && !origin.IsAdopted, IsLeaving: !isWanted, IsAdopted: isFirst && origin.IsAdopted, TakesOver: isFirst && origin.TakesOver}
	keys, err := netsync.All[KeySpec, KeyStatus](ctx, r, o.Project, KindKey)
	if err != nil {
		return nil, err
	}
	for _, stored := range keys {
		// A part, such as the key of an HTTP route, is in the system project. It reaches a tenant's bucket only by naming it.
		k := keyOf(stored)
		if k.Project == o.Project && k.Covers(id) || k.Project.IsSystem() && k.OnlyBucket == id {
			b.Keys = append(b.Keys, k)
		}
	}
	return b, nil
}

// checkRemovable returns netsync.ErrLeftAlone for a failed create whose bucket may be in use: that of an adoption, and one that
// may have been retried after the backup that the store was restored from.
func checkRemovable(ctx context.Context, r netsync.Reader, o Bucket) error {
	if !netsync.IsUncreated(o.Meta) {
		return nil
	}
	resumed, err := r.LastResume(ctx)
	if err == nil && (o.Status.Private.IsAdopted || !o.CreatedAt.After(resumed)) {
		return netsync.ErrLeftAlone
	}
	return err
}

func keyOf(o kind.Object[KeySpec, KeyStatus]) objectstore.Key {
	return objectstore.Key{ID: o.ID, Project: o.Project, IsReadOnly: o.Spec.ReadOnly, OnlyBucket: o.Spec.Bucket}
}

func deriveKey(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[KeySpec, KeyStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	k := keyOf(o)
	all, err := r.ResourcesOfKind(ctx, o.Project, KindBucket)
	if err != nil {
		return nil, err
	}
	for _, row := range all {
		b, isWanted, err := netsync.Decode[Spec, Status](ctx, r, row)
		if err != nil {
			return nil, err
		}
		if (isWanted || isKept(b)) && k.Covers(b.ID) {
			k.Buckets = append(k.Buckets, b.Status.BucketName)
		}
	}
	return k, nil
}

// keysOfBucket returns the keys of a bucket's project, because each names the buckets that it has access to.
func keysOfBucket(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[Spec, Status](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	return r.IDsOfKind(ctx, o.Project, KindKey)
}

// bucketsOfKey returns the buckets that name a key.
func bucketsOfKey(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[KeySpec, KeyStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	} else if o.Spec.Bucket != "" {
		return []string{o.Spec.Bucket}, nil
	}
	return r.IDsOfKind(ctx, o.Project, KindBucket)
}
