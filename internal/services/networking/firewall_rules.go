package networking

import (
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

const obstacleForwarding = "a VM with port security as the next hop of a route or as a member of a virtual IP"

// firewallProtocols are those in /etc/protocols of Debian 12. Proxmox VE refuses any other.
func firewallProtocols() []uint8 {
	return []uint8{
		1, 2, 3, 4, 5, 6, 8, 9, 12, 17, 20, 22, 27, 29, 33, 36, 37, 38, 41, 43, 44, 45, 46, 47, 50, 51, 57, 58, 59, 60,
		73, 81, 88, 89, 93, 94, 97, 98, 103, 108, 112, 115, 124, 132, 133, 135, 136, 137, 138, 139, 140, 141, 142, 143,
	}
}

// icmpTypeName is empty for a type that has no name, because the API of Proxmox VE takes no numbers, and for those of
// neighbor discovery, which its options decide before any rule.
func icmpTypeName(protocol, icmpType uint8) string {
	if protocol == network.ProtocolICMPv4 {
		return map[uint8]string{
			0: "echo-reply", 3: "destination-unreachable", 4: "source-quench", 5: "redirect", 8: "echo-request",
			9: "router-advertisement", 10: "router-solicitation", 11: "time-exceeded", 12: "parameter-problem",
			13: "timestamp-request", 14: "timestamp-reply", 17: "address-mask-request", 18: "address-mask-reply",
		}[icmpType]
	}
	return map[uint8]string{
		1: "destination-unreachable", 2: "packet-too-big", 3: "time-exceeded", 4: "parameter-problem",
		128: "echo-request", 129: "echo-reply",
	}[icmpType]
}

// obstacleOf names the first thing in the rules that a hypervisor's firewall cannot express.
func obstacleOf(rules ...network.Rule) string {
	for _, r := range rules {
		switch number, hasOne := network.ProtocolNumber(r.Protocol); {
		case hasOne && !slices.Contains(firewallProtocols(), number):
			return "the protocol " + r.Protocol
		case r.ICMP.HasCode:
			return "ICMP codes"
		case r.ICMP.HasType && icmpTypeName(number, r.ICMP.Type) == "":
			return fmt.Sprintf("the %s type %d", r.Protocol, r.ICMP.Type)
		}
	}
	return ""
}

func (s SecurityGroupSpec) obstacle() string {
	if s.IngressMbps > 0 || s.EgressMbps > 0 {
		return "rate limits"
	}
	return ""
}

// firewallRules returns none for a rule with an obstacle.
func firewallRules(r network.Rule) (rules []hcp.FirewallRule) {
	if r.Protocol == "icmp" {
		v4, v6 := r, r
		v4.Protocol, v6.Protocol = "icmpv4", "icmpv6"
		return append(firewallRules(v4), firewallRules(v6)...)
	}
	if obstacleOf(r) != "" || !r.HasVersion(true) && !r.HasVersion(false) {
		return nil
	}
	rule := hcp.FirewallRule{Egress: r.Egress, CIDR: r.CIDR.Masked(), Group: r.Group}
	rule.Protocol, _ = network.ProtocolNumber(r.Protocol) // It is 0 for any.
	if r.HasPorts() && !r.HasAllPorts() {
		rule.FirstPort, rule.LastPort = r.FirstPort, r.LastPort
	}
	if r.ICMP.HasType {
		rule.ICMPType = icmpTypeName(rule.Protocol, r.ICMP.Type)
	}
	return []hcp.FirewallRule{rule}
}
