package storetest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// parse reads a filter of the test.
func (w *world) parse(text string, fields []filter.Field) filter.Expr {
	w.t.Helper()
	e, err := filter.Parse(text, fields)
	w.check(err, text)
	return e
}

// holds is what an expression means, where test says it of one comparison.
func holds(e filter.Expr, test func(filter.Test) bool) bool {
	no := func(e filter.Expr) bool { return !holds(e, test) }
	switch e := e.(type) {
	case filter.And:
		return !slices.ContainsFunc(e, no)
	case filter.Or:
		return slices.ContainsFunc(e, func(e filter.Expr) bool { return holds(e, test) })
	case filter.Not:
		return no(e.Expr)
	case filter.Test:
		return test(e)
	}
	return true
}

func compares[T cmp.Ordered](op filter.Op, have, want T) bool {
	switch op {
	case filter.Less:
		return have < want
	case filter.AtMost:
		return have <= want
	case filter.More:
		return have > want
	case filter.AtLeast:
		return have >= want
	}
	return have == want
}

func testVM(v hcp.VM) func(filter.Test) bool {
	return func(t filter.Test) bool {
		switch t.Field {
		case "labels":
			value, has := v.Labels[t.Key]
			return has && (t.Op == filter.Has || value == t.Text)
		case "vcpus", "memory_mib", "disk_gib":
			return compares(t.Op, map[string]int64{"vcpus": int64(v.Flavor.VCPUs), "memory_mib": int64(v.Flavor.MemoryMiB), "disk_gib": int64(v.Flavor.DiskGiB)}[t.Field], t.Number)
		case "created_at":
			return compares(t.Op, v.CreatedAt.UnixMicro(), t.Number)
		}
		have := map[string]string{"name": v.Name, "state": string(v.State()), "lifecycle": string(v.Lifecycle), "zone": string(v.Zone), "owner": v.Owner,
			"activity": string(v.Activity), "id": string(v.ID), "project": string(v.Project), "org": string(v.Org), "cluster": string(v.Cluster)}[t.Field]
		if t.Op == filter.Has {
			return strings.Contains(have, t.Text)
		}
		return have == t.Text
	}
}

func (s *suite) TestAFilterSelectsWhatItSays(t *testing.T) {
	w := s.world(t)
	var all []hcp.VM
	for i := range 60 {
		v := w.vm(func(v *hcp.VM) {
			v.CreatedAt, v.Name, v.Owner = w.at(i/5), fmt.Sprintf("vm-%d", i), []string{"alice", "bob"}[i%2]
			v.Project, v.Zone = []hcp.ProjectID{projectP, projectQ}[i%2], []hcp.ZoneID{zoneZ, "zone_y"}[i%3%2]
			v.Cluster = []hcp.ClusterID{clusterC, clusterD}[i%5%2]
			v.Lifecycle, v.Activity = hcp.Lifecycles()[i%6], ""
			v.Flavor.VCPUs, v.Flavor.MemoryMiB = 1+i%4, 256*(1+i%3)
			v.Labels = map[string]string{"tier": []string{"web", "db", "deleted"}[i%3], "odd%_'key": fmt.Sprint(i % 2)}
			if i%7 == 0 {
				v.Labels = nil
			}
		})
		all = append(all, v)
		w.must(w.insert(v))
	}
	// Every comparison alone, then each with others in all ways to join them.
	tests := []string{"name = vm-8", "name != vm-8", "name:vm-1", "name:%", `name = ""`, "state = creating", "state != error", "lifecycle = deleted", "labels.tier = web",
		"labels.tier != web", "labels.tier = deleted", "labels:tier", "labels:none", "zone = zone_y", "owner = bob", `activity = ""`, "vcpus >= 3", "vcpus != 2", "memory_mib < 512", "disk_gib > 0",
		fmt.Sprintf("created_at > %s", w.at(4).UTC().Format("2006-01-02T15:04:05.999999Z07:00")), "created_at < 1970-01-02", "id = " + string(all[3].ID), "project = " + string(projectP), "org != " + string(orgA), "cluster = " + string(clusterD)}
	texts := slices.Clone(tests)
	random := rand.New(rand.NewPCG(1, 2))
	some := func() string { return tests[random.IntN(len(tests))] }
	for range 150 {
		joint := []string{" AND ", " OR "}[random.IntN(2)]
		text := strings.Join([]string{some(), some(), "(" + some() + " OR " + some() + ")", "NOT (" + some() + " AND " + some() + ")"}[random.IntN(3):], joint)
		texts = append(texts, text)
	}
	// CP11: long chains of label comparisons are merged into one lookup, and must select the same VMs.
	chain := `labels.tier = web OR labels.tier = "d" OR labels.tie = "r=db" OR labels.a = 1 OR labels.b = db OR labels.c = "" OR labels.d = 1 OR labels.e = 1`
	negated := strings.NewReplacer(" = ", " != ", " OR ", " AND ").Replace(chain)
	texts = append(texts, chain, negated, chain+" OR name:vm-1", negated+" AND labels:tier", "NOT ("+chain+" OR labels.tier != db)", negated+" AND labels.tier = db")
	for i, text := range texts {
		f := persistence.VMFilter{Where: w.parse(text, persistence.VMFields()), WithDeleted: i%2 == 0}
		if i%3 == 0 {
			f.Project = projectP
		}
		asked := f.WithDeleted || filter.Any(f.Where, func(t filter.Test) bool { return t.Kind == filter.Word && t.Text == "deleted" })
		var want, got []hcp.VMID
		for _, v := range all {
			if holds(f.Where, testVM(v)) && (f.Project == "" || f.Project == v.Project) && (asked || v.Lifecycle != hcp.LifecycleDeleted) {
				want = append(want, v.ID)
			}
		}
		slices.SortFunc(want, func(a, b hcp.VMID) int { return byAge(all, a, b) })
		for _, k := range w.readAll(f, 7) {
			got = append(got, k.VM.ID)
		}
		if !slices.Equal(want, got) {
			t.Errorf("%s (with deleted: %v): %d VMs, want %d", text, f.WithDeleted, len(got), len(want))
		}
	}
}

