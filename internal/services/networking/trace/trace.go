package trace

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// Result is a trace with the VMs that it has passed or ended at.
type Result struct {
	v1.NetworkTrace
	VMs []string
	// Receiver is the port that gets the packet. It is empty if that is none of the project's.
	Receiver string
}

// flight is a packet on its way. Each step works on a copy, so that it can branch.
type flight struct {
	World
	packet   network.Packet
	src, dst netip.Addr
	steps    []string
	vms      []string
	// isHairpin is set if a load balancer has chosen the sender, which needs no inbound rule for that.
	isHairpin bool
}

func (f flight) step(format string, args ...any) flight {
	f.steps = append(slices.Clip(f.steps), fmt.Sprintf(format, args...))
	return f
}

func (f flight) at(n nic) flight {
	f.vms = append(slices.Clip(f.vms), n.vm)
	return f
}

func (f flight) end(verdict v1.TraceVerdict, reason, hint, format string, args ...any) Result {
	return Result{VMs: f.vms, NetworkTrace: v1.NetworkTrace{Verdict: verdict, Reason: reason, Hint: hint,
		Message: fmt.Sprintf(format, args...), Steps: append([]string{}, f.steps...)}}
}

func (f flight) blocked(reason, hint, format string, args ...any) Result {
	return f.end(v1.TraceBlocked, reason, hint, format, args...)
}

// Trace follows a packet from a VM. It leaves by the NIC that is nearest to its destination, or else by the first.
func (w World) Trace(vm string, to netip.Addr, p network.Packet) Result {
	f := flight{World: w, packet: p, dst: to}
	nics := w.nics(func(n nic) bool { return n.vm == vm && n.address(to).IsValid() })
	if len(nics) == 0 {
		return f.end(v1.TraceUnknown, "not_on_subnet", "", "VM %s has no NIC of that IP version whose traffic HCP controls", w.name(vm))
	}
	onSubnet := slices.IndexFunc(nics, func(n nic) bool { return contain(byID[network.Subnet](w, n.Subnet).CIDRs, to) })
	inVPC := slices.IndexFunc(nics, func(n nic) bool { return contain(w.vpcOf(n).CIDRs, to) })
	from := nics[max(inVPC, 0)]
	if onSubnet >= 0 {
		from = nics[onSubnet]
	}
	f = f.at(from)
	if w.Stopped[vm] {
		return f.blocked("vm_stopped", "start it", "VM %s is not running", w.name(vm))
	}
	if f.src = from.address(to); f.src == to {
		return f.end(v1.TraceAllowed, "", "", "the address is that of VM %s itself", w.name(vm))
	}
	f = f.step("VM %s sends %s from %s to %s on subnet %s", w.name(vm), describe(p), f.src, to, w.name(from.Subnet))
	return f.depart(from)
}

// depart continues with a packet that a NIC sends.
func (f flight) depart(from nic) Result {
	subnet := byID[network.Subnet](f.World, from.Subnet)
	send := func(f flight) Result { return f.send(from, subnet) }
	if result, isBalanced := f.balance(append([]string{subnet.VPC}, subnet.Peers...), send); isBalanced {
		return result
	}
	return send(f)
}

func (f flight) send(from nic, subnet network.Subnet) Result {
	f, isAllowed := f.filter(from, true)
	switch {
	case !isAllowed:
		return f.refusal(from, true)
	case f.dst.IsMulticast() || f.dst.Is6() && f.dst.IsLinkLocalUnicast():
		return f.end(v1.TraceUnknown, "not_routed", "trace to the VM that should get it",
			"a packet for %s stays on subnet %s, where the rules of each receiver decide", f.dst, f.name(subnet.ID))
	case contain(subnet.CIDRs, f.dst):
		return f.deliver(subnet, f.dst)
	}
	return f.route(byID[network.VPC](f.World, subnet.VPC))
}

// deliver passes the packet to whoever has an address on a subnet, which is its destination or its next hop.
func (f flight) deliver(subnet network.Subnet, ip netip.Addr) Result {
	holders := f.nics(func(n nic) bool { return n.Subnet == subnet.ID && slices.Contains(n.Addresses, ip) })
	virtual, isVirtual := find(f.World, func(v network.VirtualIP) bool { return v.Subnet == subnet.ID && v.Address == ip })
	balancer, isBalancer := find(f.World, func(b network.LoadBalancer) bool { return b.VPC == subnet.VPC && b.Addresses[0] == ip })
	switch {
	case len(holders) > 0:
		return f.receive(holders[0])
	case isVirtual:
		return f.deliverToAny(virtual)
	case isBalancer:
		return f.noListener(balancer)
	case slices.ContainsFunc(subnet.CIDRs, func(cidr netip.Prefix) bool { return network.Gateway(cidr) == ip }):
		if isICMP(f.packet) && f.packet.ICMPType == echoRequest(f.packet) {
			return f.end(v1.TraceAllowed, "", "", "the gateway of subnet %s answers", f.name(subnet.ID))
		}
		return f.blocked("no_receiver", "", "the gateway of subnet %s answers only echo requests", f.name(subnet.ID))
	case subnet.VLAN != 0:
		return f.end(v1.TraceUnknown, "on_vlan", "", "the packet goes to the VLAN of subnet %s, which HCP does not filter", f.name(subnet.ID))
	}
	return f.blocked("no_receiver", "check the address", "no VM of the project has the address %s on subnet %s", ip, f.name(subnet.ID))
}

