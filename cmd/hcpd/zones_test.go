package main

import (
	"path/filepath"
	"testing"
)

// newZonedTenant has the zones local, b and c, which share the simulated cluster.
func newZonedTenant(t *testing.T) vpcTenant {
	n := newVPCTenant(t)
	n.ok("ops zone create b --region r --cluster local-sim")
	n.ok("ops zone create c --region r --cluster local-sim")
	return n
}

func vmInGroup(group, name string) string {
	return "vm create " + name + " --image tiny --flavor tiny --placement-group " + group
}

func (n kindsNode) zonesAre(group, want string) {
	n.t.Helper()
	n.ok("placement-group get "+group+` --jq [.members[].zone]|sort|join(",")`, "^"+want+"\n$")
}

func TestAHardGroupHasOneVMInEachZone(t *testing.T) {
	n := newZonedTenant(t)
	n.ok("placement-group create db --rule zone_anti_affinity")
	n.ok(vmInGroup("db", "db-1") + " --zone b")
	for _, flag := range []string{"", " --dry-run"} {
		n.refused(vmInGroup("db", "db-2")+" --zone b"+flag, `"db" has reached its limit of 1 per zone in zone "b"`, "omit the zone")
	}
	n.ok(vmInGroup("db", "more") + " --count 2 --dry-run")
	n.refused(vmInGroup("db", "more")+" --count 3 --dry-run", "limit of 1 per zone")
	n.ok(vmInGroup("db", "db-2"))
	n.ok(vmInGroup("db", "db-3"))
	n.zonesAre("db", "b,c,local")
	n.refused(vmInGroup("db", "db-4"), "zone_anti_affinity", `in zones "b", "c", "local"`, "higher max_per_zone")

	n.ok("ops vm migrate " + n.idOf("vm db-1"))
	n.ok("vm stop db-1")
	n.ok("vm clone db-1 copy") // A clone joins no group.
	n.ok("placement-group get db --jq .compliant", "true")
	n.ok("vm delete db-1 --yes")
	n.ok(vmInGroup("db", "db-4"))
	n.zonesAre("db", "b,c,local")
}

func TestASoftGroupFillsZonesEvenlyAndRefusesNothing(t *testing.T) {
	n := newZonedTenant(t)
	n.ok("placement-group create web --rule zone_anti_affinity --soft")
	n.ok(vmInGroup("web", "first") + " --zone b")
	n.ok(vmInGroup("web", "second") + " --zone b")
	n.ok(vmInGroup("web", "web") + " --count 4")
	n.zonesAre("web", "b,b,c,c,local,local")
	n.ok("placement-group get web --jq .compliant", "false")
}

func TestASpreadVMTakesTheReservationOfItsZone(t *testing.T) {
	n := newZonedTenant(t)
	n.ok("reservation create --zone b --flavor tiny --count 2 --expires 1h")
	n.ok("reservation create --zone c --flavor tiny --count 2 --expires 2h")
	n.ok("placement-group create db --rule zone_anti_affinity")
	n.ok(vmInGroup("db", "db") + " --count 2")
	n.zonesAre("db", "b,c")
	n.ok(`reservation list --jq [.items[].left]|join(",")`, "^1,1\n$")
}

func TestASpreadVMLeavesTheReservationOfAnotherZone(t *testing.T) {
	n := newZonedTenant(t)
	n.ok("reservation create --zone b --flavor tiny --count 2 --expires 1h")
	n.ok("placement-group create db --rule zone_anti_affinity")
	n.ok(vmInGroup("db", "db") + " --count 2")
	n.ok(`reservation list --jq [.items[].left]|join(",")`, "^1\n$")
}

func TestAManifestSetsTheLimitPerZone(t *testing.T) {
	n := newZonedTenant(t)
	const vm = "image: tiny, flavor: tiny, zone: b, placement_group: db"
	const group = "PlacementGroup name: db; rule: zone_anti_affinity"
	files := manifestOf(group+", max_per_zone: 2", "VM name: one; "+vm, "VM name: two; "+vm)
	n.run(true, files, "apply -f -")
	n.run(true, files, "diff -f - --detailed-exitcode", "No changes")
	n.ok("export placement-group", "max_per_zone: 2")
	n.ok("placement-group list", `zone_anti_affinity \(2 per zone\)`)
	n.run(false, manifestOf(group), "apply -f -", "max_per_zone")
	n.run(false, manifestOf("VM name: three; "+vm), "apply -f -", "limit of 2 per zone")
	n.refused("placement-group create x --rule zone_anti_affinity --max-per-zone 0", "at least 1")
}

const zoneGroupPlaybook = `
- hosts: localhost
  gather_facts: false
  tasks:
    - lotuscloud.hcp.placement_group: {name: db, rule: zone_anti_affinity, max_per_zone: 2}
    - lotuscloud.hcp.placement_group: {name: db, max_per_zone: 2}
      register: again
      failed_when: again is changed or again.placement_group.max_per_zone != 2
    - lotuscloud.hcp.placement_group: {name: db, max_per_zone: 1}
      register: lowered
      failed_when: "'max_per_zone' not in lowered.msg"
`

func TestAnsibleSetsTheLimitPerZone(t *testing.T) {
	newVPCTenant(t).play(zoneGroupPlaybook)
}

func TestANodeReportsItsZone(t *testing.T) {
	t.Parallel()
	n := kindsNode{t: t}
	n.readyFile, n.stop = start(t, filepath.Join(t.TempDir(), "data"), "--dev", "--zone", "dc-1")
	n.ok("ops system nodes", "THIS +ZONE", `\* +dc-1`)
	n.ok("ops system status", "losing zone dc-1 would stop the control plane")
}
