package storetest

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func (w *world) fenced(what string, err error) {
	w.t.Helper()
	if r, is := persistence.RefusalOf(err); !is || r.Kind != persistence.RefusedFenced {
		w.t.Errorf("%s: got %v, want fenced", what, err)
	}
}

// marks marks a row and says whether that changed it.
func (w *world) marks(node string, incarnation, gen int64, why persistence.GoneReason) bool {
	w.t.Helper()
	return ok(w.store.MarkGone(w.ctx, persistence.Gone{Node: node, Incarnation: incarnation, Gen: gen, Why: why}))(w)
}

func (w *world) member(node string) persistence.Member {
	w.t.Helper()
	for _, m := range ok(w.store.ListMembers(w.ctx))(w) {
		if m.Node == node {
			return m
		}
	}
	w.t.Fatalf("there is no row of %s", node)
	return persistence.Member{}
}

func (s *suite) TestAMembersIncarnationIsAboveEveryOneBefore(t *testing.T) {
	w := s.world(t)
	j := persistence.Joining{Node: "n1", Version: "v1", PeerAddr: "10.0.0.1:1", TTL: time.Minute}
	first := ok(w.store.Join(w.ctx, j))(w)
	w.check(w.store.Renew(w.ctx, "n1", first, true, time.Minute), "renew")
	j.Version, j.Replaces = "v2", first
	again := ok(w.store.Join(w.ctx, j))(w)
	if again <= first {
		t.Fatalf("incarnation %d after %d", again, first)
	}
	w.fenced("the old incarnation renews", w.store.Renew(w.ctx, "n1", first, true, time.Minute))
	w.fenced("a stranger renews", w.store.Renew(w.ctx, "n9", 1, true, time.Minute))
	if w.marks("n1", first, 0, persistence.GoneLeft) {
		t.Error("the old incarnation marked the row of the new one")
	}
	w.check(w.store.Renew(w.ctx, "n1", again, false, time.Minute), "the new one is not touched by that")
	other := ok(w.store.Join(w.ctx, persistence.Joining{Node: "n0", TTL: time.Minute}))(w)
	all := ok(w.store.ListMembers(w.ctx))(w)
	if len(all) != 2 || all[0].Node != "n0" || all[0].Incarnation != other || other <= again {
		t.Errorf("members %+v", all)
	}
	m := all[1]
	if m.Incarnation != again || m.Version != "v2" || m.PeerAddr != "10.0.0.1:1" || m.Hears || m.Gone || m.Gen != 2 ||
		m.SinceRenewal < 0 || m.LeaseLeft <= 0 || m.LeaseLeft > time.Minute || m.RenewedAt.Before(m.JoinedAt) {
		t.Errorf("the row is %+v", m)
	}
	if !w.marks("n1", again, 0, persistence.GoneLeft) || w.marks("n1", again, 0, persistence.GoneLeft) {
		t.Error("marking counts once")
	}
	w.fenced("gone", w.store.Renew(w.ctx, "n1", again, true, time.Minute))
	if m := w.member("n1"); !m.Gone || m.Why != persistence.GoneLeft {
		t.Errorf("marked, not deleted: %+v", m)
	}
	j.Replaces = 0
	if third := ok(w.store.Join(w.ctx, j))(w); third <= other {
		t.Errorf("incarnation %d after %d", third, other)
	}
	if _, err := w.store.Join(w.ctx, persistence.Joining{}); err == nil {
		t.Error("a member without a name joined")
	}
}

func (s *suite) TestAMembersZoneIsThatOfItsLatestJoin(t *testing.T) {
	w := s.world(t)
	ok(w.store.Join(w.ctx, persistence.Joining{Node: "n2", Zone: "c", TTL: time.Minute}))(w)
	var last int64
	for _, j := range []persistence.Joining{{Zone: "a", NATS: persistence.NATSClustered}, {}, {Zone: "b"}} {
		j.Node, j.Replaces = "n1", last
		last = ok(w.store.Join(w.ctx, j))(w)
		if m := w.member("n1"); m.Zone != j.Zone || m.NATS != j.NATS {
			t.Errorf("joined as %+v, listed as %+v", j, m)
		}
	}
	w.marks("n1", last, 0, persistence.GoneLeft)
	if m := w.member("n1"); m.Zone != "b" {
		t.Errorf("a node that is gone has the zone %q, want b", m.Zone)
	}
	if n := ok(w.store.PurgeMembers(w.ctx, -time.Hour))(w); n != 1 || w.member("n2").Zone != "c" {
		t.Errorf("purged %d rows and left %+v", n, w.member("n2"))
	}
}

