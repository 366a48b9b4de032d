package trace

import (
	"fmt"
	"net/netip"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// lookUpRoute returns the network.Subnet, network.Route, network.Peering or network.Uplink with the longest prefix for an address
// in a VPC's routing table, or nil.
func (w World) lookUpRoute(vpc network.VPC, to netip.Addr) (best any) {
	longest := -1
	offer := func(entry any, prefixes []netip.Prefix) {
		for _, prefix := range prefixes {
			if prefix.Contains(to) && prefix.Bits() > longest {
				longest, best = prefix.Bits(), entry
			}
		}
	}
	for _, u := range vpc.Uplinks { // The public network comes before a route with the same prefix.
		offer(u, []netip.Prefix{u.Address.Masked(), netip.PrefixFrom(u.Gateway, 0)})
	}
	for _, o := range w.Objects {
		switch o := o.(type) {
		case network.Subnet:
			if o.VPC == vpc.ID && contain(o.CIDRs, to) {
				return o
			}
		case network.Route:
			if o.VPC == vpc.ID {
				offer(o, network.RoutedAs(o.Destination.CIDR))
			}
		case network.Peering:
			if o.VPC == vpc.ID {
				offer(o, o.PeerCIDRs)
			}
		}
	}
	if contain(vpc.CIDRs, to) {
		return nil
	}
	return best
}

func (f flight) route(vpc network.VPC) Result {
	switch entry := f.lookUpRoute(vpc, f.dst).(type) {
	case network.Subnet:
		return f.step("VPC %s routes it to subnet %s", f.name(vpc.ID), f.name(entry.ID)).deliver(entry, f.dst)
	case network.Route:
		return f.forward(entry)
	case network.Peering:
		return f.cross(entry)
	case network.Uplink:
		return f.leave(vpc, entry)
	}
	if contain(vpc.CIDRs, f.dst) {
		return f.noSubnet(vpc)
	}
	return f.blocked("no_route", "add a route or a peering, or use a VPC with a public address",
		"VPC %s has no route to %s", f.name(vpc.ID), f.dst)
}

func (f flight) noSubnet(vpc network.VPC) Result {
	return f.blocked("no_route", "check the address", "VPC %s has no subnet with the address %s", f.name(vpc.ID), f.dst)
}

func (f flight) forward(route network.Route) Result {
	if !route.NextHop.IsValid() {
		return f.blocked("no_next_hop", "update its next_hop, or delete it", "route %s has no next hop, and drops the packet", f.name(route.ID))
	}
	f = f.step("route %s sends it to %s, which has to forward it", f.name(route.ID), route.NextHop)
	return f.deliver(byID[network.Subnet](f.World, route.Subnet), route.NextHop)
}

// cross follows a peering, but not into another project.
func (f flight) cross(own network.Peering) Result {
	peer := byID[network.VPC](f.World, own.Peer)
	other, isAccepted := find(f.World, func(p network.Peering) bool { return p.VPC == own.Peer && p.Peer == own.VPC && !p.IsClosed })
	if why := f.Disconnected[own.ID]; why != "" || own.IsClosed || peer.ID != "" && (!isAccepted || !contain(other.PeerCIDRs, f.src)) {
		return f.blocked("not_connected", why, "peering %s is not connected", f.name(own.ID))
	}
	if peer.ID == "" {
		return f.end(v1.TraceUnknown, "other_project", "if it does not arrive, ask the owner of that VPC to allow "+f.src.String(),
			"the packet passes peering %s into another project, whose rules decide", f.name(own.ID))
	}
	return f.step("peering %s passes it to VPC %s", f.name(own.ID), f.name(peer.ID)).routeWithin(peer, other.ID)
}

// routeWithin is route for a packet from outside a VPC, which reaches only its subnets. The replies have to leave by the
// peering that it came through, or by the public network if that is empty.
func (f flight) routeWithin(vpc network.VPC, peering string) Result {
	if !contain(vpc.CIDRs, f.dst) {
		return f.noSubnet(vpc)
	}
	result := f.route(vpc)
	var noun, id string
	switch back := f.lookUpRoute(vpc, f.src).(type) {
	case network.Route:
		noun, id = "route", back.ID
	case network.Peering:
		noun, id = "peering", back.ID
	}
	if result.Verdict == v1.TraceAllowed && id != "" && id != peering {
		result.Verdict, result.Reason = v1.TraceBlocked, "asymmetric_route"
		result.Message += fmt.Sprintf(", but %s %s of VPC %s diverts the replies", noun, f.name(id), f.name(vpc.ID))
		result.Hint = fmt.Sprintf("replace the %s with one that does not cover %s, or connect through it", noun, f.src)
	}
	return result
}

// leave passes the packet to the public network.
func (f flight) leave(vpc network.VPC, uplink network.Uplink) Result {
	if f.Settings.Denies(f.packet, f.dst) {
		return f.blocked("denied_by_operator", "ask the operator to allow it", "the operator denies connections to %s", f.dst)
	}
	floating, hasOwn := find(f.World, func(o network.FloatingIP) bool { return o.VPC == vpc.ID && o.Target == f.src })
	f.src = uplink.Address.Addr()
	if hasOwn {
		f.src = floating.Address
	}
	f = f.step("VPC %s sends it to the public network from %s", f.name(vpc.ID), f.src)
	if result, isOurs := f.enter(); isOurs {
		return result
	}
	return f.end(v1.TraceAllowed, "", "", "the packet leaves for %s; what is beyond the project is not checked", f.dst)
}

// enter follows a packet from the public network, if its destination is an address of the project.
func (f flight) enter() (_ Result, isOurs bool) {
	if floating, exists := find(f.World, func(o network.FloatingIP) bool { return o.Address == f.dst }); exists {
		f = f.step("floating IP %s forwards it to %s", f.name(floating.ID), floating.Target)
		f.dst = floating.Target
		return f.arrive(floating.VPC), true
	}
	if balancer, exists := find(f.World, func(b network.LoadBalancer) bool { return slices.Contains(b.Addresses[1:], f.dst) }); exists {
		if result, isBalanced := f.balance([]string{balancer.VPC}, func(f flight) Result { return f.arrive(balancer.VPC) }); isBalanced {
			return result, true
		}
		return f.noListener(balancer), true
	}
	if id, exists := f.Floating[f.dst]; exists {
		return f.blocked("no_floating_ip", "attach it to a target in a VPC with a public address, or see what is withheld from it",
			"floating IP %s forwards nothing", f.name(id)), true
	}
	vpc, isNAT := find(f.World, func(v network.VPC) bool {
		return slices.ContainsFunc(v.Uplinks, func(u network.Uplink) bool { return u.Address.Addr() == f.dst })
	})
	return f.blocked("no_floating_ip", "attach a floating IP to the target, and connect to that",
		"%s is the NAT address of VPC %s, which forwards nothing", f.dst, f.name(vpc.ID)), isNAT
}

func (f flight) arrive(id string) Result {
	vpc := byID[network.VPC](f.World, id)
	if contain(vpc.CIDRs, f.src) {
		return f.blocked("private_source", "", "VPC %s drops what the public network sends from its own range", f.name(id))
	}
	return f.routeWithin(vpc, "")
}

// balance continues with each member that gets connections, if the packet is for a listener in one of the VPCs.
func (f flight) balance(vpcs []string, next func(flight) Result) (_ Result, isBalanced bool) {
	balancer, _ := find(f.World, func(b network.LoadBalancer) bool {
		return slices.Contains(vpcs, b.VPC) && slices.Contains(b.Addresses, f.dst)
	})
	i := slices.IndexFunc(balancer.Listeners, func(l network.Listener) bool {
		return l.Protocol == protocolOf(f.packet) && l.Port == f.packet.Port
	})
	if i < 0 {
		return Result{}, false
	}
	listener, summary := balancer.Listeners[i], "it has no running member"
	var unserved []netip.Addr
	if f.Unserved != nil {
		unserved, summary = f.Unserved(balancer, listener)
	}
	var results []Result
	for _, m := range balancer.Members {
		if slices.Contains(unserved, m.Address) {
			continue
		}
		branch := f.step("load balancer %s can choose the member %s", f.name(balancer.ID), netip.AddrPortFrom(m.Address, listener.MemberPort))
		branch.dst, branch.packet.Port = m.Address, listener.MemberPort
		branch.isHairpin = m.Address == f.src
		results = append(results, next(branch))
	}
	if len(results) == 0 {
		return f.blocked("no_healthy_member", "see the members of the load balancer for the cause of each",
			"load balancer %s has no member to choose: %s", f.name(balancer.ID), summary), true
	}
	return worstOf(results), true
}

func (f flight) noListener(balancer network.LoadBalancer) Result {
	return f.blocked("no_listener", "add one to its listeners",
		"load balancer %s has no listener for %s", f.name(balancer.ID), describe(f.packet))
}
