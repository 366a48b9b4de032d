package netsync

import (
	"context"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/persistence"
)

func bucketSources() []source {
	return []source{
		{kind: buckets.KindBucket, service: backend.ObjectStorage, want: reader.bucket, affects: reader.keysOfBucket,
			isPermitting: true, holdsData: true},
		{kind: buckets.KindKey, service: backend.ObjectStorage, want: reader.storageKey, affects: reader.bucketsOfKey, isPermitting: true},
	}
}

// errLeftAlone is the result of source.want for an object that must be neither changed nor removed.
var errLeftAlone = errors.New("the object is left as it is")

// isKept reports whether a bucket is still wanted after its delete has failed, so that its data stays reachable and
// drift repair leaves it alone.
func isKept(o buckets.Bucket) bool { return o.State == hcp.ResourceError && o.ObservedGeneration > 0 }

func (r reader) bucket(ctx context.Context, id string) (backend.Object, error) {
	o, isWanted, err := load[buckets.Spec, buckets.Status](ctx, r, id)
	if err != nil {
		return nil, err
	}
	if !isWanted && !isKept(o) {
		return nil, r.checkRemovable(ctx, o)
	}
	isFirst, origin := o.ObservedGeneration == 0, o.Status.Private
	b := objectstore.Bucket{ID: o.ID, Name: o.Status.BucketName, Project: o.Project, QuotaBytes: o.Spec.QuotaBytes(),
		IsPublic: o.Spec.Access == buckets.PublicRead, Versioning: o.Spec.Versioning,
		IsNew: isFirst && !origin.IsAdopted, IsLeaving: !isWanted, IsAdopted: isFirst && origin.IsAdopted, TakesOver: isFirst && origin.TakesOver}
	keys, err := r.resourcesOfKind(ctx, o.Project, buckets.KindKey)
	if err != nil {
		return nil, err
	}
	for _, row := range keys {
		stored, isWanted, err := decode[buckets.KeySpec, buckets.KeyStatus](ctx, r, row)
		if err != nil {
			return nil, err
		}
		if k := keyOf(stored); isWanted && k.Covers(id) {
			b.Keys = append(b.Keys, k)
		}
	}
	return b, nil
}

// checkRemovable returns errLeftAlone for a failed create whose bucket may be in use: that of an adoption, and one that
// may have been retried after the backup that the store was restored from.
func (r reader) checkRemovable(ctx context.Context, o buckets.Bucket) error {
	if !isUncreated(o.Meta) {
		return nil
	}
	resumed, err := r.lastResume(ctx)
	if err == nil && (o.Status.Private.IsAdopted || !o.CreatedAt.After(resumed)) {
		return errLeftAlone
	}
	return err
}

func keyOf(o kind.Object[buckets.KeySpec, buckets.KeyStatus]) objectstore.Key {
	return objectstore.Key{ID: o.ID, Project: o.Project, IsReadOnly: o.Spec.ReadOnly, OnlyBucket: o.Spec.Bucket}
}

func (r reader) storageKey(ctx context.Context, id string) (backend.Object, error) {
	o, isWanted, err := load[buckets.KeySpec, buckets.KeyStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	k := keyOf(o)
	all, err := r.resourcesOfKind(ctx, o.Project, buckets.KindBucket)
	if err != nil {
		return nil, err
	}
	for _, row := range all {
		b, isWanted, err := decode[buckets.Spec, buckets.Status](ctx, r, row)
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
func (r reader) keysOfBucket(ctx context.Context, id string) ([]string, error) {
	o, _, err := load[buckets.Spec, buckets.Status](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	return r.idsOfKind(ctx, o.Project, buckets.KindKey)
}

// bucketsOfKey returns the buckets that name a key.
func (r reader) bucketsOfKey(ctx context.Context, id string) ([]string, error) {
	o, _, err := load[buckets.KeySpec, buckets.KeyStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	} else if o.Spec.Bucket != "" {
		return []string{o.Spec.Bucket}, nil
	}
	return r.idsOfKind(ctx, o.Project, buckets.KindBucket)
}

// isBucketsOwnFault reports whether an error is about the state of a bucket, which must not fail the job of a key.
func isBucketsOwnFault(err error) bool {
	return objectstore.Is(err, objectstore.ReasonLost) || objectstore.Is(err, objectstore.ReasonNotEmpty)
}

// BucketContents implements buckets.Inspector.
func (s *Syncer) BucketContents() buckets.Contents { return buckets.Contents{Providers: s.Providers} }

// purge removes a bucket whose delete was forced. Only that job calls it, and never drift repair.
func (s *Syncer) purge(ctx context.Context, id string) error {
	if from, _ := sourceOf(id); from.kind != buckets.KindBucket {
		return nil
	}
	st, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, id)
	if err != nil || st.Resource.State != hcp.ResourceDeleting || !st.Resource.Forced {
		return err
	}
	o, err := kind.Decode[buckets.Spec, buckets.Status](st.Resource)
	if err != nil {
		return err
	}
	gateway, err := objectstore.Use(ctx, s.Providers)
	if err != nil {
		return err
	}
	if isDone, err := gateway.Purge(ctx, o.Status.BucketName); isDone || err != nil {
		return err
	}
	return kind.Pending{After: time.Millisecond, Renew: true}
}
