package storetest

import (
	"slices"
	"strconv"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *suite) TestAResourceIsFencedByEpochAndSequence(t *testing.T) {
	w := s.world(t)
	r := w.stored("a")
	w.same("the row", persistence.ResourceState{Resource: r, Epoch: 1, Seq: 1}, ok(w.resources().LoadResource(w.ctx, r.ID))(w))
	_ = w.refused(w.save(r, 0), persistence.RefusedFenced)
	_ = w.refused(w.save(r, 2), persistence.RefusedFenced)

	claim := w.save(r, 1)
	claim.Claim = true
	w.must(claim)
	next := w.save(r, 2)
	_ = w.refused(next, persistence.RefusedFenced)
	next.Epoch = 2
	w.must(next)

	remove := w.remove(r, 3)
	remove.Epoch = 2
	w.must(remove)
	w.wantCode(second(w.resources().LoadResource(w.ctx, r.ID)), hcp.CodeNotFound, "a deleted resource")
	next.Seq = 4
	_ = w.refused(next, persistence.RefusedFenced)
	w.same("events", 4, len(ok(w.store.VMHistory(w.ctx, hcp.VMID(r.ID), 0, 10))(w)))
}

func (s *suite) TestAResourceCommitContainsOnlyItsOwnRow(t *testing.T) {
	w := s.world(t)
	other, v := w.widget("other"), w.vm()
	for name, change := range map[string]func(*persistence.Commit){
		"no row":           func(c *persistence.Commit) { c.Resource = nil },
		"another resource": func(c *persistence.Commit) { c.Resource = &other },
		"a VM":             func(c *persistence.Commit) { c.VM = &v },
		"no actor":         func(c *persistence.Commit) { c.Actor = persistence.ActorRef{} },
		"another's job":    func(c *persistence.Commit) { c.Jobs = []hcp.Job{w.jobOf(other, hcp.JobQueued, 1)} },
	} {
		c := w.save(w.widget("a"), 0)
		change(&c)
		w.wantCode(w.store.Commit(w.ctx, c), hcp.CodeInternal, name)
	}
	w.same("rows", []string(nil), w.names(persistence.ResourceFilter{}))
}

func (s *suite) TestAResourceNameIsUniqueInItsProjectAndKind(t *testing.T) {
	w := s.world(t)
	a, b := w.stored("a"), w.stored("b")
	_ = w.refused(w.save(w.widget("a"), 0), persistence.RefusedName)
	w.stored("A")
	foreign := w.stored("a", func(r *resource.Resource) { r.Project = projectQ })
	w.stored("a", func(r *resource.Resource) { r.Kind = "gadget" })
	for _, ref := range []string{"a", a.ID} {
		w.same(ref, a, ok(w.resources().GetResource(w.ctx, projectP, "widget", ref))(w).Resource)
	}
	w.wantCode(second(w.resources().GetResource(w.ctx, projectP, "widget", foreign.ID)), hcp.CodeNotFound, "another project's")
	w.wantCode(second(w.resources().GetResource(w.ctx, projectP, "gadget", a.ID)), hcp.CodeNotFound, "another kind's")

	a.Name, b.Name = "c", "a"
	_ = w.refused(w.save(b, 1), persistence.RefusedName)
	w.must(w.save(a, 1))
	w.must(w.save(b, 1))
	w.same("the new holder", b.ID, ok(w.resources().GetResource(w.ctx, projectP, "widget", "a"))(w).Resource.ID)
	w.must(w.remove(b, 2))
	w.stored("a")
}

func (s *suite) TestResourceLabelsAreIndexedApartFromThoseOfVMs(t *testing.T) {
	w := s.world(t)
	web, db := map[string]string{"tier": "web"}, map[string]string{"tier": "db"}
	v := w.vm(func(v *hcp.VM) { v.Labels = web })
	w.must(w.insert(v))
	r := w.stored("a", func(r *resource.Resource) { r.Labels = web })
	w.same("web", []string{"a"}, w.names(persistence.ResourceFilter{Labels: web}))
	vms := w.readAll(persistence.VMFilter{Project: projectP, Labels: web}, 1)
	if len(vms) != 1 || vms[0].VM.ID != v.ID {
		t.Errorf("the VMs with the label are %+v", vms)
	}
	r.Labels = db
	w.must(w.save(r, 1))
	w.same("web after the update", []string(nil), w.names(persistence.ResourceFilter{Labels: web}))
	w.same("db after the update", []string{"a"}, w.names(persistence.ResourceFilter{Labels: db}))
}