func (s *suite) TestANodesNameIsTakenWhileItsRowCounts(t *testing.T) {
	w := s.world(t)
	j := persistence.Joining{Node: "n1", TTL: time.Millisecond}
	first := ok(w.store.Join(w.ctx, j))(w)
	for _, replaces := range []int64{0, first + 1} {
		j.Replaces = replaces
		_, err := w.store.Join(w.ctx, j)
		if r, is := persistence.RefusalOf(err); !is || r.Kind != persistence.RefusedName || !hcp.IsCode(r.Err, hcp.CodeConflict) {
			t.Errorf("replacing %d: got %v, want a refused name", replaces, err)
		}
	}
	w.check(w.store.Renew(w.ctx, "n1", first, true, time.Minute), "a refused join takes nothing away")
}

func (s *suite) TestARowIsMarkedOnlyAsItWasSeen(t *testing.T) {
	w := s.world(t)
	id := ok(w.store.Join(w.ctx, persistence.Joining{Node: "n1", TTL: time.Minute}))(w)
	seen := w.member("n1").Gen
	w.check(w.store.Renew(w.ctx, "n1", id, true, time.Minute), "renew")
	if w.marks("n1", id, seen, persistence.GoneEvicted) {
		t.Error("evicted although it renewed since")
	}
	if w.marks("n1", id, seen+1, persistence.GoneExpired) {
		t.Error("expired although its lease has time left")
	}
	w.check(w.store.Renew(w.ctx, "n1", id, true, -time.Second), "renew with a lease in the past")
	if w.member("n1").LeaseLeft >= 0 {
		t.Error("the lease is not over")
	}
	if !w.marks("n1", id, seen+2, persistence.GoneExpired) {
		t.Error("its lease ran out and it cannot be marked")
	}
	if w.member("n1").Why != persistence.GoneExpired {
		t.Errorf("%+v", w.member("n1"))
	}
}

func (s *suite) TestMembersAreDroppedLongAfterTheirLease(t *testing.T) {
	w := s.world(t)
	old := ok(w.store.Join(w.ctx, persistence.Joining{Node: "old", TTL: -time.Hour}))(w)
	lately := ok(w.store.Join(w.ctx, persistence.Joining{Node: "lately", TTL: time.Second}))(w)
	ok(w.store.Join(w.ctx, persistence.Joining{Node: "late", TTL: -time.Hour}))(w)
	w.marks("old", old, 0, persistence.GoneExpired)
	w.marks("lately", lately, 0, persistence.GoneEvicted)
	w.same("dropped", int64(1), ok(w.store.PurgeMembers(w.ctx, time.Minute))(w))
	w.same("left", 2, len(ok(w.store.ListMembers(w.ctx))(w))) // "late" counts until somebody marks it
	if again := ok(w.store.Join(w.ctx, persistence.Joining{Node: "old"}))(w); again <= lately+1 {
		t.Errorf("an incarnation came back: %d", again)
	}
}

func (s *suite) TestANewOwnerKnowsWhenTheOldLeaseEnds(t *testing.T) {
	w := s.world(t)
	actor := persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(clusterC)}
	n1 := ok(w.store.Join(w.ctx, persistence.Joining{Node: "n1", TTL: time.Hour}))(w)
	lease := func() time.Duration { return ok(w.store.LoadCluster(w.ctx, string(clusterC)))(w).HolderLease }
	holds := func(what string, got, atLeast time.Duration) {
		t.Helper()
		if got <= atLeast || got > time.Hour {
			t.Errorf("%s: the old lease ends in %s", what, got)
		}
	}
	w.must(persistence.Commit{Actor: actor, Cluster: &hcp.Cluster{ID: clusterC, Name: "c"}, Holder: persistence.Holder{Node: "n1", Incarnation: n1}})
	w.same("holder", persistence.Holder{Node: "n1", Incarnation: n1}, ok(w.store.LoadCluster(w.ctx, "c"))(w).Holder)
	holds("it lives", lease(), 59*time.Minute)
	w.marks("n1", n1, 0, persistence.GoneEvicted)
	holds("evicted", lease(), 59*time.Minute)
	again := ok(w.store.Join(w.ctx, persistence.Joining{Node: "n1", TTL: time.Millisecond}))(w)
	holds("its next incarnation carries the lease on", lease(), 59*time.Minute)
	w.marks("n1", again, 0, persistence.GoneLeft)
	third := ok(w.store.Join(w.ctx, persistence.Joining{Node: "n1", TTL: time.Minute}))(w)
	holds("and so does the one after", lease(), 59*time.Minute)
	w.must(persistence.Commit{Actor: actor, Epoch: 1, Seq: 1, Claim: true, Holder: persistence.Holder{Node: "n1", Incarnation: third}})
	w.same("claimed", persistence.Holder{Node: "n1", Incarnation: third}, ok(w.store.ListClusters(w.ctx))(w)[0].Holder)
	if l := lease(); l <= 0 || l > time.Minute {
		t.Errorf("the new holder's lease ends in %s", l)
	}
	w.must(persistence.Commit{Actor: actor, Epoch: 2, Seq: 2})
	w.same("a turn keeps the holder", persistence.Holder{Node: "n1", Incarnation: third}, ok(w.store.LoadCluster(w.ctx, "c"))(w).Holder)
	w.marks("n1", third, 0, persistence.GoneLeft)
	if l := lease(); l > 0 {
		t.Errorf("it left by itself, and its lease ends in %s", l)
	}
}

