package ovn

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// publicOwner marks the public switch, its localnet port and its own ACL. They are part of every VPC with an uplink, and
// are removed with the last one.
const publicOwner = "public"

// maxGateways limits the chassis of one uplink, because all chassis keep BFD sessions with them.
const maxGateways = 5

func (s settings) publicSwitch() ref { return s.ref(tableSwitch, publicOwner) }
func (s settings) publicPort() ref   { return s.ref(tableSwitchPort, publicOwner) }

func (t *translation) vpc(o network.VPC) error {
	router, balancers := t.ref(tableRouter, o.ID), t.ref(tableBalancerGroup, o.ID)
	t.add(balancers, ovsdb.Row{"name": t.markedName(o.ID)})
	t.add(router, ovsdb.Row{"name": name(o.ID), "load_balancer_group": balancers.uuid, "copp": t.protectController(o.ID), "options": dict{
		// By default, every router has flows and MAC bindings for every other router on the public switch.
		"dynamic_neigh_routers": "true", "always_learn_from_arp_request": "false",
		// Public addresses move between VPCs, and not every move is announced.
		"mac_binding_age_threshold": "300",
	}})
	t.flushSwitch(o.ID, router)
	if o.HasZones {
		t.resolver(o)
	}
	if len(o.Uplinks) == 0 {
		return nil
	}
	if t.publicNetwork == "" || len(t.gatewayChassis) == 0 {
		return missingOptions("access to the public network", "public_network and gateway_chassis")
	}
	var networks set
	for _, u := range o.Uplinks {
		// The router would claim the addresses of its load balancers on the public network.
		if slices.ContainsFunc(o.CIDRs, u.Address.Overlaps) {
			return hcp.Errorf(hcp.CodeConflict, "cidr_overlaps", "the VPC's CIDR overlaps the public network %s", u.Address.Masked()).
				WithHint("create the VPC with another CIDR")
		}
		networks = append(networks, u.Address.String())
		t.outbound(o, u, router)
	}
	public := t.publicSwitch()
	t.add(public, ovsdb.Row{"name": name(publicOwner, t.installation)})
	t.add(t.publicPort(), physicalPort(name(publicOwner, t.installation, "localnet"), "localnet", t.publicVLAN, dict{"network_name": t.publicNetwork}), public)
	t.reserveMonitorMAC(public)
	// With gateway_mtu, the sender of a packet that is too large for either side gets an ICMP error instead of silence.
	port := ovsdb.Row{"networks": networks, "options": dict{"gateway_mtu": strconv.Itoa(min(t.MTU, t.publicMTU))}}
	// OVN would announce the private addresses of load balancers along with the public ones.
	uplink := t.connect(o.ID, router, public, port, dict{"nat-addresses": "router", "exclude-lb-vips-from-garp": "true"})
	for i, chassis := range t.gatewaysOf(o.ID) {
		t.add(t.ref(tableGateway, o.ID, chassis), ovsdb.Row{"name": name(o.ID) + "_" + chassis, "chassis_name": chassis, "priority": maxGateways - i}, uplink)
	}
	// OVN translates only the VPC's own addresses. It would route out any other source that an unsecured port makes up.
	t.policy(o.ID, priorityDeny, "drop", "ip")
	for _, cidr := range o.CIDRs {
		t.hide(o.ID, cidr)
	}
	return nil
}

// outbound adds the default route and the source NAT of one IP version.
func (t *translation) outbound(o network.VPC, u network.Uplink, router ref) {
	ip := u.Address.Addr()
	t.add(t.ref(tableRoute, o.ID, family(ip)), ovsdb.Row{"ip_prefix": netip.PrefixFrom(ip, 0).Masked().String(), "nexthop": u.Gateway.String()}, router)
	for _, cidr := range o.CIDRs {
		if cidr.Addr().Is4() == ip.Is4() {
			own := ownSources(cidr, ip)
			t.policy(o.ID, priorityRule, "allow", own)
			t.denyDestinations(o.ID, ip, own)
			t.add(t.ref(tableNAT, o.ID, family(ip)), ovsdb.Row{"type": "snat", "external_ip": ip.String(), "logical_ip": cidr.String()}, router)
		}
	}
}

// ownSources matches the packets from a range of a VPC, and from its uplink.
func ownSources(cidr netip.Prefix, uplink netip.Addr) string {
	return fmt.Sprintf("%s.src == {%s, %s}", family(uplink), cidr, uplink)
}

// policy filters what a VPC routes to the public network, before source NAT.
func (t *translation) policy(vpc string, priority int, action, match string) {
	match = fmt.Sprintf("outport == %q && %s", name(vpc, "lrp"), match)
	t.add(t.ref(tablePolicy, vpc, match), ovsdb.Row{"priority": priority, "action": action, "match": match}, t.ref(tableRouter, vpc))
}

// hide drops what the public network sends to or from a VPC's private addresses. It must be an ACL of the public switch,
// because the router's policies see packets only after NAT, when legitimate ones have private destinations too.
func (t *translation) hide(vpc string, cidr netip.Prefix) {
	match := fmt.Sprintf("%[1]s.dst == %[2]s || %[1]s.src == %[2]s", family(cidr.Addr()), cidr)
	if cidr.Addr().Is4() { // No ACL can drop the neighbor solicitations of IPv6.
		match += " || arp.tpa == " + cidr.String()
	}
	match = fmt.Sprintf("outport == %q && (%s)", name(vpc, "router"), match)
	t.acl(vpc, t.publicSwitch(), inbound, priorityDeny, "drop", match)
}

// gatewaysOf orders the gateway chassis for a VPC, the active one first. Rendezvous hashing spreads the VPCs, and a
// change to the list moves only the VPCs of the chassis that was added or removed.
func (s settings) gatewaysOf(vpc string) []string {
	ordered := slices.SortedFunc(slices.Values(s.gatewayChassis), func(a, b string) int {
		x, y := s.hash(vpc, a), s.hash(vpc, b)
		return bytes.Compare(x[:], y[:])
	})
	return ordered[:min(len(ordered), maxGateways)]
}

// floatingIP is translated on the gateway chassis, so other chassis need no connection to the public network.
func (t *translation) floatingIP(o network.FloatingIP) {
	nat := t.add(t.ref(tableNAT, o.ID), ovsdb.Row{"type": "dnat_and_snat", "external_ip": o.Address.String(), "logical_ip": o.Target.String()}, t.ref(tableRouter, o.VPC))
	nat.needs = []ref{t.ref(tableRouterPort, o.VPC)} // OVN ignores NAT on a router without an uplink.
	if !o.KeepsFlows {
		t.flushAddress(o.ID, o.VPC, o.Address, o.Target)
	}
}
