// Package trace follows the first packet of a connection through the objects of one project, and says what stops it.
// It sends nothing, and knows nothing of other projects. Start reading at World.Trace.
package trace

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// World is all that decides about a packet. Only Objects is required.
type World struct {
	Objects  []backend.Object
	Settings network.Settings
	Names    map[string]string // by the ID of a resource or a VM, and by RuleKey
	Stopped  map[string]bool   // by the ID of a VM
	// Disconnected says why, by the ID of a peering.
	Disconnected map[string]string
	// Floating has the IDs of all floating IPs. One that forwards nothing is in no object.
	Floating map[netip.Addr]string
	// Unserved returns the members of a listener that get no connections, and describes the health of all.
	Unserved func(network.LoadBalancer, network.Listener) (members []netip.Addr, summary string)
}

// RuleKey identifies a rule in World.Names.
func RuleKey(group string, r network.Rule) string { return group + " " + r.Permission() }

func (w World) name(id string) string { return cmp.Or(w.Names[id], id) }

// find returns the first object of a type that matches.
func find[T backend.Object](w World, matches func(T) bool) (found T, exists bool) {
	for _, o := range w.Objects {
		if typed, is := o.(T); is && matches(typed) {
			return typed, true
		}
	}
	return found, false
}

func byID[T backend.Object](w World, id string) T {
	found, _ := find(w, func(o T) bool { return o.ObjectID() == id })
	return found
}

// nic is a port with its VM.
type nic struct {
	network.Port
	vm string
}

func (w World) nics(matches func(nic) bool) (found []nic) {
	for _, o := range w.Objects {
		vm, _ := o.(network.VM)
		for _, p := range vm.Ports {
			if matches(nic{p, vm.ID}) {
				found = append(found, nic{p, vm.ID})
			}
		}
	}
	return found
}

// address returns an invalid one if the NIC has none of that version.
func (n nic) address(like netip.Addr) netip.Addr {
	for _, ip := range n.Addresses {
		if ip.Is4() == like.Is4() {
			return ip
		}
	}
	return netip.Addr{}
}

// mayUse reports whether port security lets the NIC receive packets for an address.
func (n nic) mayUse(ip netip.Addr) bool {
	return !n.Secured || slices.Contains(n.Addresses, ip) ||
		slices.ContainsFunc(n.Further, func(f network.FurtherRange) bool { return f.Contains(ip) })
}

func (w World) vpcOf(n nic) network.VPC {
	return byID[network.VPC](w, byID[network.Subnet](w, n.Subnet).VPC)
}

// groupsAt returns the security groups that have an address. A rule names only groups of its own VPC.
func (w World) groupsAt(ip netip.Addr) (groups []string) {
	for _, n := range w.nics(func(n nic) bool { return slices.Contains(n.Addresses, ip) }) {
		groups = append(groups, n.Groups...)
	}
	return groups
}

func contain(cidrs []netip.Prefix, ip netip.Addr) bool {
	return slices.ContainsFunc(cidrs, func(cidr netip.Prefix) bool { return cidr.Contains(ip) })
}

// AddressOf returns the address by which a VM reaches another: its own in the same VPC or in a peer, or else its
// floating IP. It is invalid if there is none. Without from, that is the public network.
func (w World) AddressOf(to, from string) netip.Addr {
	targets := w.nics(func(n nic) bool { return n.vm == to })
	for _, source := range w.nics(func(n nic) bool { return n.vm == from }) {
		for _, target := range targets {
			own, theirs := w.vpcOf(source).ID, w.vpcOf(target).ID
			_, isPeer := find(w, func(p network.Peering) bool { return p.VPC == own && p.Peer == theirs })
			i := slices.IndexFunc(target.Addresses, func(ip netip.Addr) bool { return source.address(ip).IsValid() })
			if (own == theirs || isPeer) && i >= 0 {
				return target.Addresses[i]
			}
		}
	}
	floating, _ := find(w, func(f network.FloatingIP) bool {
		return slices.ContainsFunc(targets, func(n nic) bool { return w.vpcOf(n).ID == f.VPC && slices.Contains(n.Addresses, f.Target) })
	})
	return floating.Address
}
