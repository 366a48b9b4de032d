package provider

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

func (a *Actor) load() {
	if a.isLoading {
		return
	}
	a.isLoading = true
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		began := a.deps.Clock.Mono()
		st, err := a.deps.Store.LoadCluster(ctx, string(a.id))
		var seen []hcp.Observed
		if err == nil {
			seen, err = a.deps.Store.ListObserved(ctx, a.id)
		}
		var reach map[hcp.ClusterID]hcp.Reachability
		if err == nil {
			reach, err = a.deps.Store.Reachability(ctx)
		}
		stored := make(map[vmKey]summary, len(seen))
		for _, o := range seen {
			stored[keyOf(o.VM)] = summarize(o)
		}
		a.deps.Activated("cluster", a.deps.Clock.Mono()-began)
		a.self.Tell(loaded{st, stored, reach[a.id], err})
	}()
}

func (a *Actor) onLoaded(m loaded) {
	a.isLoading = false
	if !hcp.IsCode(m.err, hcp.CodeNotFound) {
		faultlog.Warn(a.log, m.err, "failed to load the cluster")
	}
	switch {
	case hcp.IsCode(m.err, hcp.CodeNotFound):
		a.isLoaded = true // a registration may follow
	case m.err != nil:
		for _, msg := range a.early {
			a.turnAway(msg)
		}
		a.early = nil
		a.deps.Clock.AfterFunc(time.Second, func() { a.self.Tell(Activate{}) })
		return
	case !a.deps.Standing.Owns(a.id) || !a.mayClaim(m.state.Cluster):
		// A message that was under way while the cluster moved called this activation.
		// It must not take the claim from the owner.
		a.isMoving = true
		a.leave(movedOn())
		return
	case a.mustWait(m.state):
		a.deps.Clock.AfterFunc(askHolderEvery, func() { a.self.Tell(Activate{}) })
		return
	default:
		a.isLoaded = true
		a.cluster, a.epoch, a.seq = m.state.Cluster, m.state.Epoch, m.state.Seq
		a.stored, a.wasUp = m.seen, m.reach.Reachable
		if announced := a.cluster.AnnouncedUp; announced != nil { // The reachability is another write, which can succeed or fail alone.
			a.wasUp = *announced
		}
		a.removed.names = a.cluster.RemovedHosts
		if !a.cluster.Deleted {
			// The claim fences every older activation before the first provider call.
			a.isClaiming = true
			a.commit(persistence.Commit{}, nil, a.onClaimed)
		}
	}
	a.receiveEarly()
}

// receiveEarly handles the messages that were held back, in their order of arrival.
func (a *Actor) receiveEarly() {
	early := a.early
	a.early = nil
	for _, msg := range early {
		a.Receive(msg)
	}
}

// govern opens the driver and begins to probe and sweep.
func (a *Actor) govern() {
	if a.driver == nil { // a probe that an operator asked for may use it already
		a.openDriver()
	}
	if a.cluster.Info != nil {
		a.deps.Settled(a.id, a.cluster.Info.SettleTime)
	}
	a.isTicking = true
	a.resumeInventoryAge()
	a.beginLook()
	a.onTick()
}
