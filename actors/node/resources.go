package node

import (
	"context"
	"sync"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/internal/lifecycle"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

func (n *Node) lifecycleDeps() lifecycle.Deps {
	d := n.deps
	return lifecycle.Deps{
		Engine: engine.Deps{Store: d.Store, Clock: d.Clock, Log: d.Log, Owns: n.Owns, MayAct: n.MayAct,
			Committed: n.committed, Activated: d.Observer.Activated, Stepped: &sync.Map{}},
		Config: engine.Config{Policy: engine.Policy(d.Jobs), NewID: d.IDs.New, Jitter: d.Jitter},
		Kinds:  d.Kinds, Children: d.Children, Syncer: d.Syncer, Services: d.Services, Freezes: n.Freezes, CallTimeout: d.Cluster.CallTimeout,
		Sealer: d.Sealer, Overdue: &sync.Map{}, InUse: n.observedInUse,
	}
}

// watchResources runs the observers of the registered kinds until stop is called.
func (n *Node) watchResources() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		watcher := lifecycle.Watcher{Deps: n.lifecycleDeps(), Tell: n.resources.Tell, WaitEvents: n.deps.Wakes.WaitEvents}
		watcher.Run(ctx)
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// newResourceRegistry returns the registry of the actors of all registered kinds.
func (n *Node) newResourceRegistry(limits actors.Limits) *actors.Registry {
	d, shared := n.deps, n.lifecycleDeps()
	activators := map[string]func(*actors.Self) actors.Behaviour{}
	for _, k := range d.Kinds {
		activators[k.Name] = lifecycle.Activator(shared, k)
	}
	return actors.NewRegistry(n.system, clock.WithoutSteps(d.Clock), limits, func(id string, self *actors.Self) actors.Behaviour {
		k, _ := d.Kinds.OfID(id)
		return activators[k.Name](self)
	})
}

// registryOf returns the registry for the target of a command or job. The actors of both take the engine's messages.
func (n *Node) registryOf(target hcp.VMID) *actors.Registry {
	if _, isRegistered := n.deps.Kinds.OfID(string(target)); isRegistered {
		return n.resources
	}
	return n.vms
}

// ResourceCounts are the counts of the actors of the registered kinds, for metrics.
func (n *Node) ResourceCounts() actors.Counts { return n.resources.Counts() }
