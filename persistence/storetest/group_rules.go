package storetest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// seeded is chance that comes again with its seed.
type seeded struct{ *rand.Rand }

func (s seeded) upTo(n int, _ string) int { return s.IntN(n) }

// sent is one member of a group that was submitted at once, and what became of it.
type sent struct {
	commit  persistence.Commit
	store   int // which one it went through
	outcome persistence.RefusalKind
	err     error
}

// Groups of members that get in each other's way: 20 worlds of 50 groups.
const (
	groupWorlds = 20
	groupsEach  = 50
)

func (s *suite) TestAnyGroupDoesWhatSomeOrderOfItsMembersWould(t *testing.T) {
	w := s.world(t)
	s.groups(w, []persistence.Store{w.store})
}

func (s *suite) groups(w *world, stores []persistence.Store) {
	worlds := groupWorlds
	if testing.Short() {
		worlds = 4
	}
	for seed := range worlds {
		c := seeded{rand.New(rand.NewPCG(uint64(seed), 7))}
		m := s.model(w, 4, 12)
		for n := range groupsEach {
			group := m.drawGroup(c, len(stores))
			submitGroup(m, stores, group)
			if problem := m.settle(group); problem != "" {
				w.t.Fatalf("world %d, group %d: %s", seed, n, problem)
			}
		}
		if problem := m.compareAll(); problem != "" {
			w.t.Fatalf("world %d: %s", seed, problem)
		}
	}
}

// drawGroup makes members that also compete for one row: some go on from where an
// earlier member will have left it, some from where it stands.
func (m *model) drawGroup(c chance, stores int) []*sent {
	group := make([]*sent, 0, 16)
	at := map[hcp.VMID]modelRow{}
	for range 2 + c.upTo(14, "members") {
		commit := m.draw(c, at)
		if c.upTo(3, "goes on") > 0 {
			r := m.rows[commit.VM.ID]
			r.vm, r.epoch, r.seq = *commit.VM, max(1, commit.Epoch), commit.Seq+1
			if commit.Claim {
				r.epoch++
			}
			at[commit.VM.ID] = r
		}
		group = append(group, &sent{commit: commit, store: c.upTo(stores, "store")})
	}
	// Whether a VM holds in the end must not hang on an order that nobody can see.
	for i, x := range group {
		x.commit.Holds = slices.DeleteFunc(x.commit.Holds, func(h persistence.QuotaChange) bool {
			return h.VM != x.commit.VM.ID && slices.ContainsFunc(group, func(y *sent) bool { return y != group[i] && y.commit.VM.ID == h.VM })
		})
	}
	return group
}

func submitGroup(m *model, stores []persistence.Store, group []*sent) {
	var wg sync.WaitGroup
	for _, x := range group {
		wg.Add(1)
		stores[x.store].Submit(x.commit, func(err error) { x.err = err; wg.Done() })
	}
	wg.Wait()
	for _, x := range group {
		x.outcome = m.outcome(x.commit, x.err)
	}
}

// settle looks for an order of the members in which the model answers each as the
// store did, and then compares what both hold.
func (m *model) settle(group []*sent) string {
	done := make([]bool, len(group))
	if !m.explain(group, done, map[string]bool{}) {
		text := "no order of its members explains the answers:"
		for i, x := range group {
			text += fmt.Sprintf("\n  %d store %d: %s at %d/%d name %s ref %q hold %v claim %v key %v: %q %v", i, x.store, x.commit.VM.ID, x.commit.Epoch, x.commit.Seq,
				x.commit.VM.Name, refOf(*x.commit.VM), x.commit.Holds, x.commit.Claims, x.commit.Key != nil, x.outcome, x.err)
		}
		return text
	}
	ids := make([]hcp.VMID, 0, len(group))
	for _, x := range group {
		ids = append(ids, x.commit.VM.ID)
	}
	return m.compare(ids)
}

// explain tries orders. A refusal changes nothing, so that one whose reason holds is
// taken at once; only which accepted member comes next is a choice. dead remembers
// what was tried in vain.
func (m *model) explain(group []*sent, done []bool, dead map[string]bool) bool {
	var taken []int
	for again := true; again; {
		again = false
		for i, x := range group {
			if !done[i] && x.outcome != "" && m.mayCome(group, done, i) && m.expect(x.commit) == x.outcome {
				done[i], again = true, true
				taken = append(taken, i)
			}
		}
	}
	left := false
	state := fmt.Sprint(done)
	if !dead[state] {
		for i, x := range group {
			if done[i] {
				continue
			}
			left = true
			if x.outcome != "" || !m.mayCome(group, done, i) || m.expect(x.commit) != "" {
				continue
			}
			undo := m.apply(x.commit)
			done[i] = true
			if m.explain(group, done, dead) {
				return true
			}
			done[i] = false
			undo()
		}
		if !left {
			return true
		}
	}
	dead[state] = true
	for _, i := range taken {
		done[i] = false
	}
	return false
}

// mayCome: commits of one actor through one store are applied in the order of their
// submission.
func (m *model) mayCome(group []*sent, done []bool, i int) bool {
	for j := range i {
		if !done[j] && group[j].store == group[i].store && group[j].commit.Actor == group[i].commit.Actor {
			return false
		}
	}
	return true
}
