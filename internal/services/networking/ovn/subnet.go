package ovn

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

const leaseSeconds = "3600"

func (t *translation) subnet(o network.Subnet) error {
	sw, copp := t.ref(tableSwitch, o.ID), t.ref(tableCoPP, o.VPC)
	var balancers set
	var needs []ref
	// A router balances only on its gateway chassis, which traffic from a peer does not pass. The client's switch does it.
	for _, vpc := range append([]string{o.VPC}, o.Peers...) {
		group := t.ref(tableBalancerGroup, vpc)
		balancers, needs = append(balancers, group.uuid), append(needs, group)
	}
	t.add(sw, ovsdb.Row{"name": name(o.ID), "load_balancer_group": balancers, "copp": copp.uuid}).needs = append(needs, copp)
	var networks set
	advertisements := dict{}
	for _, cidr := range o.CIDRs {
		networks = append(networks, netip.PrefixFrom(network.Gateway(cidr), cidr.Bits()).String())
		t.dhcp(o, cidr)
		if len(o.Domains) > 0 {
			t.divertQueries(o, cidr.Addr())
		}
		if cidr.Addr().Is6() {
			advertisements = dict{"address_mode": "dhcpv6_stateful", "send_periodic": "true", "mtu": strconv.Itoa(t.MTU)}
		}
	}
	t.connect(o.ID, t.ref(tableRouter, o.VPC), sw, ovsdb.Row{"networks": networks, "ipv6_ra_configs": advertisements}, dict{})
	t.baseline(o)
	switch {
	case o.VLAN == 0:
		return nil
	case t.vlanNetwork == "" || t.vlanChassis == "":
		return missingOptions("bridging a subnet to a VLAN", "vlan_network and vlan_chassis")
	case t.vlanNetwork == t.publicNetwork && o.VLAN == t.publicVLAN:
		return misconfigured("the subnet is mapped to the VLAN of the public network", "ask the operator to map the subnet to another VLAN")
	}
	// With a localnet port, OVN would send all of the subnet's traffic over the VLAN instead of its tunnels.
	options := dict{"network_name": t.vlanNetwork, "l2gateway-chassis": t.vlanChassis}
	t.add(t.ref(tableSwitchPort, o.ID, "vlan"), physicalPort(name(o.ID, "vlan"), "l2gateway", o.VLAN, options), sw)
	return nil
}

func (t *translation) dhcp(o network.Subnet, cidr netip.Prefix) {
	options := dict{"server_id": t.routerMAC(o.ID)}
	if gateway := network.Gateway(cidr); gateway.Is4() {
		options = dict{"server_id": gateway.String(), "server_mac": t.routerMAC(o.ID), "router": gateway.String(),
			"lease_time": leaseSeconds, "mtu": strconv.Itoa(t.MTU)}
	}
	servers := o.DNS
	if len(servers) == 0 {
		servers = t.DNS
	}
	if len(servers) == 0 && len(o.Domains) > 0 {
		servers = []netip.Addr{resolverAddress(o.CIDRs[0].Addr())}
	}
	if servers = ofFamily(servers, cidr.Addr()); len(servers) > 0 {
		options["dns_server"] = "{" + join(servers, ", ") + "}"
	}
	if len(o.Domains) > 0 && cidr.Addr().Is4() {
		options["domain_search_list"] = searchList(o.Domains)
	}
	t.add(t.ref(tableDHCP, o.ID, family(cidr.Addr())), ovsdb.Row{"cidr": cidr.String(), "options": options})
}

func (t *translation) vm(o network.VM) {
	for _, p := range o.Ports {
		sw := t.ref(tableSwitch, p.Subnet)
		if p.IsOnVLAN {
			// On the subnet's switch, the port would take the NIC's traffic. On any, it fills the address sets of its groups.
			sw = t.ref(tableSwitch, o.ID)
			t.add(sw, ovsdb.Row{"name": name(o.ID, "vlan")})
		}
		address := strings.TrimSpace(strings.ToLower(p.MAC) + " " + join(p.Addresses, " "))
		port := t.add(t.ref(tableSwitchPort, o.ID, p.ID), ovsdb.Row{"name": p.ID, "addresses": set{address, "unknown"}}, sw)
		if len(o.Migration) > 0 {
			// Otherwise the two chassis take the port from each other until the migration ends. The target stays
			// closed until QEMU announces the VM there, so that it does not queue copies of old packets.
			port.columns["options"] = dict{"requested-chassis": strings.Join(o.Migration, ","), "activation-strategy": "rarp"}
		}
		if p.Secured {
			port.columns["addresses"], port.columns["port_security"] = address, address+furtherAddresses(p.Further...)
			port.parents = append(port.parents, t.ref(tablePortGroup, p.Subnet, roleSecured))
			if len(p.Groups) == 0 && !p.RestrictEgress {
				port.parents = append(port.parents, t.ref(tablePortGroup, p.Subnet, roleUngrouped))
			}
		}
		for _, group := range p.Groups {
			port.parents = append(port.parents, t.ref(tablePortGroup, group))
		}
		if p.IsOnVLAN {
			continue
		}
		for _, ip := range p.Addresses {
			column, options := "dhcpv4_options", t.ref(tableDHCP, p.Subnet, family(ip))
			if ip.Is6() {
				column = "dhcpv6_options"
			}
			port.columns[column], port.needs = options.uuid, append(port.needs, options)
		}
		t.limit(o.ID, sw, p.ID, inbound, p.IngressMbps)
		t.limit(o.ID, sw, p.ID, outbound, p.EgressMbps)
	}
}

// limit polices one direction of a port. TCP stays far below the rate unless the burst is most of a second's worth.
func (t *translation) limit(vm string, sw ref, port string, d direction, mbps int) {
	if mbps > 0 {
		t.add(t.ref(tableQoS, vm, port, string(d)), ovsdb.Row{"priority": 1000, "direction": string(d),
			"match": fmt.Sprintf("%s == %q", d.port(), port), "bandwidth": dict{"rate": mbps * 1000, "burst": mbps * 800}}, sw)
	}
}