func (s *suite) TestEveryOrderOfVMsHoldsOverPages(t *testing.T) {
	w := s.world(t)
	for i := range 60 {
		w.must(w.insert(w.vm(func(v *hcp.VM) {
			v.CreatedAt, v.Name = w.at(i%7), fmt.Sprintf("%s-%d", []string{"b", "B", "ä", "a"}[i%4], i%30)
			v.Project = []hcp.ProjectID{projectP, projectQ}[i/30]
			v.Labels = map[string]string{"n": fmt.Sprint(i % 2)}
			v.Lifecycle = []hcp.Lifecycle{hcp.LifecycleActive, hcp.LifecycleDeleted, hcp.LifecycleActive}[i%3]
		})))
	}
	orders := map[persistence.Order]func(a, b hcp.VM) int{
		"":                      func(a, b hcp.VM) int { return cmp.Or(b.CreatedAt.Compare(a.CreatedAt), cmp.Compare(b.ID, a.ID)) },
		persistence.NewestFirst: func(a, b hcp.VM) int { return cmp.Or(b.CreatedAt.Compare(a.CreatedAt), cmp.Compare(b.ID, a.ID)) },
		persistence.OldestFirst: func(a, b hcp.VM) int { return cmp.Or(a.CreatedAt.Compare(b.CreatedAt), cmp.Compare(a.ID, b.ID)) },
		persistence.ByName:      func(a, b hcp.VM) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) },
		persistence.ByNameDown:  func(a, b hcp.VM) int { return cmp.Or(cmp.Compare(b.Name, a.Name), cmp.Compare(b.ID, a.ID)) },
	}
	for order, compare := range orders {
		for _, f := range []persistence.VMFilter{{}, {WithDeleted: true}, {Project: projectP, WithDeleted: true}, {Project: projectQ}, {Labels: map[string]string{"n": "1"}, WithDeleted: true}, {State: hcp.StateDeleted}} {
			f.Order = order
			want := w.readAll(f, 1000)
			got := w.readAll(f, 4)
			inOrder := slices.IsSortedFunc(got, func(a, b hcp.Known) int { return compare(a.VM, b.VM) })
			if len(want) == 0 || len(got) != len(want) || !inOrder {
				t.Errorf("%q of %+v: %d VMs in pages, %d at once, in order: %v", order, f, len(got), len(want), inOrder)
			}
		}
	}
}

func (s *suite) TestJobsAreSearched(t *testing.T) {
	w := s.world(t)
	v := w.vm()
	var all []hcp.Job
	for i := range 40 {
		all = append(all, w.job(v, hcp.JobKinds()[i%5], int64(i), func(j *hcp.Job) {
			j.CreatedAt, j.State = w.at(i), hcp.JobStates()[i%8]
			if j.State.Final() {
				j.FinishedAt = w.at(i + 10)
			}
		}))
	}
	w.must(persistence.Commit{Actor: vmActor(v.ID), VM: &v, Jobs: all})
	noon := w.at(30).UTC().Format("2006-01-02T15:04:05.999999Z07:00")
	for _, text := range []string{"state = failed OR state = needs_attention", "NOT kind = vm.create AND state != queued", "finished_at < " + noon, "NOT finished_at < " + noon,
		"finished_at > 1970-01-02", "vm = " + string(v.ID) + " AND created_at >= " + noon, "vm != " + string(v.ID), "cluster = none", "id = " + string(all[7].ID)} {
		for _, order := range []persistence.Order{persistence.NewestFirst, persistence.OldestFirst} {
			f := persistence.JobFilter{Project: projectP, Where: w.parse(text, persistence.JobFields()), Order: order, Page: page(1000)}
			var want, got []hcp.JobID
			for _, j := range all {
				if holds(f.Where, testJob(j)) {
					want = append(want, j.ID)
				}
			}
			if order == persistence.NewestFirst {
				slices.Reverse(want)
			}
			for _, j := range ok(w.store.ListJobs(w.ctx, f))(w) {
				got = append(got, j.ID)
			}
			if !slices.Equal(want, got) {
				t.Errorf("%s, %s: %d jobs, want %d", text, order, len(got), len(want))
			}
		}
	}
}

func testJob(j hcp.Job) func(filter.Test) bool {
	return func(t filter.Test) bool {
		switch t.Field {
		case "created_at":
			return compares(t.Op, j.CreatedAt.UnixMicro(), t.Number)
		case "finished_at":
			return !j.FinishedAt.IsZero() && compares(t.Op, j.FinishedAt.UnixMicro(), t.Number)
		}
		return t.Text == map[string]string{"kind": string(j.Kind), "state": string(j.State), "vm": string(j.VM), "cluster": string(j.Cluster), "id": string(j.ID)}[t.Field]
	}
}
