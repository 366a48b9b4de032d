package storetest

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// together is the receiver of the rules for two stores on one database.
type together struct {
	suite
	pair func(t *testing.T) [2]persistence.Store
}

// RunTogether checks what holds when two processes share a database, on an engine
// that lets them: pair opens two stores on one fresh database and registers their
// Close with t.Cleanup.
func RunTogether(t *testing.T, pair func(t *testing.T) [2]persistence.Store) {
	t.Helper()
	s := &together{pair: pair}
	for name, rule := range map[string]func(*testing.T){
		"AnyGroupDoesWhatSomeOrderOfItsMembersWould": s.anyGroup,
		"ARaceForAQuotaOfTenEndsWithTen":             s.quotaRace,
		"ARaceForRoomEndsWithItFull":                 s.roomRace,
		"OfTheClaimsAndTheRemovalOfAGPUOneWins":      s.gpuRace,
		"OneKeyHasOneWinner":                         s.keyRace,
		"OneNameAndOneProviderIDHaveOneHolder":       s.nameRace,
		"ARaceForZonesEndsAtTheGroupsLimit":          s.zoneRace,
		"OneClaimWins":                               s.claimRace,
		"OfACreateAndADeleteOneIsRefused":            s.deleteRace,
		"OfTwoConflictingResourcesOneIsRefused":      s.resourceRace,
		"RecordsOfOneNameAreOne":                     s.recordRace,
		"PositionsAreGapFreeWithTwoPublishers":       s.publishRace,
		"OneRingKeyForAll":                           s.ringRace,
		"NoIncarnationIsGivenTwice":                  s.joinRace,
		"WhatIsSeenAndWhatIsCommittedNeverBlock":     s.observedRace,
		"EachReadsWhatTheOtherWrote":                 s.reads,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rule(t)
		})
	}
}

// worlds are two views of one database; the ids they make differ.
func (s *together) worlds(t *testing.T) (a, b *world) {
	t.Helper()
	pair := s.pair(t)
	a = &world{t: t, ctx: t.Context(), store: pair[0]}
	b = &world{t: t, ctx: t.Context(), store: pair[1]}
	b.next.Store(1 << 30)
	return a, b
}

func (s *together) anyGroup(t *testing.T) {
	a, b := s.worlds(t)
	s.groups(a, []persistence.Store{a.store, b.store})
}

// race sends commits through both stores at once, alternately.
func race(a, b *world, commits []persistence.Commit) []error {
	results := make([]error, len(commits))
	var wg sync.WaitGroup
	for i, c := range commits {
		wg.Add(1)
		store := []*world{a, b}[i%2].store
		go store.Submit(c, func(err error) { results[i] = err; wg.Done() })
	}
	wg.Wait()
	return results
}

// won counts the accepted and fails for whatever is not refused as kind.
func (w *world) won(results []error, kinds ...persistence.RefusalKind) (winners []int) {
	w.t.Helper()
	for i, err := range results {
		if err == nil {
			winners = append(winners, i)
		} else if r, is := persistence.RefusalOf(err); !is || !slices.Contains(kinds, r.Kind) {
			w.t.Errorf("commit %d: %v, want a refusal of %v", i, err, kinds)
		}
	}
	return winners
}

func (s *together) quotaRace(t *testing.T) {
	// Counters that nobody has touched yet have no row to lock: the first holds of two
	// processes each saw nothing used.
	a, b := s.worlds(t)
	a.room(clusterC)
	subject := hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: string(projectP)}
	for _, limited := range []bool{false, true} {
		if limited {
			a.must(persistence.Commit{Limits: []persistence.LimitChange{{Subject: subject, Resource: hcp.ResourceVMs, Limit: hcp.LimitOf(10)}}})
		}
		var commits []persistence.Commit
		for range 200 {
			v := a.vm()
			if !limited {
				v.Project = projectQ
			}
			commits = append(commits, a.create(v))
		}
		winners := a.won(race(a, b, commits), persistence.RefusedQuota)
		want := 200
		if limited {
			want = 10
		}
		a.same("winners", want, len(winners))
		used := ok(b.store.Quota(b.ctx, hcp.SubjectsOf(orgA, commits[0].VM.Project, "alice")))(b)
		a.same("used", int64(want), used[1].Lines[0].Used)
	}
	a.noDrift()
}

