package netsync_test

import (
	"bytes"
	"context"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

// stalled is a provider with one host that applies nothing, and serves one object.
type stalled struct {
	*provider
	serves string
}

func (s stalled) Confirm(_ context.Context, matters func(string) bool) (bool, error) {
	return !matters(s.serves), nil
}

func (w *world) stallHostOf(id string) {
	w.syncer.Providers.Drivers["network"] = backend.Driver{Service: network.Service,
		Open: func(backend.Config) (backend.Backend, error) { return stalled{w.net, id}, nil }}
	w.syncer.Providers.Disconnect(network.Service)
}

// switchProject continues in a new project with a VPC.
func (w *world) switchProject(cidr string) {
	w.Project.ID = hcp.ProjectID(w.ids.New(hcp.KindProject))
	w.Put(persistence.RecordProject, string(w.Project.ID), w.Project)
	w.vpc = w.create("vpc", fields{"cidr": cidr})
}

func foreignPeering(own, peer, cidr string) fields {
	return fields{"name": "peering", "vpc": own, "foreign_vpc": peer, "foreign_cidrs": []string{cidr}}
}

func (w *world) disconnection(peering string) string {
	w.t.Helper()
	r := netsync.Reader{Store: w.Store}
	o, _, err := netsync.Load[networking.PeeringSpec, networking.PeeringStatus](w.t.Context(), r, peering)
	w.check(err)
	reason, _, err := networking.Disconnection(w.t.Context(), r, o)
	w.check(err)
	return reason
}

// NW1: the sender's host routes through both VPCs, so a peer's host that is behind keeps a deleted peering open.
func TestAPeeringIsConfirmedByTheHostsOfBothSides(t *testing.T) {
	w := newWorld(t)
	theirs, theirProject, vm := w.vpc, w.Project, w.addVM()
	w.switchProject("10.1.0.0/16")
	w.stallHostOf(string(vm.ID))
	peering := w.create("vpc-peering", foreignPeering(w.vpc, theirs, "10.0.0.0/16"))
	if !w.syncer.Confirm(t.Context(), peering) {
		t.Error("a peering tells of the hosts of a project that has not agreed")
	}
	w.Project, theirProject = theirProject, w.Project
	w.create("vpc-peering", foreignPeering(theirs, w.vpc, "10.1.0.0/16"))
	w.Project = theirProject
	job := w.submit("vpc-peering", resource.Delete, peering, nil).Job
	w.await(job, hcp.JobSucceeded)
	if steps := w.Job(job).Steps; steps[len(steps)-1].Note != hcp.NoteUnconfirmed {
		t.Error("the delete has no warning, although the peer's host still forwards")
	}
}

// The routers would otherwise pass the traffic of the range that both sides name, while both peerings are pending.
func TestAPeeringWithWrongRangesCannotBeAccepted(t *testing.T) {
	w := newWorld(t)
	theirs, theirProject := w.vpc, w.Project
	w.switchProject("10.1.0.0/16")
	w.create("vpc-peering", foreignPeering(w.vpc, theirs, "10.0.0.0/18"))
	w.Project = theirProject
	_, err := w.Submit("vpc-peering", resource.Create, "", foreignPeering(theirs, w.vpc, "10.1.0.0/16"))
	if err == nil || hcp.AsError(err).Reason != "ranges_differ" {
		t.Errorf("got %v, want the reason ranges_differ", err)
	}
}

func TestAPeeringIsNotConnectedBeforeTheProviderHasBothSides(t *testing.T) {
	w := newWorld(t)
	peer := w.create("vpc", fields{"cidr": "10.1.0.0/16"})
	request := w.create("vpc-peering", fields{"vpc": w.vpc, "peer_vpc": peer})
	w.holdJobs.Store(true)
	job := w.submit("vpc-peering", resource.Create, "", fields{"name": "consent", "vpc": peer, "peer_vpc": w.vpc}).Job
	w.expect("the reason during the create", w.disconnection(request), "not_applied")
	w.holdJobs.Store(false)
	w.await(job, hcp.JobSucceeded)
	w.expect("the reason after the create", w.disconnection(request), "")
	w.expect("the subnet's peers", w.net.object(w.subnet).(network.Subnet).Peers, "["+peer+"]")
}

// NW1: the client's host chooses the member, so a peer's host that is behind keeps sending to a removed one.
func TestALoadBalancerIsConfirmedByTheHostsOfPeers(t *testing.T) {
	w := newWorld(t)
	own, ownProject := w.vpc, w.Project
	balancer := w.create("load-balancer", fields{"subnet": w.subnet, "listeners": []string{"tcp/80"}})
	w.switchProject("10.1.0.0/16")
	w.stallHostOf(w.vpc)
	w.create("vpc-peering", foreignPeering(w.vpc, own, "10.0.0.0/16"))
	w.expect("the confirmation without consent", w.syncer.Confirm(t.Context(), balancer), "true")
	w.Project = ownProject
	w.create("vpc-peering", foreignPeering(own, w.vpc, "10.1.0.0/16"))
	w.expect("the confirmation", w.syncer.Confirm(t.Context(), balancer), "false")
}

func TestAPeeringLeavesAFrozenPeerAlone(t *testing.T) {
	w := newWorld(t)
	theirs, theirProject := w.vpc, w.Project
	w.switchProject("10.1.0.0/16")
	w.Project, theirProject = theirProject, w.Project
	w.create("vpc-peering", foreignPeering(theirs, w.vpc, "10.1.0.0/16"))
	w.Project, theirProject = theirProject, w.Project
	w.follow()
	theirPeers := func() any { return w.net.object(w.subnet).(network.Subnet).Peers }
	frozen := hcp.Freeze{Scope: hcp.FreezeProject, Target: string(theirProject.ID)}

	lift := w.freeze(frozen)
	peering := w.create("vpc-peering", foreignPeering(w.vpc, theirs, "10.0.0.0/16"))
	w.follow()
	w.expect("the frozen subnet's peers after the create", theirPeers(), "[]")
	lift()
	w.follow()
	w.expect("its peers after the freeze", theirPeers(), "["+w.vpc+"]")

	lift = w.freeze(frozen)
	w.do("vpc-peering", resource.Delete, peering, nil)
	w.pass(driftInterval)
	w.expect("whether the provider has the deleted side", w.has(peering), "false")
	w.expect("the frozen subnet's peers", theirPeers(), "["+w.vpc+"]")
	lift()
	w.follow()
	w.expect("its peers after the freeze", theirPeers(), "[]")
}

// The second side is stored as if its create had not seen the first.
func TestSidesWithDifferentRangesPassNothing(t *testing.T) {
	w := newWorld(t)
	theirs, theirProject := w.vpc, w.Project
	w.switchProject("10.1.0.0/16")
	first := w.create("vpc-peering", foreignPeering(w.vpc, theirs, "10.0.0.0/16"))
	w.Project = theirProject
	second := w.create("vpc-peering", foreignPeering(theirs, w.vpc, "10.1.0.0/16"))
	isClosed := func(id string) any { return w.net.object(id).(network.Peering).IsClosed }

	w.syncer.Store = misstated{w.reads, second}
	w.check(w.syncer.Sync(t.Context(), second))
	w.expect("IsClosed of both sides", []any{isClosed(first), isClosed(second)}, "[true true]")
	w.do("vpc-peering", resource.Delete, second, nil)
	w.expect("IsClosed after the delete of the wrong side", isClosed(first), "false")
}

// misstated is a store in which one peering has only a part of the other VPC's range.
type misstated struct {
	*fault.Store
	peering string
}

func (m misstated) narrow(r *resource.Resource) {
	if r.ID == m.peering {
		r.Status = bytes.ReplaceAll(r.Status, []byte("/16"), []byte("/18"))
	}
}

func (m misstated) LoadResource(ctx context.Context, id string) (persistence.ResourceState, error) {
	st, err := m.Store.LoadResource(ctx, id)
	m.narrow(&st.Resource)
	return st, err
}

func (m misstated) ListResources(ctx context.Context, f persistence.ResourceFilter) ([]resource.Resource, error) {
	all, err := m.Store.ListResources(ctx, f)
	for i := range all {
		m.narrow(&all[i])
	}
	return all, err
}
