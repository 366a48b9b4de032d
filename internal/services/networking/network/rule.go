package network

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// The numbers of the IP protocols that have ports or types.
const (
	ProtocolICMPv4 = 1
	ProtocolTCP    = 6
	ProtocolUDP    = 17
	ProtocolICMPv6 = 58
	ProtocolSCTP   = 132
)

var protocolNumbers = map[string]uint8{
	"icmpv4": ProtocolICMPv4,
	"tcp":    ProtocolTCP,
	"udp":    ProtocolUDP,
	"gre":    47,
	"esp":    50,
	"ah":     51,
	"icmpv6": ProtocolICMPv6,
	"vrrp":   112,
	"sctp":   ProtocolSCTP,
}

// ParseProtocol returns the canonical form of a protocol: any, icmp, its name, or its number if it has no name. It
// refuses 0, which some products take for any.
func ParseProtocol(text string) (protocol string, isValid bool) {
	text = strings.ToLower(strings.TrimSpace(text))
	if text == "any" || text == "icmp" {
		return text, true
	}
	number, isValid := ProtocolNumber(text)
	for name, named := range protocolNumbers {
		if named == number {
			return name, true
		}
	}
	return strconv.Itoa(int(number)), isValid
}

// ProtocolNumber returns the number of a protocol. any and icmp stand for several, and have none.
func ProtocolNumber(protocol string) (number uint8, hasOne bool) {
	if number, isNamed := protocolNumbers[protocol]; isNamed {
		return number, true
	}
	parsed, err := strconv.ParseUint(protocol, 10, 8)
	return uint8(parsed), err == nil && parsed > 0
}

// IsExtensionHeader reports whether Open vSwitch skips a protocol in an IPv6 packet, so that no rule can match it.
func IsExtensionHeader(protocol string) bool {
	number, _ := ProtocolNumber(protocol)
	return slices.Contains([]uint8{43, 44, 51, 60}, number)
}

// ICMP selects messages of one ICMP version. Its zero value selects all.
type ICMP struct {
	HasType, HasCode bool
	Type, Code       uint8
}

// Packet is the first packet of a connection, without its addresses.
type Packet struct {
	Protocol           uint8
	Port               uint16 // the destination port
	ICMPType, ICMPCode uint8
}

// HasPorts reports whether the rule's protocol has ports.
func (r Rule) HasPorts() bool {
	return r.Protocol == "tcp" || r.Protocol == "udp" || r.Protocol == "sctp"
}

// HasAllPorts reports whether the rule ignores the port, and so also allows port 0 and all fragments.
func (r Rule) HasAllPorts() bool { return r.FirstPort <= 1 && r.LastPort == 65535 }

// HasVersion reports whether the rule can match packets of an IP version.
func (r Rule) HasVersion(is4 bool) bool {
	if r.CIDR.IsValid() && r.CIDR.Addr().Is4() != is4 {
		return false
	}
	if is4 {
		return r.Protocol != "icmpv6"
	}
	return r.Protocol != "icmpv4"
}

// Matches reports whether the rule allows a packet in its own direction. peer is the address at the other end, and
// peerGroups are the IDs of the security groups of the port that has this address.
func (r Rule) Matches(p Packet, peer netip.Addr, peerGroups []string) bool {
	isPeer := r.CIDR.Contains(peer) || r.Group != "" && slices.Contains(peerGroups, r.Group)
	if !isPeer || !r.HasVersion(peer.Is4()) {
		return false
	}
	switch number, _ := ProtocolNumber(r.Protocol); {
	case r.Protocol == "any":
		return true
	case r.Protocol == "icmp":
		return peer.Is4() && p.Protocol == ProtocolICMPv4 || peer.Is6() && p.Protocol == ProtocolICMPv6
	case number != p.Protocol:
		return false
	case r.HasPorts():
		return r.HasAllPorts() || r.FirstPort <= p.Port && p.Port <= r.LastPort
	}
	return (!r.ICMP.HasType || r.ICMP.Type == p.ICMPType) && (!r.ICMP.HasCode || r.ICMP.Code == p.ICMPCode)
}
