package storetest

import (
	"slices"
	"strconv"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

func claiming(claims ...resource.Claim) func(*resource.Resource) {
	return func(r *resource.Resource) { r.Claims = claims }
}

func (s *suite) TestClaimsOfAScopeDoNotOverlap(t *testing.T) {
	w := s.world(t)
	claims := ok(persistence.ClaimsOf(w.store))(w)
	held := w.stored("held", claiming(resource.Claim{Scope: "a", First: "c", Last: "f"}, resource.Claim{Scope: "a", First: "x", Last: "x", Sharer: "p"}))
	for claim, isTaken := range map[resource.Claim]bool{
		{Scope: "a", First: "c", Last: "f"}:              true,
		{Scope: "a", First: "d", Last: "e"}:              true,
		{Scope: "a", First: "a", Last: "g"}:              true,
		{Scope: "a", First: "a", Last: "c"}:              true,
		{Scope: "a", First: "f", Last: "g", Sharer: "p"}: true,
		{Scope: "a", First: "x", Last: "x"}:              true,
		{Scope: "a", First: "x", Last: "x", Sharer: "q"}: true,
		{Scope: "a", First: "x", Last: "x", Sharer: "p"}: false,
		{Scope: "a", First: "a", Last: "b"}:              false,
		{Scope: "a", First: "f.", Last: "g"}:             false,
		{Scope: "a", First: "D", Last: "E"}:              false, // Keys are in byte order, whatever the database's collation.
		{Scope: "b", First: "c", Last: "f"}:              false,
	} {
		c := w.save(w.widget("new", claiming(claim)), 0)
		c.DryRun = !isTaken
		holder, err := ok(claims.ClaimHolder(w.ctx, claim, ""))(w), w.store.Commit(w.ctx, c)
		if (holder == held.ID) != isTaken || (err != nil) != isTaken || isTaken && hcp.AsError(err).Reason != resource.ReasonClaimTaken {
			t.Errorf("%+v has the holder %q, and its commit returned %v", claim, holder, err)
		}
	}
	w.same("rows", []string{"held"}, w.names(persistence.ResourceFilter{}))
}

func (s *suite) TestAClaimEndsWithItsResourceOrAnUpdate(t *testing.T) {
	w := s.world(t)
	low, wide, high := resource.Claim{Scope: "a", First: "a", Last: "c"}, resource.Claim{Scope: "a", First: "a", Last: "z"}, resource.Claim{Scope: "a", First: "x", Last: "z"}
	r := w.stored("first", claiming(low))
	r.Claims = []resource.Claim{wide}
	w.must(w.save(r, 1))
	r.Claims = []resource.Claim{high}
	w.must(w.save(r, 2))
	w.stored("second", claiming(low))
	r.Claims = []resource.Claim{wide}
	_ = w.refused(w.save(r, 3), persistence.RefusedName)
	r.Claims = []resource.Claim{high}
	w.must(w.remove(r, 3))
	w.stored("third", claiming(high))
}

func (s *suite) TestOfConcurrentOverlappingClaimsOneWins(t *testing.T) {
	w := s.world(t)
	var commits []persistence.Commit
	for i := range 8 { // They share no quota and no name, so only the claims order them.
		r := w.widget(strconv.Itoa(i), claiming(resource.Claim{Scope: "a", First: strconv.Itoa(i), Last: "9"}))
		c := w.save(r, 0)
		c.Holds = nil
		commits = append(commits, c)
	}
	outcomes := w.outcomes(commits...)
	slices.Sort(outcomes)
	w.same("outcomes", append(slices.Repeat([]string{string(persistence.RefusedName)}, 7), "ok"), outcomes)
}

func (s *suite) TestAResourceCountsTheVMsAndResourcesThatUseIt(t *testing.T) {
	w := s.world(t)
	group := w.stored("group")
	member := w.vm(func(v *hcp.VM) { v.SecurityGroups = []string{group.ID} })
	w.must(w.insert(member))
	w.must(w.insert(w.vm(func(v *hcp.VM) { v.Parent = group.ID })))
	rule := w.stored("rule", edgeTo(group, false), func(r *resource.Resource) {
		r.Edges = append(r.Edges, resource.Edge{Type: hcp.EdgeConnectedTo, Target: group.ID})
	})
	refusal := hcp.AsError(w.store.Commit(w.ctx, w.remove(group, 1)))
	w.same("the error", "the resource is in use by 1 VM, 1 resource", refusal.Message)
	var ids []string
	for _, d := range ok(ok(persistence.GraphOf(w.store))(w).Dependents(w.ctx, referenceTo(group.ID), 10))(w) {
		ids = append(ids, d.ID)
	}
	w.same("the dependents", []string{string(member.ID), rule.ID}, ids)
}
