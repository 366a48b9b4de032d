package rgw

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// maxRounds bounds a Sync that other calls keep overtaking.
const maxRounds = 12

// Sync implements backend.Backend. The gateway has no conditional writes, so it reads the store and the gateway again
// after each change, until they agree.
func (g *gateway) Sync(ctx context.Context, id string, want backend.Want) (changed bool, err error) {
	last := failure(errors.New("the gateway does not keep the settings of " + id))
	for range maxRounds {
		o, err := want(ctx)
		if err != nil {
			return changed, err
		}
		wrote, err := g.apply(ctx, id, o)
		status := refusalOf(err).status // A write that another one overtook can also end with 500.
		if changed = changed || wrote; status == http.StatusConflict || wrote && status == http.StatusInternalServerError || isAbsent(err) {
			last = err
		} else if err != nil || !wrote {
			return changed, err
		}
	}
	return changed, last
}

func (g *gateway) apply(ctx context.Context, id string, o backend.Object) (wrote bool, err error) {
	switch o := o.(type) {
	case objectstore.Bucket:
		return g.putBucket(ctx, o)
	case objectstore.Key:
		return g.putKey(ctx, o)
	}
	if strings.HasPrefix(id, objectstore.KeyPrefix) {
		return g.removeKey(ctx, id)
	}
	return g.removeBucket(ctx, id)
}

// Drifted implements backend.Backend.
func (g *gateway) Drifted(ctx context.Context, all []backend.Object) (ids []string, err error) {
	others, err := g.listBuckets(ctx)
	if err != nil {
		return nil, err
	}
	keys, err := g.listKeys(ctx)
	if err != nil {
		return nil, err
	}
	maps.Copy(others, keys)
	isSame := make([]bool, len(all))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	for i, o := range all {
		group.Go(func() error {
			same, err := g.isSame(ctx, o)
			isSame[i] = same && err == nil
			if err == nil {
				return nil
			} else if _, _, outage := g.Check(ctx); outage == nil { // Only this object is unreadable.
				return nil
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	for i, o := range all {
		if delete(others, o.ObjectID()); !isSame[i] {
			ids = append(ids, o.ObjectID())
		}
	}
	return append(ids, slices.Sorted(maps.Keys(others))...), nil
}

func (g *gateway) isSame(ctx context.Context, o backend.Object) (bool, error) {
	if key, isKey := o.(objectstore.Key); isKey {
		_, isSame, err := g.compareKey(ctx, key)
		return isSame, err
	}
	writes, err := g.compareBucket(ctx, o.(objectstore.Bucket))
	if objectstore.Is(err, objectstore.ReasonLost) || isAbsent(err) {
		return false, nil
	}
	return len(writes) == 0, err
}
