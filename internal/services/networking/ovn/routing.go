package ovn

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// route also keeps the public network from using the VPC's address as a gateway to the destination.
func (t *translation) route(o network.Route) {
	columns := ovsdb.Row{"nexthop": "discard"}
	var needs []ref
	if o.NextHop.IsValid() { // OVN ignores a route whose next hop is on none of the router's networks.
		columns["nexthop"], needs = o.NextHop.String(), []ref{t.ref(tableRouterPort, o.Subnet)}
	}
	for _, prefix := range network.RoutedAs(o.Destination.CIDR) {
		t.staticRoute(o.ID, o.VPC, prefix, columns).needs = needs
	}
	t.routerPolicy(o.ID, o.VPC, priorityDeny, "drop", fmt.Sprintf("inport == %q && %s.dst == {%s}",
		name(o.VPC, "lrp"), family(o.Destination.CIDR.Addr()), join(o.Destination.Prefixes(), ", ")))
}

func (t *translation) staticRoute(owner, vpc string, prefix netip.Prefix, columns ovsdb.Row) *row {
	all := ovsdb.Row{"ip_prefix": prefix.String()}
	for column, value := range columns {
		all[column] = value
	}
	return t.add(t.refInVPC(tableRoute, owner, vpc, prefix.String()), all, t.ref(tableRouter, vpc))
}

// refInVPC is ref for a row that a VPC can have only once. After a restore of the store, a new object then takes over
// the row of the forgotten one, instead of competing with it.
func (s settings) refInVPC(table, owner, vpc string, role ...string) ref {
	r := s.ref(table, vpc, role...)
	r.owner = owner
	return r
}

func (t *translation) routerPolicy(owner, vpc string, priority int, action, match string) *row {
	return t.add(t.ref(tablePolicy, owner, match), ovsdb.Row{"priority": priority, "action": action, "match": match}, t.ref(tableRouter, vpc))
}

// furtherAddresses continues the port security of a port.
func furtherAddresses(ranges ...network.FurtherRange) string {
	var text strings.Builder
	for _, f := range ranges {
		text.WriteString(" " + join(f.Prefixes(), " "))
	}
	return text.String()
}

// virtualIP needs no MAC address of its own, because the router sends to that of the port which has the address.
func (t *translation) virtualIP(o network.VirtualIP) {
	options := dict{"virtual-ip": o.Address.String()}
	if len(o.Ports) > 0 {
		options["virtual-parents"] = strings.Join(o.Ports, ",")
	}
	t.add(t.ref(tableSwitchPort, o.ID), ovsdb.Row{"name": name(o.ID), "type": "virtual", "options": options}, t.ref(tableSwitch, o.Subnet))
}

// peeringAddress returns the address of one end of a peering. All peerings use the same two, because their routes name the port.
func peeringAddress(vpc, peer string, like netip.Addr) netip.Addr {
	if vpc < peer {
		return linkAddress(54, 1, like)
	}
	return linkAddress(54, 2, like)
}

// linkAddress returns an address that no VPC and no public network has. It is link-local in IPv4. In IPv6, where OVN
// routes to no link-local address, it is from the discard prefix of RFC 6666.
func linkAddress(link, host byte, like netip.Addr) netip.Addr {
	if like.Is4() {
		return netip.AddrFrom4([4]byte{169, 254, link, host})
	}
	return netip.AddrFrom16([16]byte{0: 1, 13: link, 15: host})
}

// linkNetwork returns an address with the prefix of a link between two ports.
func linkNetwork(ip netip.Addr) string { return netip.PrefixFrom(ip, ip.BitLen()-2).String() }

// priorityNoTransit is above each policy that allows traffic to the public network.
const priorityNoTransit = priorityException + 1

// peering depends on nothing of the other side. Its port is connected once that has the port whose name it expects.
func (t *translation) peering(o network.Peering) {
	if o.IsClosed {
		for _, cidr := range o.PeerCIDRs {
			t.staticRoute(o.ID, o.VPC, cidr, ovsdb.Row{"nexthop": "discard"})
		}
		return
	}
	port := name(o.VPC, "to", o.Peer)
	var networks set
	for _, theirs := range o.PeerCIDRs {
		ip := theirs.Addr()
		networks = append(networks, linkNetwork(peeringAddress(o.VPC, o.Peer, ip)))
		t.staticRoute(o.ID, o.VPC, theirs, ovsdb.Row{"nexthop": peeringAddress(o.Peer, o.VPC, ip).String(), "output_port": port})
		for _, own := range o.CIDRs {
			if own.Addr().Is4() == ip.Is4() {
				const between = "%[1]s == %[2]q && %[3]s.src == %[4]s && %[3]s.dst == %[5]s"
				t.routerPolicy(o.ID, o.VPC, priorityRule, "allow", fmt.Sprintf(between, "inport", port, family(ip), theirs, own))
				t.routerPolicy(o.ID, o.VPC, priorityRule, "allow", fmt.Sprintf(between, "outport", port, family(ip), own, theirs))
			}
		}
	}
	t.routerPolicy(o.ID, o.VPC, priorityDeny, "drop", fmt.Sprintf("inport == %q", port))
	t.routerPolicy(o.ID, o.VPC, priorityDeny, "drop", fmt.Sprintf("outport == %q", port))
	// An address of the VPC that is in no subnet matches the default route, by which it would leave with the peer's source.
	t.routerPolicy(o.ID, o.VPC, priorityNoTransit, "drop", fmt.Sprintf("inport == %q && outport == %q", port, name(o.VPC, "lrp")))
	t.add(t.refInVPC(tableRouterPort, o.ID, o.VPC, o.Peer), ovsdb.Row{"name": port, "mac": t.routerMAC(port), "networks": networks,
		"peer": name(o.Peer, "to", o.VPC)}, t.ref(tableRouter, o.VPC))
}
