package ovn

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// The records of a VPC are on a switch of their own, which has no VM. On a switch with records, OVN lets every UDP packet
// from port 53 pass the inbound ACLs (CVE-2025-0650).
//
// The router diverts each query of a subnet to that switch, through the port roleAsk. The switch sends back the answer if
// it has one. Otherwise it passes the query to the router's port roleReturn, from where it is routed as usual.
const (
	roleAsk    = "ask"
	roleReturn = "return"
	// priorityDivert is above all other policies, which apply when the query returns.
	priorityDivert = 2000
	// priorityUndiverted keeps all else from the switch, including what a peering allows.
	priorityUndiverted = priorityDivert - 1
	// maxSearchList is what fits a DHCP option.
	maxSearchList = 250
)

// resolverAddress is the next hop of diverted queries, and the server to offer if there is no other.
func resolverAddress(like netip.Addr) netip.Addr { return linkAddress(53, 2, like) }

func (s settings) resolverSwitch(vpc string) ref { return s.ref(tableSwitch, vpc, "names") }

func (t *translation) resolver(o network.VPC) {
	sw, router := t.resolverSwitch(o.ID), t.ref(tableRouter, o.ID)
	copp := t.add(t.ref(tableCoPP, o.ID, "names"), ovsdb.Row{"name": name(o.ID, "names"), "meters": dict{"dns": t.meter(o.ID, "names")}})
	t.add(sw, ovsdb.Row{"name": name(o.ID, "names"), "copp": copp.uuid})
	v4, v6 := netip.IPv4Unspecified(), netip.IPv6Unspecified()
	connect := func(role string, host byte) {
		port := name(o.ID, role)
		networks := set{linkNetwork(linkAddress(53, host, v4)), linkNetwork(linkAddress(53, host, v6))}
		t.add(t.ref(tableRouterPort, o.ID, role), ovsdb.Row{"name": port, "mac": t.routerMAC(port), "networks": networks}, router)
		t.add(t.ref(tableSwitchPort, o.ID, role),
			ovsdb.Row{"name": name(o.ID, role, "router"), "type": "router", "addresses": "router", "options": dict{"router-port": port}}, sw)
	}
	connect(roleAsk, 1)
	connect(roleReturn, 5)
	// An external port gives the router a static neighbor, and gets no traffic itself.
	neighbor := fmt.Sprint(t.routerMAC(name(o.ID, roleReturn)), " ", resolverAddress(v4), " ", resolverAddress(v6))
	t.add(t.ref(tableSwitchPort, o.ID, "resolver"), ovsdb.Row{"name": name(o.ID, "resolver"), "type": "external", "addresses": neighbor}, sw)
	for _, role := range []string{roleAsk, roleReturn} {
		t.routerPolicy(o.ID, o.ID, priorityUndiverted, "drop", fmt.Sprintf("outport == %q", name(o.ID, role)))
	}
	// A query without a route would be dropped before it is diverted. Each route of the tenant has a longer prefix.
	for _, cidr := range o.CIDRs {
		ip := cidr.Addr()
		if !slices.ContainsFunc(o.Uplinks, func(u network.Uplink) bool { return u.Gateway.Is4() == ip.Is4() }) {
			t.add(t.ref(tableRoute, o.ID, "resolver", family(ip)),
				ovsdb.Row{"ip_prefix": netip.PrefixFrom(ip, 0).Masked().String(), "nexthop": resolverAddress(ip).String()}, router)
		}
	}
}

func (t *translation) divertQueries(o network.Subnet, like netip.Addr) {
	match := fmt.Sprintf("inport == %q && %s && udp.dst == 53", name(o.ID, "lrp"), family(like))
	policy := t.routerPolicy(o.ID, o.VPC, priorityDivert, "reroute", match)
	policy.columns["nexthops"], policy.needs = resolverAddress(like).String(), []ref{t.resolverSwitch(o.VPC)}
}

// searchList returns the value of the DHCP option, with as many domains as fit.
func searchList(domains []string) string {
	for len(domains) > 1 && len(strings.Join(domains, "..")) > maxSearchList {
		domains = domains[:len(domains)-1]
	}
	return strconv.Quote(strings.Join(domains, ","))
}

func (t *translation) privateZone(o network.PrivateZone) {
	records := dict{}
	for fqdn, ips := range o.Names {
		records[fqdn] = join(ips, " ")
	}
	for ip, fqdn := range o.Reverse {
		records[reverseName(ip)] = fqdn
	}
	t.add(t.ref(tableDNS, o.ID), ovsdb.Row{"records": records}, t.resolverSwitch(o.VPC))
}

// reverseName returns the name of the PTR record of an address.
func reverseName(ip netip.Addr) string {
	var labels strings.Builder
	if ip.Is4() {
		for _, b := range slices.Backward(ip.AsSlice()) {
			fmt.Fprintf(&labels, "%d.", b)
		}
		return labels.String() + "in-addr.arpa"
	}
	for _, b := range slices.Backward(ip.AsSlice()) {
		fmt.Fprintf(&labels, "%x.%x.", b&0xf, b>>4)
	}
	return labels.String() + "ip6.arpa"
}
