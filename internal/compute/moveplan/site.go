package moveplan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// chooseSite finds the VM's pool, host and networks on the target.
func (p *planner) chooseSite() {
	members := p.membersOn(p.To.ID)
	switch {
	case p.To.ID == p.From.ID:
		p.block("same_cluster", "the VM is already on cluster %s; use hcpctl vm migrate to change its host", p.To.Name)
		return
	case len(members) == 0:
		p.block("zone", "cluster %s is not in the VM's zone %s, to which its networks and IP addresses belong", p.To.Name, p.vm.ZoneName)
		return
	}
	p.need(p.To, hcp.CapDiskImport, "capability", "import disks")
	at := p.place(members)
	if lost := p.lostLabels(at); len(lost) > 0 {
		p.warn("labels", "the target lacks placement labels that the VM may have been created with: %s", strings.Join(lost, ", "))
	}
	p.plan.Move.To = hcp.Site{Cluster: p.To.ID, Pool: at.Member.Pool, Seat: at.Seat, NICs: p.mapNICs()}
	switch {
	case p.TargetErr != nil:
		p.block("target", "cluster %s could not check the VM: %s", p.To.Name, describe(p.TargetErr))
	case p.Target != nil:
		for _, sentence := range p.Target.Blockers {
			p.block("target", "%s", strings.TrimSuffix(sentence, "."))
		}
		if p.Target.VolumeBlocker != "" && len(p.vm.Volumes) > 0 {
			p.block("volumes", "%s", strings.TrimSuffix(p.Target.VolumeBlocker, "."))
		}
	}
}

// place returns the best member of the zone on the target, or the first one if none can take the VM.
func (p *planner) place(members []hcp.Candidate) hcp.Candidate {
	first := members[0]
	if first.Maintenance {
		p.block("maintenance", "cluster %s is in maintenance mode", p.To.Name)
	}
	if first.Frozen {
		p.block("frozen", "cluster %s is frozen", p.To.Name)
	}
	if !first.Reachable {
		p.block("unreachable", "cluster %s is unreachable", p.To.Name)
	}
	for i := range members { // Place reports only the first obstacle, so hide those that are reported already.
		members[i].Maintenance, members[i].Frozen, members[i].Reachable = false, false, true
	}
	req := hcp.PlaceRequest{Sizes: p.sizes(), AnyImage: true, Group: p.vm.Group,
		Members: slices.DeleteFunc(slices.Clone(p.Members), func(m hcp.GroupMember) bool { return m.VM == p.vm.ID })}
	if req.Group != nil {
		req.Requires = req.Group.Needs()
	}
	ranked, rejected := hcp.Place(req, members)
	if len(ranked) > 0 {
		return slices.MinFunc(ranked, func(a, b hcp.Candidate) int { return cmp.Compare(len(p.lostLabels(a)), len(p.lostLabels(b))) })
	}
	switch rejected[0].Reason {
	case "maintenance":
		p.block("maintenance", "all hosts of cluster %s are cordoned or in maintenance mode", p.To.Name)
	case "unreachable":
		p.block("unreachable", "all hosts of cluster %s that could take the VM are unreachable", p.To.Name)
	case "no_room":
		p.block("no_room", "cluster %s has insufficient capacity for %d vCPUs, %d MiB of memory and %d GiB of disk space",
			p.To.Name, req.Sizes.VCPUs, req.Sizes.MemoryMiB, req.Sizes.DiskGiB)
	default:
		p.block("placement_group", "no host of cluster %s satisfies the %s rule of placement group %s", p.To.Name, req.Group.Rule, req.Group.Name)
	}
	return first
}

// lostLabels returns the labels of the VM's present member of the zone that another one lacks. A VM does not record
// which of them its create asked for.
func (p *planner) lostLabels(to hcp.Candidate) (lost []string) {
	for _, from := range p.membersOn(p.From.ID) {
		for _, key := range slices.Sorted(maps.Keys(from.Member.Labels)) {
			want := from.Member.Labels[key]
			if have, has := to.Member.Labels[key]; from.Member.Pool == p.vm.Pool && (!has || have != want) {
				lost = append(lost, key+"="+want)
			}
		}
	}
	return lost
}

