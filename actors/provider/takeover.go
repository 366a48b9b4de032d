package provider

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/actors/provider/internal/takeover"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// Peers are the nodes to which an owner can hand a cluster that it cannot reach.
type Peers interface {
	// Ranking lists the members, with the cluster's default owner first.
	Ranking(hcp.ClusterID) []persistence.Holder
	// SupportsOverrides reports whether every member understands an override.
	SupportsOverrides() bool
	// HasOldMember reports whether a member runs a release without overrides. Unlike SupportsOverrides,
	// it allows a node that has just joined some time to advertise its formats.
	HasOldMember() bool
	// ProbeFrom makes a member, which may be this node, run ProbeOnce.
	ProbeFrom(node persistence.Holder, cluster hcp.ClusterID) (unreached []string, err error)
	// RefreshOverrides makes all nodes read the overrides again.
	RefreshOverrides()
}

// surveyed brings the result of a survey to the actor.
type surveyed takeover.Result

// ProbeOnce probes a cluster over a connection of its own, which it closes before it returns.
// It changes nothing on the hypervisor, so any node may call it.
func ProbeOnce(deps *Deps, id hcp.ClusterID) (unreached []string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), deps.Policy.CallTimeout)
	defer cancel()
	st, err := deps.Store.LoadCluster(ctx, string(id))
	if err != nil {
		return nil, err
	}
	if st.Cluster.Deleted {
		return nil, hcp.NotFound("cluster")
	}
	open, cfg, err := deps.driverConfig(ctx, st.Cluster, nil)
	if err != nil {
		return nil, err
	}
	// A new driver repeats every warning that the owner's driver has already logged.
	cfg.ProbeOnly, cfg.Log = true, slog.New(slog.DiscardHandler)
	d, err := open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer func() { _ = d.Close() }()
	info, err := d.Probe(drivers.WithPermit(ctx, func() error { return gone() }))
	return unreachedOf(info), err
}

func (a *Actor) ownership(record hcp.Cluster) takeover.View {
	return takeover.View{Now: a.deps.Clock.Mono(), Self: a.deps.Standing.Holder().Node, Ranking: a.deps.Peers.Ranking(a.id),
		Override: record.Override, IsAllowed: a.deps.Peers.SupportsOverrides(), HasOldMember: a.deps.Peers.HasOldMember(),
		Steps: a.running, Calls: int(a.loans.Load())}
}

// mayClaim checks the override in the record that was just read, because the node's cache may be
// stale. The claim is refused if the record changes after that read.
func (a *Actor) mayClaim(record hcp.Cluster) bool {
	if a.deps.Peers == nil || record.Deleted {
		return true
	}
	v := a.ownership(record)
	if v.Owner() != v.Self {
		a.deps.Peers.RefreshOverrides()
		return false
	}
	a.takeover.Claimed(v)
	return true
}

// checkOwnership carries out the next takeover decision.
func (a *Actor) checkOwnership() {
	if a.deps.Peers == nil || !a.claimed || a.isMoving || a.isDraining {
		return
	}
	v := a.ownership(a.cluster)
	v.IsAllowed = v.IsAllowed && a.deps.Policy.TakeoverDelay > 0
	switch next := a.takeover.Next(v); {
	case next.Survey != nil:
		go func() {
			a.self.Tell(surveyed(next.Survey.Run(func(node takeover.Member) ([]string, error) {
				return a.deps.Peers.ProbeFrom(node, a.id)
			})))
		}()
	case next.Move != nil:
		a.commitMove(*next.Move, v.Ranking[0])
	}
}

func (a *Actor) onSurveyed(m surveyed) {
	move := a.takeover.Surveyed(a.ownership(a.cluster), takeover.Result(m))
	var errs []error
	for _, node := range slices.Sorted(maps.Keys(m.Errors)) {
		errs = append(errs, fmt.Errorf("%s: %w", node, m.Errors[node]))
	}
	switch {
	case move != nil:
		a.log.Info("another node reaches the cluster; waiting for provider calls to end before it moves", "to", move.To.Node, "reason", string(move.Cause))
		a.interruptUploads()
		a.uploads, a.interruptUploads = context.WithCancel(context.Background())
	case m.Rejected != takeover.Member{}:
		a.log.Warn("the hypervisor rejected a probe from another node; that node will not probe again for an hour, unless it restarts or the cluster's credentials are saved again",
			"peer", m.Rejected.Node, "err", errors.Join(errs...))
	case len(errs) > 0 && a.isAway():
		a.log.Info("the cluster stays on this node because no other node reaches it", "err", errors.Join(errs...))
	}
}

// commitMove stores the override. The commit is fenced like every other, so only the holder of the
// claim can choose its successor. The nodes then hand the cluster over as after a membership change.
func (a *Actor) commitMove(m takeover.Move, defaultOwner takeover.Member) {
	now := a.deps.Clock.Now()
	var override *hcp.OwnerOverride
	if m.To != defaultOwner && m.Cause == takeover.Takeover {
		override = &hcp.OwnerOverride{Node: m.To.Node, Incarnation: m.To.Incarnation, From: m.From, Since: now}
	}
	event := a.event(hcp.EventClusterOwnerChanged, now)
	event.Data.Reason, event.Data.OldNode, event.Data.NewNode = string(m.Cause), m.From, m.To.Node
	a.commit(persistence.Commit{Events: []hcp.Event{event}}, func(c *hcp.Cluster) { c.Override = override }, func(err error) {
		a.takeover.Committed(a.ownership(a.cluster))
		a.deps.Peers.RefreshOverrides() // A commit with an unknown outcome may have been stored too.
		switch {
		case err != nil:
			a.log.Warn("failed to save the cluster's owner override", "err", err)
		case m.Cause == takeover.Takeover:
			a.log.Warn("another node is taking over the cluster because this node cannot reach it", "from", m.From, "to", m.To.Node)
		default:
			a.log.Info("the cluster returns to its default owner", "from", m.From, "to", m.To.Node, "reason", string(m.Cause))
		}
	})
}

// lend runs a provider call that is not part of a job. A takeover waits for it.
func (a *Actor) lend(call func()) {
	a.loans.Add(1)
	a.tenure.loans.Go(func() {
		defer a.loans.Add(-1)
		call()
	})
}
