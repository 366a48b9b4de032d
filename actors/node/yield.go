package node

import (
	"context"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// yield lets go what this node runs and does not own any more. A new incarnation
// owns nothing of the one before: it was lost, not handed over.
func (n *Node) yield(checksAll bool) {
	incarnation := n.deps.Members.Self().Incarnation
	isLost := n.incarnation != 0 && incarnation != n.incarnation
	n.incarnation = incarnation
	for _, id := range n.clusters.Active() {
		if isLost || !n.Owns(hcp.ClusterID(id)) {
			n.clusters.TellActive(id, provider.Yield{Lost: isLost})
		}
	}
	if !isLost && !checksAll {
		return
	}
	for _, registry := range []*actors.Registry{n.vms, n.resources} {
		for _, id := range registry.Active() {
			registry.TellActive(id, engine.Moved{Now: isLost})
		}
	}
}

// drainWithin is how long a stop waits for provider calls that are under way. The
// next owner looks before it repeats one that took longer.
const drainWithin = 10 * time.Second

// drain waits until no provider call runs.
func (n *Node) drain(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainWithin)
	defer cancel()
	var left sync.WaitGroup
	for _, id := range n.clusters.Active() {
		left.Add(1)
		if !n.clusters.TellActive(id, provider.Drain{Done: sync.OnceFunc(left.Done)}) {
			left.Done()
		}
	}
	rested := make(chan struct{})
	go func() { left.Wait(); close(rested) }()
	select {
	case <-rested:
	case <-ctx.Done():
		n.deps.Log.Warn("provider calls are still in progress; the next owner will resume them", "waited", drainWithin)
	}
}
