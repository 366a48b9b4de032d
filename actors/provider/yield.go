package provider

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// askHolderEvery is how often a new owner looks whether the former one has let go.
const askHolderEvery = 100 * time.Millisecond

// mustWait reports whether the former holder may still be calling the provider:
// until it has given the claim back, or its lease, as it was when this activation
// first read it, is over. A holder that lives renews its lease for ever; but it
// reads the register each heartbeat, and knows of its loss before that time.
func (a *Actor) mustWait(st persistence.ClusterState) bool {
	if st.Cluster.Deleted || st.HolderLease <= 0 || st.Holder == a.deps.Standing.Holder() {
		return false
	}
	now := a.deps.Clock.Mono()
	if a.claimAt == 0 {
		a.claimAt = now + st.HolderLease
		a.log.Info("waiting for the lease of the cluster's previous owner to expire", "holder", st.Holder.Node, "for", st.HolderLease)
	}
	return now < a.claimAt
}

// onDrain starts no more work. What waits in the queue is taken up by whoever
// governs the cluster next.
func (a *Actor) onDrain(m Drain) {
	a.isDraining = true
	a.drained = append(a.drained, m.Done)
	a.rest()
}

func (a *Actor) onYield(m Yield) {
	a.isMoving = true
	if m.Lost || !a.isLoaded {
		a.log.Info("releasing the cluster immediately")
		a.leave(movedOn())
		return
	}
	if !a.isYielding {
		a.isYielding = true
		a.log.Info("handing the cluster over to another node")
	}
	a.rest()
}

// rest goes on with draining and yielding once no work runs.
func (a *Actor) rest() {
	if a.running > 0 {
		return
	}
	if a.isDraining {
		for _, done := range a.drained {
			go done()
		}
		a.drained = nil
	}
	if a.isYielding && !a.isReleasing {
		a.isReleasing = true
		a.release()
	}
}

// release gives the claim back, so that the next owner need not wait for a lease.
func (a *Actor) release() {
	a.deps.VMs.Yielded(a.id)
	if !a.claimed {
		a.leave(movedOn())
		return
	}
	a.commit(persistence.Commit{Release: true}, nil, func(error) { a.leave(movedOn()) })
}

// Stopped ends what the node's end leaves: commands are sent on to the next owner,
// and the hypervisor is told goodbye.
func (a *Actor) Stopped() {
	a.isMoving = true
	a.leave(movedOn())
}

// movedOn answers a command so that its router asks the next owner.
func movedOn() error {
	return &persistence.Refusal{Kind: persistence.RefusedFenced,
		Err: hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "the cluster has moved to another node")}
}

// leaveIfFenced leaves when the store says that another activation has claimed.
func (a *Actor) leaveIfFenced(err error) {
	if r, ok := persistence.RefusalOf(err); ok && r.Kind == persistence.RefusedFenced && !a.isClosed {
		a.log.Warn("stopping the cluster actor", "err", err)
		a.leave(err)
	}
}

// leaveIfOutlived leaves when this node has lost the incarnation it claimed the
// cluster under: no call of this activation passes the fence any more. The node is
// told of a loss, but a claim may have been on its way meanwhile.
func (a *Actor) leaveIfOutlived() bool {
	if !a.claimed || a.holder == a.deps.Standing.Holder() {
		return false
	}
	a.log.Warn("stopping the cluster actor: this node lost the membership under which it claimed the cluster", "incarnation", a.holder.Incarnation)
	a.isMoving = true
	a.leave(movedOn())
	return true
}

// checkClaim reads the row when a call was not sent because of the fence: an
// activation that another one has overtaken writes so rarely that it may not hear
// of it for long, and refuses all its VMs meanwhile.
func (a *Actor) checkClaim() {
	if a.isChecking || !a.claimed || a.isSending {
		return
	}
	a.isChecking = true
	epoch, holder := a.epoch, a.holder
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		st, err := a.deps.Store.LoadCluster(ctx, string(a.id))
		a.self.Tell(checked{isOvertaken: err == nil && (st.Epoch != epoch || st.Holder != holder)})
	}()
}

func (a *Actor) onChecked(m checked) {
	a.isChecking = false
	if m.isOvertaken && !a.isClosed {
		a.log.Warn("stopping the cluster actor: another owner has claimed the cluster")
		a.isMoving = true
		a.leave(movedOn())
	}
}

// leave ends this activation and answers whoever waits for it.
func (a *Actor) leave(why error) {
	if a.isClosed {
		return
	}
	a.isMoving = a.isMoving || isFenced(why)
	a.isReachOut = false
	a.storeReach() // nobody else would before the next activation's first change
	a.isClosed = true
	a.show()
	for _, p := range a.commits {
		if p.then != nil {
			p.then(why)
		}
	}
	a.commits = nil
	a.giveUpProbe()
	a.refusePending()
	a.closeDriver()
	for _, done := range a.drained {
		go done()
	}
	a.drained = nil
	for _, w := range a.queue.takeAll() {
		go w.Refused(gone())
	}
	for _, msg := range a.early {
		a.turnAway(msg)
	}
	a.early = nil
	a.self.Retire()
}