func (s *together) roomRace(t *testing.T) {
	a, b := s.worlds(t)
	a.must(persistence.Commit{Capacity: []persistence.CapacityLimit{{Cluster: clusterC, Limit: hcp.Sizes{VCPUs: 20, MemoryMiB: 1 << 40, DiskGiB: 1 << 40}}}})
	var commits []persistence.Commit
	for i := range 100 {
		commits = append(commits, a.create(a.vm(func(v *hcp.VM) {
			v.Project, v.Org = hcp.ProjectID(fmt.Sprint("prj_", i)), hcp.OrgID(fmt.Sprint("org_", i))
		})))
	}
	a.same("winners of two vCPUs each", 10, len(a.won(race(a, b, commits), persistence.RefusedCapacity)))
	a.noDrift()
}

func (s *together) keyRace(t *testing.T) {
	a, b := s.worlds(t)
	a.room(clusterC)
	for round := range 10 {
		var commits []persistence.Commit
		for range 12 {
			c := a.create(a.vm())
			c.Key.Key = fmt.Sprint("key-", round)
			commits = append(commits, c)
		}
		results := race(a, b, commits)
		winners := a.won(results, persistence.RefusedKey)
		a.same("winners", 1, len(winners))
		for i, err := range results {
			if r, is := persistence.RefusalOf(err); is {
				a.same("the record", commits[winners[0]].Key, r.Record)
				a.wantCode(second(b.store.LoadVM(b.ctx, commits[i].VM.ID)), hcp.CodeNotFound, "a loser's VM")
			}
		}
	}
	a.noDrift()
}

func (s *together) nameRace(t *testing.T) {
	a, b := s.worlds(t)
	for round := range 10 {
		name, ref := fmt.Sprint("web-", round), fmt.Sprint("ref-", round)
		var inserts, renames, refs []persistence.Commit
		for i := range 12 {
			other := a.vm()
			a.must(a.insert(other))
			v := a.vm(func(v *hcp.VM) { v.Name = name })
			inserts = append(inserts, a.insert(v))
			renamed, placed := other, other
			renamed.Name, placed.Ref = fmt.Sprint("renamed-", round), &hcp.ProviderRef{ID: ref}
			if i%2 == 0 {
				renames = append(renames, persistence.Commit{Actor: vmActor(other.ID), Epoch: 1, Seq: 1, VM: &renamed})
			} else {
				refs = append(refs, persistence.Commit{Actor: vmActor(other.ID), Epoch: 1, Seq: 1, VM: &placed})
			}
		}
		results := race(a, b, slices.Concat(inserts, renames, refs))
		a.same("inserts", 1, len(a.won(results[:12], persistence.RefusedName)))
		a.same("renames", 1, len(a.won(results[12:18], persistence.RefusedName)))
		a.same("provider ids", 1, len(a.won(results[18:], persistence.RefusedRef)))
	}
}

func (s *together) claimRace(t *testing.T) {
	a, b := s.worlds(t)
	v := a.vm()
	a.must(a.insert(v))
	for round := range int64(20) {
		var commits []persistence.Commit
		for range 8 {
			commits = append(commits, persistence.Commit{Actor: vmActor(v.ID), Epoch: round + 1, Seq: round + 1, Claim: true})
		}
		a.same("winners", 1, len(a.won(race(a, b, commits), persistence.RefusedFenced)))
	}
	cl := hcp.Cluster{ID: clusterC, Name: "c"}
	actor := persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(clusterC)}
	insert := persistence.Commit{Actor: actor, Cluster: &cl}
	a.same("inserts", 1, len(a.won(race(a, b, []persistence.Commit{insert, insert, insert, insert}), persistence.RefusedFenced)))
	incarnation := ok(a.store.Join(a.ctx, persistence.Joining{Node: "n", TTL: time.Minute}))(a)
	claim := persistence.Commit{Actor: actor, Epoch: 1, Seq: 1, Claim: true, Holder: persistence.Holder{Node: "n", Incarnation: incarnation}}
	a.same("claims", 1, len(a.won(race(a, b, []persistence.Commit{claim, claim, claim, claim}), persistence.RefusedFenced)))
}

