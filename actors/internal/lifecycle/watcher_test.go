package lifecycle

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// listedStore has rows and no events.
type listedStore struct {
	persistence.Store
	persistence.Resources
	rows []resource.Resource
}

func (s listedStore) ListResources(context.Context, persistence.ResourceFilter) ([]resource.Resource, error) {
	return s.rows, nil
}

func (listedStore) LastPosition(context.Context) (int64, error) { return 0, nil }

func TestEventsAreFollowedOnlyOnceAResourceIsObserved(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ isStored, isActivated bool }{{}, {isStored: true}, {isActivated: true}} {
		synctest.Test(t, func(t *testing.T) {
			k, r, deps := probe(func(context.Context) {})
			var store listedStore
			if c.isStored {
				store.rows = []resource.Resource{r}
			}
			deps.Engine.Store, deps.Engine.Owns = store, func(hcp.ClusterID) bool { return false }
			deps.Kinds, deps.InUse = kind.Registry{k}, make(chan struct{}, 1)
			follows := make(chan bool, 1)
			w := Watcher{Deps: *deps, WaitEvents: func() (<-chan struct{}, func()) {
				follows <- true
				return nil, func() {}
			}}
			go w.Run(t.Context())
			synctest.Wait()
			if c.isActivated {
				deps.hintInUse()
				synctest.Wait()
			}
			if got := len(follows) > 0; got != (c.isStored || c.isActivated) {
				t.Errorf("%+v: the watcher follows events: %v", c, got)
			}
		})
	}
}
