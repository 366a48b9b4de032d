package hcp

import "slices"

// ZoneLimit is how many VMs of a group with RuleZoneAntiAffinity may share a zone.
func (g GroupPin) ZoneLimit() int { return max(g.MaxPerZone, 1) }

// SpreadsZones reports whether there is a group, and its rule is about zones.
func (g *GroupPin) SpreadsZones() bool { return g != nil && g.Rule == RuleZoneAntiAffinity }

// ZoneCrowd is how many VMs of the request's group are in the zone. It is 0 unless the group spreads over zones.
func (r PlaceRequest) ZoneCrowd(zone ZoneID) int {
	if !r.Group.SpreadsZones() {
		return 0
	}
	return inZone(r.Members, zone)
}

func inZone(members []GroupMember, zone ZoneID) (n int) {
	for _, m := range members {
		if zone != "" && m.Zone == zone {
			n++
		}
	}
	return n
}

func (r PlaceRequest) zoneTakesMore(c Candidate) bool {
	return !r.Group.SpreadsZones() || !r.Group.Hard || r.ZoneCrowd(c.Zone.ID) < r.Group.ZoneLimit()
}

// takesInZone is Takes for RuleZoneAntiAffinity. A zone that has gained a VM since it was chosen may no longer be
// the emptiest, so the choice must be made again.
func (g GroupPin) takesInZone(zone ZoneID, crowd int, others []GroupMember) *Error {
	switch there := inZone(others, zone); {
	case g.Hard && there >= g.ZoneLimit():
		return Errorf(CodeNoCapacity, string(g.Rule), "placement group %q has reached its limit of %d per zone in the VM's zone",
			g.Name, g.ZoneLimit()).WithHint("create the VM in another zone, or delete a VM of the group in this zone")
	case there > crowd:
		return Errorf(CodeNoCapacity, string(g.Rule), "another VM of placement group %q was placed in the selected zone first", g.Name).
			WithHint("retry the request")
	}
	return nil
}

// Breaking is GroupRule.Breaking for every rule. For RuleZoneAntiAffinity, it lists the VMs of the zones that have too many.
func (g GroupPin) Breaking(members []GroupMember) (broken []VMID) {
	if !g.SpreadsZones() {
		return g.Rule.Breaking(members)
	}
	crowds := map[ZoneID]int{}
	for _, m := range members {
		crowds[m.Zone]++
	}
	for _, m := range members {
		if m.Zone != "" && crowds[m.Zone] > g.ZoneLimit() {
			broken = append(broken, m.VM)
		}
	}
	slices.Sort(broken)
	return broken
}
