package ovn

import (
	"net/netip"
	"slices"
	"strconv"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// maxProbeSeconds is how long a health check waits for its reply, unless the interval is shorter.
const maxProbeSeconds = 3

// loadBalancer adds a row for each address and protocol to the VPC's group. The switches apply the group to clients in
// the VPC. The router applies it to clients outside, and responds to ARP and neighbor solicitations for the addresses.
func (t *translation) loadBalancer(o network.LoadBalancer) {
	// With health checks, OVN sends nothing to a member that it cannot check. One such member therefore turns them off.
	isChecked := o.HealthInterval > 0 && !slices.ContainsFunc(o.Members, func(m network.Member) bool { return m.Port == "" })
	probes := dict{}
	if isChecked {
		for _, m := range o.Members {
			probes[bracketed(m.Address)] = m.Port + ":" + bracketed(m.Prober)
		}
	}
	for i, ip := range o.Addresses {
		options := dict{"reject": "true"}
		if i > 0 {
			options["neighbor_responder"] = "all" // A floating IP may come from another pool than the uplink's address.
			// OVN announces only the addresses of NAT rules. Without one, routers would keep sending to a floating IP's
			// last VPC. The listeners take precedence, and nothing answers on the other ports.
			t.add(t.ref(tableNAT, o.ID, ip.String()), ovsdb.Row{"type": "dnat", "external_ip": ip.String(), "logical_ip": o.Addresses[0].String()}, t.ref(tableRouter, o.VPC))
		}
		for _, l := range o.Listeners {
			balancer := t.add(t.ref(tableBalancer, o.ID, ip.String(), l.Protocol), ovsdb.Row{"name": name(o.ID, ip.String(), l.Protocol),
				"protocol": l.Protocol, "vips": dict{}, "ip_port_mappings": probes, "options": options}, t.ref(tableBalancerGroup, o.VPC))
			vip, members := netip.AddrPortFrom(ip, l.Port).String(), make([]netip.AddrPort, len(o.Members))
			for j, m := range o.Members {
				members[j] = netip.AddrPortFrom(m.Address, l.MemberPort)
			}
			ovsdb.Get[dict](balancer.columns, "vips")[vip] = join(members, ",")
			if isChecked {
				t.add(t.ref(tableHealthCheck, o.ID, vip, l.Protocol), ovsdb.Row{"vip": vip, "options": dict{
					"interval": strconv.Itoa(o.HealthInterval), "timeout": strconv.Itoa(min(o.HealthInterval, maxProbeSeconds)),
					"failure_count": strconv.Itoa(o.HealthFailures), "success_count": "1",
				}}, balancer.ref)
			}
		}
	}
}

func bracketed(ip netip.Addr) string {
	if ip.Is6() {
		return "[" + ip.String() + "]"
	}
	return ip.String()
}

// roleHeld marks the rows of the members that wait for their first health check.
const roleHeld = "held"