func (s *suite) TestOnlyAMemberClaimsACluster(t *testing.T) {
	// A node claimed a cluster under an incarnation that it had just lost. No call of its
	// activation passed the fence any more, every write did: its VMs were refused for ever.
	w := s.world(t)
	actor := persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(clusterC)}
	as := func(node string, incarnation int64, c persistence.Commit) persistence.Commit {
		c.Actor, c.Holder = actor, persistence.Holder{Node: node, Incarnation: incarnation}
		return c
	}
	insert := persistence.Commit{Cluster: &hcp.Cluster{ID: clusterC, Name: "c"}}
	claim := persistence.Commit{Epoch: 1, Seq: 1, Claim: true}
	first := ok(w.store.Join(w.ctx, persistence.Joining{Node: "n1", TTL: time.Minute}))(w)
	w.refused(as("n1", 0, insert), persistence.RefusedFenced)
	w.must(as("n1", first, insert))
	w.refused(as("n1", 0, claim), persistence.RefusedFenced)
	w.refused(as("n2", first, claim), persistence.RefusedFenced)
	w.marks("n1", first, 0, persistence.GoneEvicted)
	w.refused(as("n1", first, claim), persistence.RefusedFenced)
	second := ok(w.store.Join(w.ctx, persistence.Joining{Node: "n1", TTL: time.Minute}))(w)
	w.refused(as("n1", first, claim), persistence.RefusedFenced)
	w.must(as("n1", second, claim))
	w.must(persistence.Commit{Actor: actor, Epoch: 2, Seq: 2, Release: true})
}

// governor is an activation that nobody has displaced.
func governor(id hcp.ClusterID) persistence.Governor {
	return persistence.Governor{Cluster: id, Epoch: 1}
}

func (s *suite) TestWhatAnOldOwnerSawIsNotStored(t *testing.T) {
	// A node that was frozen for ten seconds stored that its cluster did not answer: the
	// new owner, which saw no change, never corrected it.
	w := s.world(t)
	actor := persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(clusterC)}
	w.must(persistence.Commit{Actor: actor, Cluster: &hcp.Cluster{ID: clusterC, Name: "c"}})
	w.must(persistence.Commit{Actor: actor, Epoch: 1, Seq: 1, Claim: true})
	old, now := persistence.Governor{Cluster: clusterC, Epoch: 1}, persistence.Governor{Cluster: clusterC, Epoch: 2}
	w.check(w.store.PutReachability(w.ctx, now, hcp.Reachability{Reachable: true, ChangedAt: w.at(1)}), "the owner")
	w.fenced("reachability", w.store.PutReachability(w.ctx, old, hcp.Reachability{Reason: "unreachable", ChangedAt: w.at(2)}))
	w.fenced("observed", w.store.PutObserved(w.ctx, old, []hcp.Observed{{VM: "vm_1", Cluster: clusterC, At: w.at(2)}}))
	if !ok(w.store.Reachability(w.ctx))(w)[clusterC].Reachable || len(ok(w.store.ListObserved(w.ctx, clusterC))(w)) != 0 {
		t.Error("an old owner's sight was stored")
	}
}

func (s *together) joinRace(t *testing.T) {
	a, b := s.worlds(t)
	var mu sync.Mutex
	given := map[int64]int{}
	var wg sync.WaitGroup
	for i := range 10 { // A store joins one at a time, and a call that queued behind others would use up its time limit.
		for _, w := range []*world{a, b} {
			wg.Go(func() {
				n, err := w.store.Join(w.ctx, persistence.Joining{Node: fmt.Sprint("n", i), TTL: time.Minute})
				if r, is := persistence.RefusalOf(err); is && r.Kind == persistence.RefusedName {
					return
				}
				if err != nil {
					t.Error(err)
				}
				mu.Lock()
				given[n]++
				mu.Unlock()
			})
		}
		wg.Wait()
	}
	a.same("rows", 10, len(ok(a.store.ListMembers(a.ctx))(a)))
	a.same("incarnations", 10, len(given))
}
