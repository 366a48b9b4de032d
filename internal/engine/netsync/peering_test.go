package netsync_test

import (
	"context"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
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
