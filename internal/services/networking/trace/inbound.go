package trace

import (
	"net/netip"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// Target is the destination of a packet from an address.
type Target struct {
	Address netip.Addr
	VPC     string // tells equal addresses apart, if it is set
}

// TargetOf returns the address at which another one reaches a VM: its own, if its VPC has a route or a peering for the
// sender, or else its floating IP. It is invalid if there is none.
func (w World) TargetOf(vm string, from netip.Addr) Target {
	for _, n := range w.nics(func(n nic) bool { return n.vm == vm }) {
		if private := (Target{n.address(from), w.vpcOf(n).ID}); len(w.entrances(from, private)) > 0 {
			return private
		}
	}
	return Target{Address: w.AddressOf(vm, "")}
}

// TraceInbound follows a packet from an address that is behind a route or a peering of the target's VPC, or else on or
// beyond the public network.
func (w World) TraceInbound(from netip.Addr, target Target, p network.Packet) (Result, error) {
	to := target.Address
	f := flight{World: w, packet: p, src: from, dst: to}
	var entry any
	if entries := w.entrances(from, target); len(entries) > 1 {
		return f.end(v1.TraceUnknown, "ambiguous_address", "trace to a VM by its name",
			"several VPCs have the address %s and a route or a peering for %s", to, from), nil
	} else if len(entries) == 1 {
		entry = entries[0]
	}
	if route, isRoute := entry.(network.Route); isRoute {
		return f.step("%s sends %s to %s from behind route %s", from, describe(p), to, w.name(route.ID)).enterByRoute(route), nil
	}
	peering, isPeering := entry.(network.Peering)
	own := w.nics(func(n nic) bool {
		return slices.Contains(n.Addresses, from) && (!isPeering || w.vpcOf(n).ID == peering.Peer)
	})
	if len(own) > 0 {
		return Result{}, hcp.InvalidField("?from", "invalid_address", "from is an address of VM "+w.name(own[0].vm)+"; name the VM instead")
	}
	if isPeering {
		return f.enterByPeering(peering), nil
	}
	f = f.step("%s sends %s to %s on the public network", from, describe(p), to)
	if result, isOurs := f.enter(); isOurs {
		return result, nil
	}
	return f.blocked("no_floating_ip", "attach a floating IP to the target, and connect to that",
		"%s is no floating IP of the project that has a target", to), nil
}

// entrances returns each network.Route and network.Peering that connects an address to a private one.
func (w World) entrances(from netip.Addr, to Target) (entries []any) {
	for _, o := range w.Objects {
		if vpc, isVPC := o.(network.VPC); isVPC && contain(vpc.CIDRs, to.Address) && (to.VPC == "" || to.VPC == vpc.ID) {
			switch entry := w.lookUpRoute(vpc, from).(type) {
			case network.Route, network.Peering:
				entries = append(entries, entry)
			}
		}
	}
	return entries
}

// enterByRoute continues at each running VM that can be the next hop.
func (f flight) enterByRoute(route network.Route) Result {
	virtual, _ := find(f.World, func(v network.VirtualIP) bool { return v.Subnet == route.Subnet && v.Address == route.NextHop })
	hops := f.nics(func(n nic) bool {
		isHop := n.Subnet == route.Subnet && slices.Contains(n.Addresses, route.NextHop) || slices.Contains(virtual.Ports, n.ID)
		return isHop && !f.Stopped[n.vm]
	})
	var results []Result
	for _, n := range hops {
		switch at := f.at(n); {
		case slices.Contains(n.Addresses, f.dst) || f.dst == route.NextHop:
			results = append(results, at.end(v1.TraceAllowed, "", "", "the address is that of the next hop %s itself", f.name(n.vm)))
		case !n.mayUse(f.src):
			results = append(results, at.blocked("port_security", "after a restore of HCP's database, see what is withheld from the VM",
				"VM %s may not send packets from %s", f.name(n.vm), f.src))
		default:
			results = append(results, at.step("VM %s has to forward it", f.name(n.vm)).depart(n))
		}
	}
	if len(results) == 0 {
		return f.blocked("no_next_hop", "start it, or update the route's next_hop", "no running VM is the next hop of route %s", f.name(route.ID))
	}
	return worstOf(results)
}

func (f flight) enterByPeering(own network.Peering) Result {
	f = f.step("%s sends %s to %s through peering %s; the sender's own rules are not checked",
		f.src, describe(f.packet), f.dst, f.name(own.ID))
	if why := f.Disconnected[own.ID]; why != "" || own.IsClosed {
		return f.blocked("not_connected", why, "peering %s is not connected", f.name(own.ID))
	}
	arrive := func(f flight) Result { return f.route(byID[network.VPC](f.World, own.VPC)) }
	if result, isBalanced := f.balance([]string{own.VPC}, arrive); isBalanced {
		return result
	}
	return arrive(f)
}
