package ovn

import (
	"fmt"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// direction is OVN's name for a direction of traffic, as the port's VM sees it.
type direction string

const (
	inbound  direction = "to-lport"
	outbound direction = "from-lport"
)

// port returns the field that holds the VM's port.
func (d direction) port() string {
	if d == inbound {
		return "outport"
	}
	return "inport"
}

// The priorities of ACLs. The highest that matches decides.
const (
	priorityDeny     = 1000
	priorityRule     = 1001
	priorityBaseline = 1002
)

// The port groups of a subnet. A change of members makes OVN recompute a group, so there is no global one.
const (
	roleSecured   = "secured"   // all ports with port security
	roleUngrouped = "ungrouped" // those of them without a security group or restricted egress
)

func (t *translation) acl(owner string, parent ref, d direction, priority int, action, match string) {
	columns := ovsdb.Row{"direction": string(d), "priority": priority, "action": action, "match": match}
	if d == outbound {
		// Before the load balancer, a connection's first packet has the balancer's address and the others the member's.
		columns["options"] = dict{"apply-after-lb": "true"}
	}
	t.add(t.ref(tableACL, owner, action, match), columns, parent)
}

// portGroup adds a port group, and returns a function that adds an ACL for its ports. An empty match is all traffic.
func (t *translation) portGroup(owner string, role ...string) func(d direction, priority int, action, match string) {
	group, groupName := t.ref(tablePortGroup, owner, role...), name(append([]string{owner}, role...)...)
	t.add(group, ovsdb.Row{"name": groupName})
	return func(d direction, priority int, action, match string) {
		full := d.port() + " == @" + groupName
		if match != "" {
			full += " && (" + match + ")"
		}
		t.acl(owner, group, d, priority, action, full)
	}
}

// baseline adds what holds for a subnet's secured ports, whatever their security groups. The explicit drops also end
// the established connections of a removed rule. OVN itself admits its DHCP replies and health checks. It also admits
// all neighbor discovery and MLD, so no ACL can stop a VM's router advertisements.
func (t *translation) baseline(o network.Subnet) {
	acl := t.portGroup(o.ID, roleSecured)
	acl(inbound, priorityDeny, "drop", "")
	acl(outbound, priorityDeny, "drop", "")
	acl(inbound, priorityBaseline, "allow", "arp")
	acl(outbound, priorityBaseline, "allow", "arp || rarp") // QEMU sends RARP after a live migration.
	// A load balancer that chooses the caller itself replaces the source with its own address, which no rule names. Only
	// a packet that returns to the port that sent it has this flag.
	acl(inbound, priorityRule, "allow-related", "flags.loopback == 1 && (tcp || udp)")
	// These are the replies to health checks. OVN would flood other protocols to the ports without port security.
	acl(outbound, priorityBaseline, "allow", "eth.dst == $svc_monitor_mac && (tcp || icmp)")
	for _, cidr := range o.CIDRs {
		// A VM may be a client of DHCP, but may not pose as the subnet's server.
		if cidr.Addr().Is4() {
			acl(outbound, priorityBaseline, "allow", fmt.Sprintf("ip4.dst == {255.255.255.255, %s} && udp.src == 68 && udp.dst == 67", network.Gateway(cidr)))
			acl(outbound, priorityBaseline, "drop", "ip4 && udp.src == 67 && udp.dst == 68")
		} else {
			acl(outbound, priorityBaseline, "allow", "ip6.dst == ff02::1:2 && udp.src == 546 && udp.dst == 547")
			acl(outbound, priorityBaseline, "drop", "ip6 && udp.src == 547 && udp.dst == 546")
		}
	}
	t.reserveMonitorMAC(t.ref(tableSwitch, o.ID))
	t.portGroup(o.ID, roleUngrouped)(outbound, priorityRule, "allow-related", "ip")
}

// reserveMonitorMAC keeps all ports of a switch from sending with the MAC address of OVN's health checks, which is
// exempt from inbound ACLs. The checks themselves skip the stage that has this ACL.
func (t *translation) reserveMonitorMAC(sw ref) {
	t.add(t.monitorACL(sw), ovsdb.Row{"direction": string(outbound), "priority": priorityBaseline, "action": "drop",
		"match": "eth.src == $svc_monitor_mac"}, sw)
}

func (s settings) monitorACL(sw ref) ref { return s.ref(tableACL, sw.owner, "monitor") }

func (t *translation) securityGroup(o network.SecurityGroup) error {
	acl := t.portGroup(o.ID)
	if !o.RestrictEgress {
		acl(outbound, priorityRule, "allow-related", "ip")
	}
	for _, r := range o.Rules {
		d, peer := inbound, "src"
		if r.Egress {
			d, peer = outbound, "dst"
		}
		for _, ip := range []string{"ip4", "ip6"} {
			if !r.HasVersion(ip == "ip4") {
				continue
			}
			// OVN keeps two address sets for each port group, and installs no flow for a match whose set is unknown.
			remote := "$" + name(r.Group) + "_" + ip
			if r.Group == "" {
				remote = r.CIDR.Masked().String()
			}
			protocol, isKnown := protocolMatch(r, ip)
			if !isKnown || r.CIDR.IsValid() == (r.Group != "") {
				return invalidObject(fmt.Errorf("security group %s has the invalid rule %+v", o.ID, r))
			}
			acl(d, priorityRule, "allow-related", fmt.Sprintf("%s.%s == %s%s", ip, peer, remote, protocol))
		}
	}
	return nil
}

func protocolMatch(r network.Rule, ip string) (match string, isKnown bool) {
	number, hasNumber := network.ProtocolNumber(r.Protocol)
	switch {
	case r.Protocol == "any":
		return "", true
	case r.Protocol == "icmp" || number == network.ProtocolICMPv4 || number == network.ProtocolICMPv6:
		return icmpMatch(r.ICMP, "icmp"+ip[len("ip"):]), true
	case !hasNumber || r.FirstPort > r.LastPort:
		return "", false
	case !r.HasPorts():
		return fmt.Sprintf(" && ip.proto == %d", number), true
	case r.HasAllPorts():
		return " && " + r.Protocol, true
	case r.FirstPort == r.LastPort:
		return fmt.Sprintf(" && %s.dst == %d", r.Protocol, r.FirstPort), true
	}
	return fmt.Sprintf(" && %d <= %s.dst <= %d", r.FirstPort, r.Protocol, r.LastPort), true
}

func icmpMatch(m network.ICMP, icmp string) string {
	switch {
	case m.HasCode:
		return fmt.Sprintf(" && %[1]s.type == %[2]d && %[1]s.code == %[3]d", icmp, m.Type, m.Code)
	case m.HasType:
		return fmt.Sprintf(" && %s.type == %d", icmp, m.Type)
	}
	return " && " + icmp
}
