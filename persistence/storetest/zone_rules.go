package storetest

import (
	"fmt"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func (s *suite) TestAGroupThatSpreadsOverZonesKeepsItsLimit(t *testing.T) {
	w := s.world(t)
	hard := hcp.GroupPin{ID: "pgr_h", Rule: hcp.RuleZoneAntiAffinity, Hard: true, MaxPerZone: 2}
	first := w.seatedIn("zone_a", hard, "h1", 0)
	w.must(first)
	w.wantRule(w.store.Commit(w.ctx, w.seatedIn("zone_a", hard, "h2", 0)), hard.Rule) // It was chosen as an empty zone.
	w.must(w.seatedIn("zone_a", hard, "h1", 1))
	w.wantRule(w.store.Commit(w.ctx, w.seatedIn("zone_a", hard, "h2", 2)), hard.Rule)
	w.must(w.seatedIn("zone_b", hard, "h1", 0))

	seat := first.Groups[0]
	leave := persistence.GroupChange{GroupMember: hcp.GroupMember{Group: hard.ID, VM: seat.VM}}
	w.must(persistence.Commit{Groups: []persistence.GroupChange{leave}})
	w.must(persistence.Commit{Groups: []persistence.GroupChange{seat}}) // A retried create returns to its zone.
	w.must(persistence.Commit{Groups: []persistence.GroupChange{leave}})
	w.must(w.seatedIn("zone_a", hard, "h1", 1))
	w.wantRule(w.store.Commit(w.ctx, persistence.Commit{Groups: []persistence.GroupChange{seat}}), hard.Rule)

	soft := hcp.GroupPin{ID: "pgr_s", Rule: hcp.RuleZoneAntiAffinity}
	for crowd := range 3 {
		w.must(w.seatedIn("zone_a", soft, "h1", crowd))
	}
	w.same("VMs in a crowded zone", 3, len(soft.Breaking(ok(w.store.GroupMembers(w.ctx, soft.ID, ""))(w))))
}

func (s *together) zoneRace(t *testing.T) {
	a, b := s.worlds(t)
	for round := range 5 {
		id := hcp.PlacementGroupID(fmt.Sprint("pgr_", round))
		group := hcp.GroupPin{ID: id, Rule: hcp.RuleZoneAntiAffinity, Hard: true, MaxPerZone: 2}
		var commits []persistence.Commit
		for i := range 24 {
			commits = append(commits, a.seatedIn(hcp.ZoneID(fmt.Sprint("zone_", i%3)), group, "", group.MaxPerZone))
		}
		a.same("winners in three zones", 6, len(a.won(race(a, b, commits), persistence.RefusedCapacity)))
		a.same("VMs beyond the limit", 0, len(group.Breaking(ok(b.store.GroupMembers(b.ctx, id, ""))(b))))
	}
}
