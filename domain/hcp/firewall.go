package hcp

import (
	"net/netip"
	"slices"
)

// VerbClusterFirewall has the owner of a cluster bring the firewall of Command.VM in line with the store. The response
// is how long the hypervisor may still take to enforce it, as a time.Duration.
const VerbClusterFirewall Verb = "cluster.firewall"

// ReasonFirewallOff is the reason of the FEATURE_NOT_SUPPORTED of a hypervisor that may not be filtering traffic.
const ReasonFirewallOff = "firewall_disabled"

// FirewallOff returns the error with ReasonFirewallOff.
func FirewallOff() *Error {
	return Errorf(CodeFeatureNotSupported, ReasonFirewallOff,
		"the hypervisor's firewall is disabled or cannot be checked, so security groups are not enforced").
		WithHint("ask the operator to restore the cluster's capability security_groups").WithDetail("capability", CapSecurityGroups)
}

// HasFirewall reports whether the hypervisor must filter the VM's traffic, because the VM has port security and joins
// its subnets through VLANs. All NICs of such a VM are on subnets.
func (v VM) HasFirewall() bool {
	return !v.NoPortSecurity && slices.ContainsFunc(v.NICs, func(n NIC) bool { return n.IsOnSubnet() && n.On != "" && n.On != OnOVN })
}

// Firewall is what a hypervisor lets pass the NICs of one VM, besides ARP, neighbor discovery and replies.
type Firewall struct {
	NICs []FirewallNIC
	// Groups has the addresses of the members of each remote group, by its ID.
	Groups map[string][]netip.Addr
}

// FirewallNIC may send only from its own addresses.
type FirewallNIC struct {
	MAC       string
	Addresses []netip.Addr
	Rules     []FirewallRule
}

// FirewallRule allows connections. A zero field matches all packets.
type FirewallRule struct {
	Egress              bool
	Protocol            uint8
	FirstPort, LastPort uint16
	ICMPType            string // as iptables names it
	CIDR                netip.Prefix
	Group               string // a key of Firewall.Groups
}
