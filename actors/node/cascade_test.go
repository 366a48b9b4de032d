package node

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func (b *bundle) reserveIn(project hcp.ProjectID) {
	b.t.Helper()
	var c persistence.Commit
	b.must(c.Reserve(hcp.Reservation{ID: hcp.ReservationID(b.ids.New(hcp.KindReservation)), Org: testOrg, Project: project, Owner: "tester",
		Flavor: b.newVM("any").Flavor, Count: 2, Left: map[hcp.ClusterID]int{b.id: 2}, ExpiresAt: b.clock.Now().Add(time.Hour)}, 0))
	b.must(b.store.Commit(b.t.Context(), c))
}

// CP2: the reservations of projects and clusters that an earlier release deleted held capacity until they expired.
func TestStrandedReservationsAreReleasedAtStartup(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	isReleased := func() bool {
		capacity, err := b.store.ClusterCapacity(t.Context())
		return err == nil && capacity[b.id].Claimed == hcp.Sizes{}
	}
	b.reserveIn(hcp.ProjectID(b.ids.New(hcp.KindProject)))
	b.restart()
	b.eventually("the deleted project's capacity is released", isReleased)

	b.reserveIn(testProject)
	b.stop()
	st, err := b.store.LoadCluster(t.Context(), string(b.id))
	b.must(err)
	st.Cluster.Deleted = true
	b.must(b.store.Commit(t.Context(), persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(b.id)},
		Epoch: st.Epoch, Seq: st.Seq, Cluster: &st.Cluster}))
	b.start()
	b.eventually("the deleted cluster's share is released", isReleased)
	b.balanced()
}

// CP2, CP9: a cluster with a reservation could be deleted, and the refusal for its VMs had no counts.
func TestAClusterInUseIsNotDeleted(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	b.final(b.create("web").Job)
	b.reserveIn(testProject)
	_, err := b.ask(hcp.Command{Verb: hcp.VerbClusterDelete})
	if e := hcp.AsError(err); err == nil || e.Reason != "in_use" || e.Details["vms"] == nil || !strings.Contains(e.Message, "1 VM") || !strings.Contains(e.Message, "1 reservation") {
		t.Fatalf("got %v", err)
	}
	b.final(b.create("web-2").Job)
}

// CP2: the owner accepted a VM for a project that had been deleted since the gateway resolved it.
func TestAVMIsNotCreatedInADeletedProject(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	v := b.newVM("web")
	v.Project = hcp.ProjectID(b.ids.New(hcp.KindProject))
	_, err := b.ask(hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes(), CheckReferences: true}})
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		t.Errorf("got %v", err)
	}
	b.balanced()
}
