package ovn

import (
	"net/netip"
	"strconv"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// maxProbeSeconds is how long a health check waits for its reply, unless the interval is shorter.
const maxProbeSeconds = 3

// loadBalancer adds a row for each address and protocol to the VPC's group. The switches apply the group to clients in
// the VPC. The router applies it to clients outside, and responds to ARP and neighbor solicitations for the addresses.
func (t *translation) loadBalancer(o balancer) {
	checks := checkOptions(o.HealthInterval, o.HealthFailures)
	for i, ip := range o.Addresses {
		options := dict{"reject": "true"}
		if i > 0 {
			options["neighbor_responder"] = "all" // A floating IP may come from another pool than the uplink's address.
			// OVN announces only the addresses of NAT rules. Without one, routers would keep sending to a floating IP's
			// last VPC. The listeners take precedence, and nothing answers on the other ports.
			t.add(t.ref(tableNAT, o.ID, ip.String()), ovsdb.Row{"type": "dnat", "external_ip": ip.String(), "logical_ip": o.Addresses[0].String()}, t.ref(tableRouter, o.VPC))
			if !o.KeepsFlows {
				t.flushAddress(o.ID, o.VPC, ip, o.Addresses[0])
			}
		}
		for _, l := range o.Listeners {
			r := t.add(t.ref(tableBalancer, o.ID, ip.String(), l.Protocol), ovsdb.Row{"name": name(o.ID, ip.String(), l.Protocol),
				"protocol": l.Protocol, "vips": dict{}, "options": options}, t.ref(tableBalancerGroup, o.VPC))
			vip := netip.AddrPortFrom(ip, l.Port)
			forwarded, held := o.targetsOn(l)
			ovsdb.Get[dict](r.columns, "vips")[vip.String()] = join(forwarded, ",")
			// With health checks, OVN sends nothing to a member that it cannot check.
			if o.IsChecked() {
				t.check(r, o.Members, vip, checks, l.Protocol)
			}
			if i == 0 && len(held) > 0 {
				t.hold(o, l.Protocol, vip, held)
			}
			// A flush also hits other VPCs that have the same private addresses, which only UDP flows can bear.
			if !o.KeepsFlows && (i > 0 || l.Protocol == "udp") {
				t.flushRow(o.ID, o.VPC, l.Protocol)[vip.String()] = join(append(forwarded, held...), ",")
			}
		}
	}
}

func checkOptions(interval, failures int) dict {
	return dict{
		"interval":      strconv.Itoa(interval),
		"timeout":       strconv.Itoa(min(interval, maxProbeSeconds)),
		"failure_count": strconv.Itoa(failures),
		"success_count": "1",
	}
}

// check adds the health checks of one listener to a load balancer's row.
func (t *translation) check(r *row, members []network.Member, vip netip.AddrPort, options dict, role ...string) {
	probes := dict{}
	for _, m := range members {
		probes[bracketed(m.Address)] = m.Port + ":" + bracketed(m.Prober)
	}
	r.columns["ip_port_mappings"] = probes
	check := t.ref(tableHealthCheck, r.owner, append([]string{vip.String()}, role...)...)
	t.add(check, ovsdb.Row{"vip": vip.String(), "options": options}, r.ref)
}

func bracketed(ip netip.Addr) string {
	if ip.Is6() {
		return "[" + ip.String() + "]"
	}
	return ip.String()
}