// deliverToAny allows a packet only if each running VM of a virtual IP would get it, because any of them can have the address.
func (f flight) deliverToAny(virtual network.VirtualIP) Result {
	var results []Result
	for _, n := range f.nics(func(n nic) bool { return slices.Contains(virtual.Ports, n.ID) && !f.Stopped[n.vm] }) {
		results = append(results, f.step("VM %s may have the virtual IP %s", f.name(n.vm), f.name(virtual.ID)).receive(n))
	}
	if len(results) == 0 {
		return f.blocked("no_receiver", "add a VM to it, or start one", "the virtual IP %s has no running VM", f.name(virtual.ID))
	}
	return worstOf(results)
}

// worstOf returns the first result that is not allowed, or else the first.
func worstOf(results []Result) Result {
	var vms []string
	var failed []Result
	for _, r := range results {
		vms = append(vms, r.VMs...)
		if r.Verdict != v1.TraceAllowed {
			failed = append(failed, r)
		}
	}
	worst := append(failed, results...)[0]
	worst.VMs = vms
	if len(failed) > 0 && len(results) > 1 {
		worst.Message += fmt.Sprintf("; this affects %d of the %d VMs that can get the packet", len(failed), len(results))
	}
	return worst
}

func (f flight) receive(to nic) Result {
	f = f.at(to)
	if f.Stopped[to.vm] {
		return f.blocked("vm_stopped", "start it", "VM %s is not running", f.name(to.vm))
	} else if !to.mayUse(f.dst) {
		return f.blocked("port_security", "after a restore of HCP's database, see what is withheld from the VM",
			"VM %s may not receive packets for %s", f.name(to.vm), f.dst)
	}
	f, isAllowed := f.filter(to, false)
	if !isAllowed {
		return f.refusal(to, false)
	}
	result := f.end(v1.TraceAllowed, "", "", "VM %s gets %s from %s to %s", f.name(to.vm), describe(f.packet), f.src, f.dst)
	result.Receiver = to.ID
	return result
}

// filter applies the security groups of a NIC in one direction.
func (f flight) filter(n nic, isEgress bool) (_ flight, isAllowed bool) {
	peer, direction := f.src, "inbound"
	if isEgress {
		peer, direction = f.dst, "outbound"
	}
	switch {
	case !n.Secured:
		return f.step("VM %s has no port security", f.name(n.vm)), true
	case !isEgress && f.isHairpin:
		return f.step("VM %s needs no inbound rule for its own connection", f.name(n.vm)), true
	case isEgress && n.HasAllEgress():
		return f.step("VM %s has no security group, and so allows all outbound traffic", f.name(n.vm)), true
	}
	peerGroups := f.groupsAt(peer)
	for _, id := range n.Groups {
		group := byID[network.SecurityGroup](f.World, id)
		if isEgress && group.ID != "" && !group.RestrictEgress {
			return f.step("security group %s allows all outbound traffic", f.name(id)), true
		}
		for _, r := range group.Rules {
			if r.Egress == isEgress && r.Matches(f.packet, peer, peerGroups) {
				return f.step("rule %s of security group %s allows it %s", f.name(RuleKey(id, r)), f.name(id), direction), true
			}
		}
	}
	return f, false
}

func (f flight) refusal(n nic, isEgress bool) Result {
	reason, traffic := "no_ingress_rule", fmt.Sprintf("inbound %s from %s", describe(f.packet), f.src)
	if isEgress {
		reason, traffic = "no_egress_rule", fmt.Sprintf("outbound %s to %s", describe(f.packet), f.dst)
	}
	if len(n.Groups) == 0 {
		return f.blocked(reason, "add the VM to a security group with a rule for "+traffic,
			"VM %s has no security group in VPC %s that could allow %s", f.name(n.vm), f.name(f.vpcOf(n).ID), traffic)
	}
	var groups []string
	for _, id := range n.Groups {
		groups = append(groups, f.name(id))
	}
	return f.blocked(reason, "add a rule for "+traffic+" to security group "+strings.Join(groups, " or "),
		"no rule of the security groups of VM %s allows %s", f.name(n.vm), traffic)
}
