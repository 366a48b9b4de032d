// Package network defines the objects of a network provider, and what operators set up for it. Start reading at VPC.
package network

import "net/netip"

// VPC is a router between its subnets. It shares no traffic with another VPC, whose addresses may be the same.
type VPC struct {
	ID    string
	CIDRs []netip.Prefix // one per IP version
	// Uplinks, one per IP version, connect it to the public network. Outbound traffic is translated to their addresses.
	Uplinks []Uplink
	// HasZones is set while it has a PrivateZone.
	HasZones bool
	// KeepsDenials makes the provider keep the destinations that it denies, whatever its Settings are.
	KeepsDenials bool
}

// Uplink is a VPC's address on the public network, and the next hop there.
type Uplink struct {
	Address netip.Prefix
	Gateway netip.Addr
}

// Subnet is a switch with DHCP. In each of its CIDRs, the VPC has the address Gateway.
type Subnet struct {
	ID, VPC string
	CIDRs   []netip.Prefix // one per IP version
	DNS     []netip.Addr   // empty: Settings.DNS
	VLAN    int            // It is bridged to this VLAN; 0: to none.
	// Domains are those of the VPC's private zones, which DHCP offers as the search list.
	Domains []string
	// Peers are the connected VPCs, whose load balancers the subnet can use.
	Peers []string
}

// SecurityGroup allows traffic to and from the ports that name it. Replies are always allowed.
type SecurityGroup struct {
	ID             string
	RestrictEgress bool // It does not allow all outbound traffic.
	Rules          []Rule
}

// Rule allows connections with the addresses of a CIDR, or with the ports of a group.
type Rule struct {
	Egress              bool
	Protocol            string // a result of ParseProtocol; icmp is both versions
	FirstPort, LastPort uint16 // the destination ports, if HasPorts
	ICMP                ICMP   // for icmpv4 and icmpv6
	CIDR                netip.Prefix
	Group               string
}

// VM is the ports of a VM. It has at least one.
type VM struct {
	ID    string
	Ports []Port
	// Migration names the source and the target host while the VM migrates. Both then have its ports plugged in.
	Migration []string
}

// Port is a NIC that is plugged into a subnet.
type Port struct {
	ID          string // hcp.PortID
	Subnet, MAC string
	Addresses   []netip.Addr // which DHCP offers
	// Secured ports send only from their own addresses, and pass only DHCP, ARP, neighbor discovery and what one of their
	// groups allows. Without groups, they allow no inbound connections, and all outbound ones unless RestrictEgress.
	Secured, RestrictEgress bool
	Groups                  []string
	// IsOnVLAN is set if the hypervisor filters the NIC. The provider only counts its addresses as members of its groups.
	IsOnVLAN                bool
	IngressMbps, EgressMbps int // as the VM sees it; 0: unlimited
	// Further are the addresses that a secured port may use besides its own.
	Further []FurtherRange
}

// FloatingIP translates between a public address and a port's, in both directions.
type FloatingIP struct {
	ID, VPC         string
	Address, Target netip.Addr
	KeepsFlows      bool // A former target keeps its flows, as it must until hcp.FormatFlowFlush is enabled.
}

// LoadBalancer spreads the connections to its addresses over its members, which see the clients' own addresses.
type LoadBalancer struct {
	ID, VPC   string
	Addresses []netip.Addr // its address on a subnet, and then its floating IPs; all of one IP version
	Listeners []Listener
	Members   []Member
	// A member gets no new connections on a listener after HealthFailures failed checks, which are HealthInterval
	// seconds apart. An interval of 0 turns the checks off.
	HealthInterval, HealthFailures int
	KeepsFlows                     bool // as in FloatingIP
}

// Listener forwards one port.
type Listener struct {
	Protocol         string // tcp or udp
	Port, MemberPort uint16
}

// Member is a NIC behind a load balancer.
type Member struct {
	Address netip.Addr
	Port    string     // hcp.PortID; empty if the NIC is on a VLAN, where it cannot be checked
	Prober  netip.Addr // the source of health checks on its subnet
}

// ObjectID implements backend.Object.
func (o VPC) ObjectID() string { return o.ID }

// ObjectID implements backend.Object.
func (o Subnet) ObjectID() string { return o.ID }

// ObjectID implements backend.Object.
func (o SecurityGroup) ObjectID() string { return o.ID }

// ObjectID implements backend.Object.
func (o VM) ObjectID() string { return o.ID }

// ObjectID implements backend.Object.
func (o FloatingIP) ObjectID() string { return o.ID }

// ObjectID implements backend.Object.
func (o LoadBalancer) ObjectID() string { return o.ID }

// Needs implements backend.Object.
func (VPC) Needs() []string { return nil }

// Needs implements backend.Object.
func (o Subnet) Needs() []string { return append([]string{o.VPC}, o.Peers...) }

// Needs implements backend.Object. Groups may name each other, so a rule allows nothing until its group exists.
func (SecurityGroup) Needs() []string { return nil }

// Needs implements backend.Object.
func (o VM) Needs() (ids []string) {
	for _, p := range o.Ports {
		ids = append(append(ids, p.Subnet), p.Groups...)
	}
	return ids
}

// Needs implements backend.Object.
func (o FloatingIP) Needs() []string { return []string{o.VPC} }

// Needs implements backend.Object.
func (o LoadBalancer) Needs() []string { return []string{o.VPC} }
