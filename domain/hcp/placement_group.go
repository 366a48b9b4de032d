package hcp

import (
	"cmp"
	"slices"
	"time"
)

// KindPlacementGroup is the prefix of a placement group's id.
const KindPlacementGroup IDKind = "pgr"

// PlacementGroupID names a placement group.
type PlacementGroupID string

// GroupRule is what a placement group wants of the hosts or zones of its VMs.
type GroupRule string

const (
	RuleAntiAffinity GroupRule = "anti_affinity" // each VM on a host of its own
	RuleAffinity     GroupRule = "affinity"      // all VMs on one host

	// RuleZoneAntiAffinity spreads the VMs evenly over zones, and within a zone over hosts as far as it can.
	RuleZoneAntiAffinity GroupRule = "zone_anti_affinity"
)

// GroupRules lists every rule.
func GroupRules() []GroupRule {
	return []GroupRule{RuleAntiAffinity, RuleAffinity, RuleZoneAntiAffinity}
}

// PlacementGroup keeps VMs of one project apart, or together.
type PlacementGroup struct {
	ID      PlacementGroupID `json:"id"`
	Name    string           `json:"name"` // unique in the project
	Org     OrgID            `json:"org"`
	Project ProjectID        `json:"project"`
	Rule    GroupRule        `json:"rule"`
	// Hard refuses a VM that would break the rule; else the rule is only a wish.
	Hard      bool      `json:"hard"`
	CreatedAt time.Time `json:"created_at"`
	// MaxPerZone is the limit of RuleZoneAntiAffinity. Zero means 1.
	MaxPerZone int `json:"max_per_zone,omitempty"`
}

// Pin copies the rule into a VM.
func (g PlacementGroup) Pin() GroupPin { return GroupPin{g.ID, g.Name, g.Rule, g.Hard, g.MaxPerZone} }

// GroupPin is a VM's placement group. Its rule never changes.
type GroupPin struct {
	ID   PlacementGroupID `json:"id"`
	Name string           `json:"name"`
	Rule GroupRule        `json:"rule"`
	Hard bool             `json:"hard"`

	MaxPerZone int `json:"max_per_zone,omitempty"`
}

// Needs is what a cluster must be able to do for the group's sake.
func (g GroupPin) Needs() []Capability {
	switch {
	case g.Hard && g.Rule == RuleAntiAffinity:
		return []Capability{CapAntiAffinity}
	case g.Hard && g.Rule == RuleAffinity:
		return []Capability{CapPinHost}
	}
	return nil
}

// GroupMember is where one VM of a group is. Operators only.
type GroupMember struct {
	Group   PlacementGroupID `json:"group"`
	VM      VMID             `json:"vm"`
	Cluster ClusterID        `json:"cluster"`
	Host    string           `json:"host,omitempty"` // empty: not known
	// IsIncoming marks a second entry of the VM, which reserves the host that it is migrating to.
	IsIncoming bool `json:"incoming,omitempty"`
	// Zone is that of the VM, which never changes. An incoming entry has none.
	Zone ZoneID `json:"zone,omitempty"`
}

func (m GroupMember) isWith(o GroupMember) bool {
	return m.Host != "" && m.Cluster == o.Cluster && m.Host == o.Host
}

// Seat is the host that a VM of a group takes.
type Seat struct {
	Host string `json:"host,omitempty"`
	// Crowd is how many of the group were on the host when it was chosen.
	Crowd int `json:"crowd,omitempty"`
}

// seatOn chooses the host of the candidate for a VM of a group or with GPUs. Without one, why is no_room or the rule.
// It prefers the host with the fewest free GPUs, which keeps the others for flavors that need more.
func (r PlaceRequest) seatOn(c Candidate) (best Seat, why string) {
	if r.GPUs == 0 && (r.Group == nil || !c.Capabilities.Has(CapPinHost)) {
		return Seat{}, ""
	}
	there := map[string]int{}
	for _, m := range r.Members {
		if m.Cluster == c.Cluster {
			there[m.Host]++
		}
	}
	why = "no_room"
	var most int64
	for _, h := range c.Hosts {
		room := c.roomOn(h)
		if !h.Reachable || !r.isEligible(c, h) || !r.hasGPUs(c, h) || r.Sizes.VCPUs > room.VCPUs || r.Sizes.MemoryMiB > room.MemoryMiB {
			continue
		}
		seat := Seat{h.Name, there[h.Name]}
		if r.Group != nil && r.Group.Hard && !r.Group.allows(seat.Crowd, len(r.Members)) {
			if best.Host == "" {
				why = string(r.Group.Rule)
			}
			continue
		}
		if best.Host == "" || cmp.Or(r.Group.compare(seat, best), cmp.Compare(len(c.FreeGPUs[h.Name]), len(c.FreeGPUs[best.Host])),
			cmp.Compare(most, room.MemoryMiB), cmp.Compare(seat.Host, best.Host)) < 0 {
			best, most, why = seat, room.MemoryMiB, ""
		}
	}
	return best, why
}

// allows says whether a host with so many of all members takes one more.
func (g GroupPin) allows(crowd, members int) bool {
	switch g.Rule {
	case RuleAntiAffinity:
		return crowd == 0
	case RuleZoneAntiAffinity:
		return true
	}
	return crowd == members
}

// compare is below 0 when the group likes a better than b. Without a group all are alike.
func (g *GroupPin) compare(a, b Seat) int {
	switch {
	case g == nil:
		return 0
	case g.Rule == RuleAntiAffinity, g.SpreadsZones():
		return cmp.Compare(a.Crowd, b.Crowd)
	}
	return cmp.Compare(b.Crowd, a.Crowd)
}

// Takes says whether the group's rule allows the VM its seat beside the others as they
// are at the moment of the claim: between choice and claim others may have come. Of a
// wish the choice holds too, so that nobody crowds a host that was free a moment ago.
func (g GroupPin) Takes(m GroupMember, crowd int, others []GroupMember) *Error {
	if g.SpreadsZones() {
		return g.takesInZone(m.Zone, crowd, others)
	}
	with := 0
	for _, o := range others {
		if o.isWith(m) {
			with++
		}
	}
	if g.Hard && g.allows(with, len(others)) || !g.Hard && (g.Rule == RuleAffinity || with <= crowd || m.Host == "") {
		return nil
	}
	return Errorf(CodeNoCapacity, string(g.Rule), "the selected host no longer satisfies the VM's placement group")
}

// Breaking lists the VMs that are not where the rule wants them: for anti-affinity those
// that share a host, for affinity those that are not with the most. What is not known
// breaks nothing.
func (g GroupRule) Breaking(members []GroupMember) (broken []VMID) {
	type host struct {
		cluster ClusterID
		name    string
	}
	on := map[host]int{}
	for _, m := range members {
		if m.Host != "" {
			on[host{m.Cluster, m.Host}]++
		}
	}
	var home host
	for h, n := range on {
		if n > on[home] || n == on[home] && cmp.Or(cmp.Compare(h.cluster, home.cluster), cmp.Compare(h.name, home.name)) < 0 {
			home = h
		}
	}
	for _, m := range members {
		at := host{m.Cluster, m.Host}
		if m.Host != "" && (g == RuleAntiAffinity && on[at] > 1 || g == RuleAffinity && at != home) {
			broken = append(broken, m.VM)
		}
	}
	slices.Sort(broken)
	return broken
}
