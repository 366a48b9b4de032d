package objectstore

import (
	"cmp"
	"context"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
)

// Simulator is a provider that keeps buckets and keys in memory, without their data.
type Simulator struct {
	simulated.World
	held map[string]Usage // by the ID of a bucket
	lost map[string]bool
}

// Driver returns the driver that connects to the simulator.
func (w *Simulator) Driver() backend.Driver {
	return backend.Driver{Service: Service, DevEndpoint: "https://s3.invalid", Open: func(c backend.Config) (backend.Backend, error) {
		_, err := PublicEndpoint(c.Endpoint, c.Options)
		if err := cmp.Or(err, CheckShared(c.Options)); err != nil {
			return nil, err
		}
		conn, err := w.Open(c, OptionPublicEndpoint, OptionShared)
		return gateway{conn, w}, err
	}}
}

// Fill sets what a bucket holds.
func (w *Simulator) Fill(bucket string, u Usage) {
	w.Lock()
	defer w.Unlock()
	if w.held == nil {
		w.held = map[string]Usage{}
	}
	w.held[BucketID(bucket)] = u
}

// Lose removes a bucket as an accident would. Other buckets that a Simulator lacks are created again, because it forgets
// them when hcpd restarts.
func (w *Simulator) Lose(bucket string) {
	w.Lock()
	defer w.Unlock()
	id := BucketID(bucket)
	if w.lost == nil {
		w.lost = map[string]bool{}
	}
	w.lost[id] = true
	w.forget(id)
}

func (w *Simulator) forget(id string) {
	delete(w.held, id)
	for _, have := range w.ByInstallation {
		delete(have, id)
	}
}

// gateway adds the rules of buckets to a connection.
type gateway struct {
	simulated.Connection
	sim *Simulator
}

func stateOf(o backend.Object) backend.Object {
	if b, isBucket := o.(Bucket); isBucket {
		b.IsNew, b.IsLeaving, b.IsAdopted, b.TakesOver = false, false, false, false
		return b
	}
	return o
}

func (g gateway) Sync(ctx context.Context, id string, want backend.Want) (bool, error) {
	return g.Connection.Sync(ctx, id, func(ctx context.Context) (backend.Object, error) { // It holds the lock.
		o, err := want(ctx)
		u, isFilled := g.sim.held[id]
		switch b, isBucket := o.(Bucket); {
		case err != nil:
			return nil, err
		case o == nil && isFilled && !u.IsEmpty:
			return nil, NotEmpty()
		case b.IsLeaving && g.ByInstallation[g.Installation][id] == nil:
			return nil, nil
		case isBucket && g.sim.lost[id] && !b.IsNew:
			return nil, Lost()
		case b.TakesOver:
			for installation, have := range g.ByInstallation {
				if installation != g.Installation {
					delete(have, id)
				}
			}
		}
		delete(g.sim.lost, id)
		return stateOf(o), nil
	})
}

func (g gateway) Drifted(ctx context.Context, all []backend.Object) ([]string, error) {
	var states []backend.Object
	have := g.Objects(g.Installation)
	for _, o := range all {
		if b, _ := o.(Bucket); !b.IsLeaving || have[b.ID] != nil {
			states = append(states, stateOf(o))
		}
	}
	return g.Connection.Drifted(ctx, states)
}

func (g gateway) Usage(_ context.Context, bucket string) (Usage, error) {
	g.Lock()
	defer g.Unlock()
	id := BucketID(bucket)
	u, isFilled := g.sim.held[id]
	if err := g.Reach(); err != nil {
		return u, err
	} else if g.sim.lost[id] {
		return u, Lost()
	}
	u.IsEmpty = u.IsEmpty || !isFilled
	return u, nil
}

func (g gateway) Purge(_ context.Context, bucket string) (bool, error) {
	g.Lock()
	defer g.Unlock()
	if err := g.Reach(); err != nil {
		return false, err
	}
	if id := BucketID(bucket); g.ByInstallation[g.Installation][id] != nil {
		g.sim.forget(id)
	}
	return true, nil
}

func (g gateway) Names(_ context.Context, withForeign bool) (names []string, err error) {
	g.Lock()
	defer g.Unlock()
	for installation, have := range g.ByInstallation {
		for _, o := range have {
			if b, isBucket := o.(Bucket); isBucket && (withForeign || installation == g.Installation) {
				names = append(names, b.Name)
			}
		}
	}
	return names, g.Reach()
}

func (g gateway) Inspect(_ context.Context, bucket string) (Found, error) {
	g.Lock()
	defer g.Unlock()
	if err := g.Reach(); err != nil {
		return Found{}, err
	}
	id := BucketID(bucket)
	for installation, have := range g.ByInstallation {
		if b, _ := have[id].(Bucket); b.Name == bucket {
			return Found{
				Name: bucket, Project: b.Project, IsForeign: installation != g.Installation,
				IsPublic: b.IsPublic, Versioning: b.Versioning,
				Bytes: g.sim.held[id].Bytes, Objects: g.sim.held[id].Objects, QuotaBytes: b.QuotaBytes,
			}, nil
		}
	}
	return Found{}, Lost()
}
