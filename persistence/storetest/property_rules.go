package storetest

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// drawn is chance that rapid can shrink.
type drawn struct{ t *rapid.T }

func (d drawn) upTo(n int, what string) int { return rapid.IntRange(0, n-1).Draw(d.t, what) }

func (s *suite) TestAnySequenceOfCommitsDoesWhatTheModelDoes(t *testing.T) {
	w := s.world(t)
	rapid.Check(t, func(rt *rapid.T) {
		m := s.model(w, 3, 9)
		for range rapid.IntRange(1, 30).Draw(rt, "length") {
			c := m.draw(drawn{rt}, nil)
			want := m.expect(c)
			err := w.store.Commit(w.ctx, c)
			if got := m.outcome(c, err); got != want {
				rt.Fatalf("got %v, want %q", err, want)
			}
			if want == "" {
				m.apply(c)
			}
		}
		if problem := m.compareAll(); problem != "" {
			rt.Fatal(problem)
		}
	})
}

// broken is an outcome that no model knows.
const broken persistence.RefusalKind = "broken"

// outcome is what became of a commit; "" is accepted.
func (m *model) outcome(c persistence.Commit, err error) persistence.RefusalKind {
	r, refused := persistence.RefusalOf(err)
	switch {
	case err == nil:
		return ""
	case !refused, r.Err == nil, r.Kind == persistence.RefusedKey && (r.Record == nil || r.Record.Key != c.Key.Key):
		return broken
	}
	return r.Kind
}

// compare reads these rows and the counters, and says what differs from the model.
func (m *model) compare(ids []hcp.VMID) string {
	w := m.w
	for _, id := range ids {
		r, exists := m.rows[id]
		st, err := w.store.LoadVM(w.ctx, id)
		if !exists {
			if !hcp.IsCode(err, hcp.CodeNotFound) {
				return fmt.Sprintf("%s: got %+v, %v; want nothing", id, st, err)
			}
			continue
		}
		if err != nil || st.Epoch != r.epoch || st.Seq != r.seq || st.VM.Name != r.vm.Name || st.VM.Lifecycle != r.vm.Lifecycle || refOf(st.VM) != refOf(r.vm) {
			return fmt.Sprintf("%s: got %d/%d %+v, %v; want %d/%d %+v", id, st.Epoch, st.Seq, st.VM, err, r.epoch, r.seq, r.vm)
		}
	}
	var vcpus int64
	for _, owner := range owners() {
		vcpus += m.vcpus[owner]
	}
	for _, owner := range owners() {
		use, err := w.store.Quota(w.ctx, hcp.SubjectsOf(m.org, m.project, owner))
		if err != nil {
			return err.Error()
		}
		for i, want := range [][2]int64{{m.vms, vcpus}, {m.vms, vcpus}, {m.held[owner], m.vcpus[owner]}} {
			if use[i].Lines[0].Used != want[0] || use[i].Lines[1].Used != want[1] {
				return fmt.Sprintf("%s uses %+v, want %v", use[i].Subject, use[i].Lines, want)
			}
		}
	}
	capacity, err := w.store.ClusterCapacity(w.ctx)
	if err != nil || capacity[m.cluster].Claimed.VCPUs != m.claimed {
		return fmt.Sprintf("%d claimed, %v; want %d", capacity[m.cluster].Claimed.VCPUs, err, m.claimed)
	}
	return ""
}

// compareAll also reads every row and every key.
func (m *model) compareAll() string {
	w := m.w
	if problem := m.compare(slices.Collect(maps.Keys(m.rows))); problem != "" {
		return problem
	}
	for _, key := range slices.Sorted(maps.Keys(m.keys)) {
		r, err := w.store.FindKey(w.ctx, hcp.IdempotencyKey{Principal: "p", Project: m.project, Key: key})
		if err != nil || r.VM != m.keys[key] {
			return fmt.Sprintf("key %s: %s, %v; want %s", key, r.VM, err, m.keys[key])
		}
	}
	known, err := w.store.ListVMs(w.ctx, persistence.VMFilter{Project: m.project, WithDeleted: true, Page: page(1000)})
	if err != nil || len(known) != len(m.rows) {
		return fmt.Sprintf("%d VMs listed, %v; want %d", len(known), err, len(m.rows))
	}
	return ""
}
