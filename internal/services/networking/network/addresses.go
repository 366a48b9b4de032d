package network

import "net/netip"

// Gateway returns the address of the router on a subnet, which is its first usable one.
func Gateway(cidr netip.Prefix) netip.Addr { return cidr.Masked().Addr().Next() }

// Prober returns the source address of health checks on a subnet, which is its last usable one. No VM gets it.
func Prober(cidr netip.Prefix) netip.Addr { return LastAddress(cidr).Prev() }

// LastAddress returns the highest address of a CIDR.
func LastAddress(cidr netip.Prefix) netip.Addr {
	b := cidr.Addr().AsSlice()
	for bit := cidr.Bits(); bit < len(b)*8; bit++ {
		b[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(b)
	return last
}

// Paired returns the IPv6 address that goes with an IPv4 address on a dual-stack subnet. Both have the same host part.
func Paired(address, cidr6 netip.Prefix) netip.Prefix {
	b, ip, base := cidr6.Addr().As16(), address.Addr().As4(), address.Masked().Addr().As4()
	for i := range ip {
		b[12+i] = ip[i] ^ base[i]
	}
	return netip.PrefixFrom(netip.AddrFrom16(b), cidr6.Bits())
}

// Unpaired is the inverse of Paired. It returns an invalid address if ip6 goes with no IPv4 address.
func Unpaired(ip6 netip.Addr, cidr, cidr6 netip.Prefix) netip.Addr {
	b, ip := ip6.As16(), cidr.Addr().As4()
	for i := range ip {
		ip[i] ^= b[12+i]
	}
	if address := netip.AddrFrom4(ip); cidr.Contains(address) && Paired(netip.PrefixFrom(address, cidr.Bits()), cidr6).Addr() == ip6 {
		return address
	}
	return netip.Addr{}
}