func (s *suite) TestResourcesAreListedInOrderAndFiltered(t *testing.T) {
	w := s.world(t)
	for i, name := range []string{"b", "a-2", "Z", "é", "a1"} {
		w.stored(name, func(r *resource.Resource) {
			r.CreatedAt, r.Owner = w.at(i/2), owners()[i%2] // Equal times are ordered by ID.
			r.Labels = map[string]string{"n": strconv.Itoa(i % 3)}
			if name == "Z" {
				r.State, r.Labels["tier"] = hcp.ResourceError, "web"
			}
		})
	}
	w.stored("foreign", func(r *resource.Resource) { r.Project = projectQ })
	w.stored("gadget", func(r *resource.Resource) { r.Kind = "gadget" })
	for order, want := range map[persistence.Order][]string{
		"":                      {"a1", "é", "Z", "a-2", "b"},
		persistence.OldestFirst: {"b", "a-2", "Z", "é", "a1"},
		persistence.ByName:      {"Z", "a-2", "a1", "b", "é"},
		persistence.ByNameDown:  {"é", "b", "a1", "a-2", "Z"},
	} {
		w.same("order "+string(order), want, w.names(persistence.ResourceFilter{Order: order}))
	}
	for text, want := range map[string][]string{
		`name = "b"`:                          {"b"},
		`name:"a"`:                            {"a-2", "a1"},
		`state = error`:                       {"Z"},
		`owner = "bob" AND labels.n = "0"`:    {"é"},
		`labels.n = "0" OR labels.n = "2"`:    {"Z", "b", "é"},
		`labels:tier`:                         {"Z"},
		`NOT labels.n = "1"`:                  {"Z", "b", "é"},
		`created_at > "2026-01-02T03:04:07Z"`: {"a1"},
	} {
		w.same(text, want, w.names(persistence.ResourceFilter{Order: persistence.ByName, Where: w.parse(text, persistence.ResourceFields())}))
	}
	w.same("all labels must match", []string(nil), w.names(persistence.ResourceFilter{Labels: map[string]string{"n": "0", "tier": "web"}}))
	w.same("all kinds", 6, len(ok(w.resources().ListResources(w.ctx, persistence.ResourceFilter{Project: projectP, Page: page(10)}))(w)))
	w.same("no project", 0, len(ok(w.resources().ListResources(w.ctx, persistence.ResourceFilter{Page: page(10)}))(w)))
}

func (s *suite) TestAKindHasItsOwnQuota(t *testing.T) {
	w := s.world(t)
	subject := []hcp.QuotaSubject{{Scope: hcp.QuotaProject, ID: string(projectP)}}
	lines := func() []hcp.QuotaLine {
		return ok(w.store.Quota(w.ctx, subject))(w)[0].Lines[len(hcp.QuotaResources()):]
	}
	a := w.stored("a", countsAsOne)
	w.same("without a limit", []hcp.QuotaLine{{Resource: widgets, Used: 1, Limit: hcp.NoLimit()}}, lines())
	w.must(w.remove(a, 1))
	w.same("unused and unlimited", []hcp.QuotaLine{}, lines())

	w.must(persistence.Commit{Limits: []persistence.LimitChange{limit(hcp.QuotaProject, string(projectP), widgets, 2)}})
	a = w.stored("a", countsAsOne)
	a.Usage = map[hcp.Resource]int64{widgets: 3}
	w.wantCode(w.refused(w.save(a, 1), persistence.RefusedQuota).Err, hcp.CodeQuotaExceeded, "an update beyond the limit")
	w.stored("b", countsAsOne)
	_ = w.refused(w.save(w.widget("c", countsAsOne), 0), persistence.RefusedQuota)
	w.stored("c", countsAsOne, func(r *resource.Resource) { r.Project = projectQ })
	w.same("at the limit", []hcp.QuotaLine{{Resource: widgets, Used: 2, Limit: hcp.LimitOf(2)}}, lines())
	w.noDrift()

	unheld := w.save(a, 1)
	unheld.Holds = nil
	w.must(unheld)
	drift := ok(w.store.VerifyQuota(w.ctx, projectP))(w)
	if !slices.Contains(drift, persistence.QuotaDrift{Subject: subject[0], Resource: widgets, Counter: 2, Derived: 4}) {
		t.Errorf("usage that is not held is not reported: %+v", drift)
	}
	w.same("another project's drift", 0, len(ok(w.store.VerifyQuota(w.ctx, projectQ))(w)))
}

