package hcp

import "testing"

func TestAZoneRulePrefersTheEmptiestZoneAndThenTheEmptiestHost(t *testing.T) {
	size := Sizes{VCPUs: 8, MemoryMiB: 8192, DiskGiB: 100}
	candidate := func(zone ZoneID, weight int) Candidate {
		return Candidate{
			Cluster: ClusterID(zone), Zone: Zone{ID: zone}, Member: ZoneCluster{Weight: weight}, Reachable: true, Limit: size,
			Capabilities: Capabilities{CapPinHost: {Supported: true}},
			Hosts: []Host{
				{Name: "h1", Reachable: true, Capacity: size, Free: size},
				{Name: "h2", Reachable: true, Capacity: size, Free: size},
			},
		}
	}
	group := &GroupPin{Rule: RuleZoneAntiAffinity, Hard: true, MaxPerZone: 3}
	req := PlaceRequest{AnyImage: true, Group: group, Requires: group.Needs()}
	got := ""
	for range 7 {
		ranked, _ := Place(req, []Candidate{candidate("a", 100), candidate("b", 1)})
		if len(ranked) == 0 {
			got += "refused"
			continue
		}
		at := ranked[0]
		req.Members = append(req.Members, GroupMember{Cluster: at.Cluster, Host: at.Seat.Host, Zone: at.Zone.ID})
		got += string(at.Zone.ID) + "/" + at.Seat.Host + " "
	}
	if want := "a/h1 b/h1 a/h2 b/h2 a/h1 b/h1 refused"; got != want {
		t.Errorf("placed on %s, want %s", got, want)
	}
	if needs := group.Needs(); len(needs) > 0 {
		t.Errorf("the rule needs %v of a cluster", needs)
	}
}