func (s *together) recordRace(t *testing.T) {
	a, b := s.worlds(t)
	for round := range 10 {
		var commits []persistence.Commit
		for i := range 10 {
			commits = append(commits, persistence.Commit{Records: []persistence.RecordChange{{Record: persistence.Record{
				Kind: persistence.RecordZone, ID: fmt.Sprintf("z-%d-%d", round, i/2), Name: fmt.Sprint("zone-", round), Body: []byte("{}")}}}})
		}
		a.same("inserts", 1, len(a.won(race(a, b, commits), persistence.RefusedName, persistence.RefusedVersion)))
		have := ok(b.store.GetRecord(b.ctx, persistence.RecordZone, fmt.Sprint("zone-", round)))(b)
		change := persistence.Commit{Records: []persistence.RecordChange{{Record: have}}}
		a.same("changes", 1, len(a.won(race(a, b, []persistence.Commit{change, change, change, change}), persistence.RefusedVersion)))
	}
}

func (s *together) publishRace(t *testing.T) {
	a, b := s.worlds(t)
	const actors, turns = 16, 24
	var writers, publishers sync.WaitGroup
	for range actors {
		v := a.vm()
		writers.Go(func() {
			// An actor that moves from node to node keeps its order: its next turn is on its
			// way through the other store before this one is answered.
			turn := func(seq int64) persistence.Commit {
				c := persistence.Commit{Actor: vmActor(v.ID), Seq: seq, VM: &v, Events: []hcp.Event{a.event(v, hcp.EventResourceUpdated), a.event(v, hcp.EventJobProgress)}}
				if seq > 0 {
					c.Epoch = 1
				}
				return c
			}
			for seq := int64(0); seq < turns; {
				results := race(a, b, []persistence.Commit{turn(seq), turn(seq + 1)})
				if results[0] != nil {
					t.Error(results[0])
					return
				}
				seq += int64(len(a.won(results, persistence.RefusedFenced)))
			}
		})
	}
	stop := make(chan struct{})
	go func() { writers.Wait(); close(stop) }()
	var total atomic.Int64
	for _, w := range []*world{a, b, a, b} {
		publishers.Go(func() {
			for done := false; ; {
				select {
				case <-stop:
					done = true
				default:
				}
				before := ok(w.store.LastPosition(w.ctx))(w)
				n, err := w.store.Publish(w.ctx, 5)
				if err != nil {
					t.Error(err)
					return
				}
				// Whatever is below a position that can be read can be read as well.
				seen, _, err := w.store.EventsAfter(w.ctx, persistence.EventFilter{}, 0, 1<<20)
				if err != nil || int64(len(seen)) < before || len(seen) > 0 && seen[len(seen)-1].Pos != int64(len(seen)) {
					t.Errorf("%d events are read after position %d was given, %v", len(seen), before, err)
					return
				}
				if total.Add(int64(n)); done && n == 0 {
					return
				}
			}
		})
	}
	publishers.Wait()
	published, _, err := a.store.EventsAfter(a.ctx, persistence.EventFilter{}, 0, 1<<20)
	a.check(err, "read")
	if total.Load() < actors*turns*2 || int64(len(published)) != total.Load() {
		t.Fatalf("%d events published and %d read, want %d or more", total.Load(), len(published), actors*turns*2)
	}
	last := map[hcp.VMID]int64{}
	for i, e := range published {
		if e.Pos != int64(i+1) || e.Seq != last[e.VM]+1 {
			t.Fatalf("event %d has position %d and seq %d of %s, after %d", i, e.Pos, e.Seq, e.VM, last[e.VM])
		}
		last[e.VM] = e.Seq
	}
}

