package storetest

import (
	"encoding/json"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Whoever took from what was reserved must take it once, however many do at the same time.
func (s *suite) TestCreatesThatTakeFromAReservationAreJudgedByTheDifference(t *testing.T) {
	w := s.world(t)
	const reserved = 3
	flavor := w.vm().Flavor
	one := flavor.Sizes()
	w.must(persistence.Commit{Capacity: []persistence.CapacityLimit{{Cluster: clusterC, Limit: hcp.Sizes{VCPUs: reserved * one.VCPUs, MemoryMiB: reserved * one.MemoryMiB, DiskGiB: reserved * one.DiskGiB}}},
		Limits: []persistence.LimitChange{limit(hcp.QuotaProject, string(projectP), hcp.ResourceVMs, reserved)}})
	r := hcp.Reservation{ID: "rsv_a", Org: orgA, Project: projectP, Owner: "alice", Zone: zoneZ, Flavor: flavor, Count: reserved, Left: map[hcp.ClusterID]int{clusterC: reserved},
		ExpiresAt: w.at(3600), CreatedAt: w.at(0)}
	var made persistence.Commit
	if err := made.Reserve(r, 0); err != nil {
		t.Fatal(err)
	}
	w.must(made)
	w.noDrift()
	w.refused(w.create(w.vm()), persistence.RefusedQuota)

	now := func() (r hcp.Reservation, version int64) {
		rec, err := w.store.GetRecord(w.ctx, persistence.RecordReservation, "rsv_a")
		if err == nil {
			err = json.Unmarshal(rec.Body, &r)
		}
		if err != nil {
			t.Error(err)
		}
		return r, rec.Version
	}
	var accepted atomic.Int64
	var wg sync.WaitGroup
	for range 8 {
		v := w.vm()
		wg.Go(func() {
			for {
				r, version := now()
				if r.Remaining() == 0 {
					return
				}
				c := w.create(v)
				if err := c.Reserve(r.Take(clusterC), version); err != nil {
					t.Error(err)
				}
				err := w.store.Commit(w.ctx, c)
				if refusal, is := persistence.RefusalOf(err); is && refusal.Kind == persistence.RefusedVersion {
					continue
				}
				if err != nil {
					t.Error(err)
				} else {
					accepted.Add(1)
				}
				return
			}
		})
	}
	wg.Wait()
	w.same("accepted", int64(reserved), accepted.Load())
	w.noDrift()
	w.refused(w.create(w.vm()), persistence.RefusedQuota)

	w.must(persistence.Commit{Capacity: []persistence.CapacityLimit{{Cluster: clusterC, Limit: hcp.Sizes{VCPUs: 100, MemoryMiB: 100000, DiskGiB: 1000}}},
		Limits: []persistence.LimitChange{limit(hcp.QuotaProject, string(projectP), hcp.ResourceVMs, reserved+1)}})
	r.Left = map[hcp.ClusterID]int{clusterC: 1}
	_, version := now()
	var again, end persistence.Commit
	if err := again.Reserve(r, version); err != nil {
		t.Fatal(err)
	}
	w.must(again)
	w.refused(w.create(w.vm()), persistence.RefusedQuota)
	end.EndReservation(r, version+1)
	w.must(end)
	w.must(w.create(w.vm()))
	w.noDrift()
}

// A create that failed after it was accepted did not refill its reservation: what was held
// for it was anybody's.
func (s *suite) TestAFailedCreateRefillsItsReservation(t *testing.T) {
	w := s.world(t)
	w.room(clusterC, clusterD)
	w.must(persistence.Commit{Limits: []persistence.LimitChange{limit(hcp.QuotaProject, string(projectP), hcp.ResourceVMs, 1)}})
	v := w.vm()
	r := hcp.Reservation{ID: "rsv_b", Org: v.Org, Project: v.Project, Owner: "somebody", Zone: zoneZ, Flavor: v.Flavor, Count: 1,
		Left: map[hcp.ClusterID]int{clusterC: 0, clusterD: 0}, ExpiresAt: w.at(3600), CreatedAt: w.at(0)}
	var made persistence.Commit
	if err := made.Reserve(r, 0); err != nil {
		t.Fatal(err)
	}
	w.must(made)
	w.must(w.create(v))
	share := hcp.ReservationShare{Reservation: r.ID, Owner: r.Owner, Cluster: clusterC}
	move := func(v hcp.VM, seq int64, take bool) persistence.Commit {
		c := persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(v.ID)}, Epoch: 1, Seq: seq, VM: &v,
			Refill: &persistence.Refill{ReservationShare: share, Org: v.Org, Project: v.Project, Take: take}}
		hold, claim := persistence.QuotaChange{VM: v.ID, Subjects: hcp.SubjectsOf(v.Org, v.Project, v.Owner)}, persistence.CapacityChange{Cluster: clusterC, VM: v.ID}
		if v.Holding = take; take {
			hold.Amounts, claim.Sizes = v.Holds(), v.Flavor.Sizes()
		}
		c.Holds, c.Claims = []persistence.QuotaChange{hold}, []persistence.CapacityChange{claim}
		return c
	}
	left := func() int {
		rec := ok(w.store.GetRecord(w.ctx, persistence.RecordReservation, string(r.ID)))(w)
		var now hcp.Reservation
		if err := json.Unmarshal(rec.Body, &now); err != nil {
			t.Fatal(err)
		}
		return now.Remaining()
	}
	st := ok(w.store.LoadVM(w.ctx, v.ID))(w)
	w.same("epoch", int64(1), st.Epoch)
	w.must(move(st.VM, st.Seq, false))
	w.same("after the failure there are left", 1, left())
	w.refused(w.create(w.vm()), persistence.RefusedQuota) // it is held
	w.must(move(st.VM, st.Seq+1, true))
	w.same("after it is tried again there are left", 0, left())
	share.Reservation = "rsv_gone"
	w.must(move(st.VM, st.Seq+2, false))
}
