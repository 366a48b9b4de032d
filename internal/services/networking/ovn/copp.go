package ovn

import "github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"

// controllerRate is how many packets per second each meter of a VPC passes to the ovn-controller of one chassis.
const controllerRate = 1000

// protectController adds a VPC's control plane protection. One ovn-controller handles these protocols for all tenants
// of a chassis. Health checks have their own meter, so that a flood of something else does not take members offline.
func (t *translation) protectController(vpc string) ovsdb.UUID {
	meters := dict{"svc-monitor": t.meter(vpc, "health")}
	for _, protocol := range []string{"arp", "arp-resolve", "dhcpv4-opts", "dhcpv6-opts", "icmp4-error", "icmp6-error", "nd-na", "nd-ns",
		"nd-ns-resolve", "nd-ra-opts", "reject", "tcp-reset"} {
		meters[protocol] = t.meter(vpc, "control")
	}
	return t.add(t.ref(tableCoPP, vpc), ovsdb.Row{"name": name(vpc), "meters": meters}).uuid
}

// meter returns the name of the meter that it adds.
func (t *translation) meter(vpc, role string) string {
	band := t.add(t.ref(tableMeterBand, vpc, role), ovsdb.Row{"action": "drop", "rate": controllerRate, "burst_size": controllerRate})
	t.add(t.ref(tableMeter, vpc, role), ovsdb.Row{"name": name(vpc, role), "unit": "pktps", "bands": band.uuid})
	return name(vpc, role)
}