// mapNICs returns the VM's NICs as they are on the target.
func (p *planner) mapNICs() []hcp.NIC {
	nics := slices.Clone(p.vm.NICs)
	if len(nics) == 0 {
		nics = p.unrecordedNICs()
	} else if p.Source != nil && !slices.EqualFunc(nics, p.Source.Hardware.MACs, func(n hcp.NIC, mac string) bool { return n.MAC == mac }) {
		p.block("networks", "the VM's NICs were changed outside HCP; restore them on the hypervisor")
	}
	if p.vm.HasMixedNICs() {
		p.block("networks", "a NIC that is on no published network can be moved only if it is the VM's only NIC; remove it with hcpctl vm nic remove")
	}
	p.checkPortSecurity()
	for i, nic := range nics {
		at := slices.IndexFunc(p.Networks, func(n hcp.Network) bool { return n.ID == nic.Network })
		switch {
		case nic.Network == "":
			p.warn("default_network", "the VM is on no published network, so it is attached to the default network of cluster %s", p.To.Name)
		case nic.IsOnSubnet():
			nics[i].On = p.mapSubnet(nic.Network)
		case at < 0:
			p.block("networks", "network %s no longer exists", nic.Network)
		default:
			nics[i].On = p.mapNetwork(p.Networks[at])
		}
	}
	if slices.ContainsFunc(nics, func(n hcp.NIC) bool { return n.Address == "" }) {
		p.warn("dhcp", "the VM keeps its MAC addresses, but an address from DHCP stays the same only if both clusters use the same DHCP server")
	}
	return nics
}

// unrecordedNICs describes the NICs of a VM that is adopted or on the default network.
func (p *planner) unrecordedNICs() []hcp.NIC {
	if p.Source == nil {
		return nil
	}
	macs := p.Source.Hardware.MACs
	if len(macs) != 1 || len(p.vm.Networks) > 0 {
		p.block("networks", "HCP has no record of the networks of the VM's %d NICs; such a VM can be moved only with exactly one NIC on the default network", len(macs))
		return nil
	}
	return []hcp.NIC{{MAC: macs[0]}}
}

func (p *planner) mapNetwork(n hcp.Network) string {
	on := n.On[p.To.ID]
	switch {
	case on == "":
		p.block("networks", "network %s is not mapped on cluster %s; map it with hcpctl network update %s --cluster %s=PROVIDER_NETWORK",
			n.Name, p.To.Name, n.ID, p.To.Name)
	case p.To.Info != nil && p.To.Info.LacksNetwork(on):
		p.block("networks", "network %s is mapped to %s, which cluster %s does not have", n.Name, on, p.To.Name)
	}
	return on
}

// checkPortSecurity blocks a move to a cluster that would not filter the VM's traffic.
func (p *planner) checkPortSecurity() {
	switch {
	case p.keepsPortSecurity():
	case can(p.To, hcp.CapSecurityGroups):
		p.block("port_security", "cluster %s does not support %s", p.To.Name, p.FirewallObstacle)
	case len(p.SecurityGroups) > 0:
		p.block("security_groups", "cluster %s cannot enforce the VM's security groups (%s); "+
			"choose a cluster with the capability subnets or security_groups",
			p.To.Name, strings.Join(p.SecurityGroups, ", "))
	default:
		p.block("port_security", "cluster %s cannot enforce port security, which only a VM that was created with port_security set to false can do without; "+
			"choose a cluster with the capability subnets or security_groups", p.To.Name)
	}
}

// mapSubnet returns what a subnet is on the target: a port of OVN, or else a VLAN.
func (p *planner) mapSubnet(id hcp.NetworkID) string {
	if can(p.To, hcp.CapSubnets) || !p.keepsPortSecurity() { // checkPortSecurity has blocked the latter.
		return hcp.OnOVN
	}
	at := slices.IndexFunc(p.Subnets, func(n hcp.Network) bool { return n.ID == id })
	if at < 0 || p.Subnets[at].On[p.To.ID] == "" {
		p.block("networks", "subnet %s is not mapped to a VLAN on cluster %s", id, p.To.Name)
		return ""
	}
	return p.mapNetwork(p.Subnets[at])
}
