// Package canonical reduces IP addresses and endpoints to one spelling, so that they can be compared. It validates
// nothing: text that does not parse is returned unchanged for the caller to reject. Start with IP.
package canonical

import "net/netip"

// mappedBits is the length of ::ffff:0:0/96, the prefix of IPv4-mapped IPv6 addresses.
const mappedBits = 96

// IP returns an address or CIDR in the form of RFC 5952, and an IPv4-mapped one as IPv4.
func IP(text string) string {
	if ip, err := netip.ParseAddr(text); err == nil {
		return ip.Unmap().String()
	}
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return Prefix(prefix).String()
	}
	return text
}

// Prefix returns an IPv4-mapped prefix as IPv4, and any other unchanged.
func Prefix(p netip.Prefix) netip.Prefix {
	if p.Addr().Is4In6() && p.Bits() >= mappedBits {
		return netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-mappedBits)
	}
	return p
}

// IPIn returns an address as a network with this stored CIDR records it. That is the form of IP, except
// in a network that was stored with an IPv4-mapped CIDR, whose addresses are IPv4-mapped too.
func IPIn(cidr, text string) string {
	ip, err := netip.ParseAddr(text)
	if prefix, _ := netip.ParsePrefix(cidr); err == nil && ip.Zone() == "" && prefix.Addr().Is4In6() {
		return netip.AddrFrom16(ip.As16()).String()
	}
	return IP(text)
}
