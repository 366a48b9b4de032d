package provider

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// readGroups reads where the store has the VMs of placement groups, if the cluster has any.
func (s *sweep) readGroups(ctx context.Context, store persistence.PlacementGroups, id hcp.ClusterID) {
	for _, k := range s.known {
		if k.VM.Group != nil && k.VM.Cluster == id {
			s.members, s.err = store.GroupMembers(ctx, "", id)
			return
		}
	}
}

// judgeGroups looks whether the rules of placement groups still hold: the hypervisor may
// have moved a machine. Where each is now is noted, so that the next create is judged by
// that, and whether a hard rule began or ended to be broken is told once.
func (a *Actor) judgeGroups(s sweep, at layout) {
	if len(s.members)+len(a.cluster.Broken) == 0 || a.isTellingGroups || a.isShut || a.cluster.Deleted {
		return
	}
	hosts := map[hcp.VMID]string{}
	for _, o := range s.seen {
		if o.VM != "" && at.isOwn(s.known[o.VM].VM, o.Ref) && !a.stale(o.VM, s.moment) {
			hosts[o.VM] = o.Ref.Host
		}
	}
	var c persistence.Commit
	groups, of := map[hcp.PlacementGroupID][]hcp.GroupMember{}, map[hcp.PlacementGroupID]hcp.VM{}
	isMigrating := map[hcp.PlacementGroupID]bool{}
	for _, m := range s.members {
		if m.IsIncoming {
			isMigrating[m.Group] = true
			continue
		}
		vm := s.known[m.VM].VM
		if host := hosts[m.VM]; m.Cluster == a.id && host != "" && host != m.Host && vm.Group != nil {
			m.Host = host
			c.Groups = append(c.Groups, persistence.GroupChange{GroupMember: m, Pin: *vm.Group, Standing: true})
		}
		groups[m.Group] = append(groups[m.Group], m)
		if vm.Group != nil && vm.Group.ID == m.Group {
			of[m.Group] = vm
		}
	}
	broken := []hcp.PlacementGroupID{}
	for _, id := range slices.Sorted(maps.Keys(of)) {
		vm := of[id]
		isBroken := vm.Group.Hard && len(vm.Group.Rule.Breaking(groups[id])) > 0
		if isMigrating[id] { // An affinity group is split until its last VM has arrived.
			isBroken = slices.Contains(a.cluster.Broken, id)
		}
		if isBroken {
			broken = append(broken, id)
		}
		if isBroken != slices.Contains(a.cluster.Broken, id) {
			typ := hcp.EventPlacementRestored
			if isBroken {
				typ = hcp.EventPlacementViolation
			}
			c.Events = append(c.Events, a.eventOfGroup(typ, vm))
		}
	}
	if len(c.Groups) == 0 && slices.Equal(broken, a.cluster.Broken) {
		return
	}
	a.isTellingGroups = true
	a.commit(c, func(c *hcp.Cluster) { c.Broken = broken }, func(error) { a.isTellingGroups = false })
}

// eventOfGroup is a tenant's event about the group of the VM.
func (a *Actor) eventOfGroup(typ hcp.EventType, vm hcp.VM) hcp.Event {
	subject := hcp.LRN{Service: hcp.ServiceCompute, Project: vm.Project, Type: "placement-group", ID: string(vm.Group.ID)}
	if subject.ID == vm.Parent { // The parts of a resource have no placement group that could be named.
		subject.Region, subject.Type, subject.ID = vm.Region, "vm", string(vm.ID)
	}
	return hcp.Event{ID: hcp.EventID(a.deps.NewID(hcp.KindEvent)), Type: typ, Subject: subject.String(), Actor: "hcp", Time: a.deps.Clock.Now(),
		Org: vm.Org, Project: vm.Project, Data: hcp.EventData{Name: vm.Group.Name, Zone: vm.ZoneName, Reason: string(vm.Group.Rule)}}
}
