package orphan

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Unit is an orphan with its parts, which are adopted together or not at all. The orphan itself is last, so that it
// never runs without its parts.
type Unit []Orphan

// Owner returns the orphan that has the others as its parts.
func (u Unit) Owner() Orphan { return u[len(u)-1] }

// Plan returns the units that adopting the chosen orphans takes, each after those that it refers to. It adds the lost
// records that belong to a unit, such as the rules of a security group, because HCP would otherwise remove those.
func Plan(all []Orphan, isChosen func(Orphan) bool) []Unit {
	p := planner{byID: map[string]Orphan{}, parts: map[string][]Orphan{}, contents: map[string][]string{}, isSeen: map[string]bool{}}
	for _, o := range all {
		p.byID[o.ID] = o
	}
	for _, o := range all {
		p.index(o)
	}
	for _, o := range all {
		if isChosen(o) {
			p.wanted = append(p.wanted, o.ID)
		}
	}
	// A volume without a record is attached to a VM, which must be known first.
	slices.SortStableFunc(p.wanted, func(a, b string) int { return cmp.Compare(rankOf(a), rankOf(b)) })
	for i := 0; i < len(p.wanted); i++ {
		p.add(p.wanted[i])
	}
	return p.units
}

func rankOf(id string) int {
	if hcp.IsID(hcp.KindVolume, id) {
		return 1
	}
	return 0
}

type planner struct {
	byID     map[string]Orphan
	parts    map[string][]Orphan // by the ID of their owner
	contents map[string][]string // the IDs of what belongs to an ID

	wanted []string
	isSeen map[string]bool
	units  []Unit
}

func (p *planner) index(o Orphan) {
	if _, isLost := p.byID[o.Parent]; isLost {
		p.parts[o.Parent] = append(p.parts[o.Parent], o)
	}
	if o.Lost == nil || o.Lost.Resource == nil {
		return
	}
	for _, e := range o.Lost.Resource.Edges {
		if e.Type == hcp.EdgeBelongsTo || e.Type == hcp.EdgeBacksUp {
			p.contents[e.Target] = append(p.contents[e.Target], o.ID)
		}
	}
}

func (p *planner) add(id string) {
	o, isOrphan := p.byID[id]
	if !isOrphan || p.isSeen[id] {
		return
	}
	if _, hasLostOwner := p.byID[o.Parent]; hasLostOwner {
		p.add(o.Parent)
		return
	}
	unit := p.withParts(o)
	for _, member := range unit {
		p.isSeen[member.ID] = true
	}
	for _, member := range unit {
		for _, need := range member.Needs() {
			p.add(need.ID)
		}
		p.follow(member)
	}
	p.units = append(p.units, unit)
}

// follow adds the volumes of a VM before it. It wants what belongs to an orphan, and the VMs that a resource uses, later.
func (p *planner) follow(o Orphan) {
	p.wanted = append(p.wanted, p.contents[o.ID]...)
	switch l := o.Lost; {
	case l == nil:
	case l.VM != nil:
		for _, v := range l.VM.Volumes {
			p.add(string(v.ID))
		}
	case l.Resource != nil:
		for _, e := range l.Resource.Edges {
			if hcp.IsID(hcp.KindVM, e.Target) {
				p.wanted = append(p.wanted, e.Target)
			}
		}
	}
}

// withParts puts the VMs after the other parts, because they borrow volumes.
func (p *planner) withParts(o Orphan) (unit Unit) {
	for _, isVM := range []bool{false, true} {
		for _, part := range p.parts[o.ID] {
			if hcp.IsID(hcp.KindVM, part.ID) == isVM {
				unit = append(unit, p.withParts(part)...)
			}
		}
	}
	return append(unit, o)
}
