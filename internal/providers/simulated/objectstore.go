package simulated

import (
	"context"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// Fill sets what a bucket holds.
func (w *World) Fill(bucket string, u objectstore.Usage) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.held == nil {
		w.held = map[string]objectstore.Usage{}
	}
	w.held[objectstore.BucketID(bucket)] = u
}

// Lose removes a bucket as an accident would. Other buckets that a World lacks are created again, because it forgets
// them when hcpd restarts.
func (w *World) Lose(bucket string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	id := objectstore.BucketID(bucket)
	if w.lost == nil {
		w.lost = map[string]bool{}
	}
	w.lost[id] = true
	w.forget(id)
}

func (w *World) forget(id string) {
	delete(w.held, id)
	for _, have := range w.objects {
		delete(have, id)
	}
}

// gateway adds the rules of buckets to a connection.
type gateway struct{ connection }

func stateOf(o backend.Object) backend.Object {
	if b, isBucket := o.(objectstore.Bucket); isBucket {
		b.IsNew, b.IsLeaving, b.IsAdopted, b.TakesOver = false, false, false, false
		return b
	}
	return o
}

func (g gateway) Sync(ctx context.Context, id string, want backend.Want) (bool, error) {
	return g.connection.Sync(ctx, id, func(ctx context.Context) (backend.Object, error) { // It holds the lock.
		o, err := want(ctx)
		u, isFilled := g.held[id]
		switch b, isBucket := o.(objectstore.Bucket); {
		case err != nil:
			return nil, err
		case o == nil && isFilled && !u.IsEmpty:
			return nil, objectstore.NotEmpty()
		case b.IsLeaving && g.objects[g.installation][id] == nil:
			return nil, nil
		case isBucket && g.lost[id] && !b.IsNew:
			return nil, objectstore.Lost()
		case b.TakesOver:
			for installation, have := range g.objects {
				if installation != g.installation {
					delete(have, id)
				}
			}
		}
		delete(g.lost, id)
		return stateOf(o), nil
	})
}

func (g gateway) Drifted(ctx context.Context, all []backend.Object) ([]string, error) {
	var states []backend.Object
	have := g.Objects(g.installation)
	for _, o := range all {
		if b, _ := o.(objectstore.Bucket); !b.IsLeaving || have[b.ID] != nil {
			states = append(states, stateOf(o))
		}
	}
	return g.connection.Drifted(ctx, states)
}

func (g gateway) Usage(_ context.Context, bucket string) (objectstore.Usage, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	id := objectstore.BucketID(bucket)
	u, isFilled := g.held[id]
	if err := g.reach(); err != nil {
		return u, err
	} else if g.lost[id] {
		return u, objectstore.Lost()
	}
	u.IsEmpty = u.IsEmpty || !isFilled
	return u, nil
}

func (g gateway) Purge(_ context.Context, bucket string) (bool, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.reach(); err != nil {
		return false, err
	}
	if id := objectstore.BucketID(bucket); g.objects[g.installation][id] != nil {
		g.forget(id)
	}
	return true, nil
}

func (g gateway) Names(_ context.Context, withForeign bool) (names []string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for installation, have := range g.objects {
		for _, o := range have {
			if b, isBucket := o.(objectstore.Bucket); isBucket && (withForeign || installation == g.installation) {
				names = append(names, b.Name)
			}
		}
	}
	return names, g.reach()
}

func (g gateway) Inspect(_ context.Context, bucket string) (objectstore.Found, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.reach(); err != nil {
		return objectstore.Found{}, err
	}
	id := objectstore.BucketID(bucket)
	for installation, have := range g.objects {
		if b, _ := have[id].(objectstore.Bucket); b.Name == bucket {
			return objectstore.Found{
				Name: bucket, Project: b.Project, IsForeign: installation != g.installation,
				IsPublic: b.IsPublic, Versioning: b.Versioning,
				Bytes: g.held[id].Bytes, Objects: g.held[id].Objects, QuotaBytes: b.QuotaBytes,
			}, nil
		}
	}
	return objectstore.Found{}, objectstore.Lost()
}