func (s *suite) TestADryRunOfAResourceIsCheckedAndStoresNothing(t *testing.T) {
	w := s.world(t)
	a := w.stored("a", countsAsOne)
	before := w.contents(hcp.VMID(a.ID))
	tried := []persistence.Commit{w.save(w.widget("b", countsAsOne, edgeTo(a, true)), 0), w.save(w.widget("a"), 0), w.remove(a, 1)}
	for i := range tried {
		tried[i].DryRun = true
	}
	w.same("outcomes", []string{"ok", string(persistence.RefusedName), "ok"}, w.outcomes(tried...))
	w.same("the store", before, w.contents(hcp.VMID(a.ID)))
	w.same("rows", []string{"a"}, w.names(persistence.ResourceFilter{}))
	w.same("children", 0, len(ok(w.resources().OwnedChildren(w.ctx, a.ID))(w)))
}

func (s *suite) TestResourceCommitsOfOneGroupSeeEachOther(t *testing.T) {
	w := s.world(t)
	w.raceResources(w)
}

func (s *together) resourceRace(t *testing.T) {
	a, b := s.worlds(t)
	a.raceResources(b)
}

// raceResources submits pairs of commits of which only one may be applied, the second of each through other.
func (w *world) raceResources(other *world) {
	w.must(persistence.Commit{Limits: []persistence.LimitChange{limit(hcp.QuotaProject, string(projectP), widgets, 1)}})
	for round := range 5 {
		name := func(s string) string { return s + strconv.Itoa(round) }
		updated, renamed, target := w.stored(name("updated")), w.stored(name("renamed")), w.stored(name("target"))
		renamed.Name = name("new")
		first, last := w.widget(name("first"), countsAsOne), w.widget(name("last"), countsAsOne)
		for kind, pair := range map[persistence.RefusalKind][]persistence.Commit{
			persistence.RefusedFenced:    {w.save(updated, 1), w.save(updated, 1)},
			persistence.RefusedName:      {w.save(renamed, 1), w.save(w.widget(renamed.Name), 0)},
			persistence.RefusedQuota:     {w.save(first, 0), w.save(last, 0)},
			persistence.RefusedReference: {w.remove(target, 1), w.save(w.widget(name("source"), edgeTo(target, false)), 0)},
		} {
			if round%2 == 1 {
				slices.Reverse(pair)
			}
			winners := w.won(race(w, other, pair), kind)
			if len(winners) != 1 {
				w.t.Fatalf("round %d: %d of two commits that conflict by %s were applied", round, len(winners), kind)
			}
			if kind == persistence.RefusedQuota {
				w.must(w.remove(*pair[winners[0]].Resource, 1))
			}
		}
	}
	w.noDrift()
}

func (s *suite) TestRecordOnlyResourcesDoNotKeepTheirProjectInUse(t *testing.T) {
	w := s.world(t)
	project := persistence.Record{Kind: persistence.RecordProject, ID: "p1", Name: "one"}
	w.must(persistence.Commit{Records: []persistence.RecordChange{{Record: project}}})
	key := w.stored("key", func(r *resource.Resource) { r.Project, r.RecordOnly = "p1", true })
	site := w.stored("site", func(r *resource.Resource) { r.Project = "p1" })
	w.stored("lost", func(r *resource.Resource) { r.Project = "p2" })
	w.same("stranded before", 0, len(ok(w.resources().StrandedResources(w.ctx, 10))(w)))

	project.Version = 1
	drop := persistence.Commit{Records: []persistence.RecordChange{{Record: project, Delete: true}},
		Unused: []persistence.Reference{{Kind: project.Kind, ID: project.ID}}}
	_ = w.refused(drop, persistence.RefusedReference)
	w.must(w.remove(site, 1))
	w.must(drop)
	w.same("stranded", []persistence.ResourceState{{Resource: key, Epoch: 1, Seq: 1}}, ok(w.resources().StrandedResources(w.ctx, 10))(w))
}