func (s *together) ringRace(t *testing.T) {
	a, b := s.worlds(t)
	keys := make([]hcp.Sealed, 20)
	var wg sync.WaitGroup
	for i := range keys {
		wg.Go(func() {
			w := []*world{a, b}[i%2]
			key, err := w.store.RingKey(w.ctx, "page", hcp.Sealed{byte(i), 1})
			if err != nil {
				t.Error(err)
			}
			keys[i] = key
		})
	}
	wg.Wait()
	for _, k := range keys {
		a.same("key", []byte(keys[0]), []byte(k))
	}
	a.same("generation", ok(a.store.Generation(a.ctx))(a), ok(b.store.Generation(b.ctx))(b))
}

func (s *together) observedRace(t *testing.T) {
	// Observations lock VMs too: in another order than group commits they deadlock.
	a, b := s.worlds(t)
	var vms []hcp.VM
	for range 12 { // Each observer holds all their locks, and a commit may queue behind all four for at most five seconds.
		v := a.vm(active)
		a.must(a.insert(v))
		vms = append(vms, v)
	}
	var wg sync.WaitGroup
	for i, w := range []*world{a, b, a, b} {
		wg.Go(func() {
			for round := range 15 {
				rows := make([]hcp.Observed, 0, len(vms))
				for j := range vms {
					v := vms[(j*7+i*11)%len(vms)]
					rows = append(rows, hcp.Observed{VM: v.ID, Cluster: clusterC, Power: []hcp.Power{hcp.PowerRunning, hcp.PowerStopped}[(round+i+j)%2], At: a.at(100 + round)})
				}
				if err := w.store.PutObserved(w.ctx, governor(clusterC), rows); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for i := range vms {
		wg.Go(func() {
			w := []*world{a, b}[i%2]
			for seq := range int64(10) {
				c := persistence.Commit{Actor: vmActor(vms[i].ID), Epoch: 1, Seq: seq + 1, VM: &vms[i]}
				if seq%4 == 3 { // what a cluster's turn may do
					c.DropObserved = []hcp.VMID{vms[len(vms)-1-i].ID, vms[i].ID}
				}
				if err := w.store.Commit(w.ctx, c); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	for _, v := range vms {
		if st := ok(b.store.LoadVM(b.ctx, v.ID))(b); st.Seq != 11 {
			t.Errorf("%s is at %d", v.ID, st.Seq)
		}
	}
	for _, known := range a.readAll(persistence.VMFilter{Project: projectP}, 100) {
		state := known.View().State
		if listed := a.readAll(persistence.VMFilter{Project: projectP, State: state, Name: known.VM.Name}, 10); len(listed) != 1 {
			t.Errorf("%s reads %s and is not listed so", known.VM.ID, state)
		}
	}
}

func (s *together) reads(t *testing.T) {
	a, b := s.worlds(t)
	a.room(clusterC)
	v := a.vm()
	c := a.create(v)
	a.must(c)
	a.same("known", hcp.Known{VM: v}, ok(b.store.GetVM(b.ctx, projectP, v.Name))(b))
	a.same("job", c.Jobs[0], ok(b.store.GetJob(b.ctx, projectP, c.Jobs[0].ID))(b))
	b.must(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 1, Claim: true})
	a.refused(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 1, VM: &v}, persistence.RefusedFenced)
	a.same("events", 3, ok(b.store.Publish(b.ctx, 10))(b))
	events, _, err := a.store.EventsAfter(a.ctx, persistence.EventFilter{}, 0, 10)
	a.check(err, "read")
	a.same("events", 3, len(events))
}
