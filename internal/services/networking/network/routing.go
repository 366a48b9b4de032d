package network

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// Route sends a VPC's traffic for a destination to an address on one of its subnets. The longest prefix decides.
type Route struct {
	ID, VPC     string
	Destination FurtherRange
	// NextHop is invalid while there is none. The traffic is then dropped, so that it does not leave by another route.
	NextHop netip.Addr
	Subnet  string // of NextHop
}

// FurtherRange is a virtual IP, or the destination of a route.
type FurtherRange struct {
	CIDR netip.Prefix
	// Except is the VPC's own range, which no route covers. It is invalid for a virtual IP.
	Except netip.Prefix
}

// Prefixes returns the addresses of the range.
func (f FurtherRange) Prefixes() []netip.Prefix {
	switch {
	case !f.CIDR.Overlaps(f.Except):
		return []netip.Prefix{f.CIDR}
	case f.CIDR.Bits() >= f.Except.Bits():
		return nil
	}
	low, high := Halves(f.CIDR)
	return append(FurtherRange{low, f.Except}.Prefixes(), FurtherRange{high, f.Except}.Prefixes()...)
}

// Contains reports whether an address is in the range.
func (f FurtherRange) Contains(ip netip.Addr) bool {
	return f.CIDR.Contains(ip) && !f.Except.Contains(ip)
}

// Halves splits a prefix that has more than one address.
func Halves(cidr netip.Prefix) (low, high netip.Prefix) {
	return netip.PrefixFrom(cidr.Addr(), cidr.Bits()+1), netip.PrefixFrom(LastAddress(cidr), cidr.Bits()+1).Masked()
}

// RoutedAs returns the prefixes that a destination has in a routing table. A default route is two halves, which take
// precedence over the VPC's own.
func RoutedAs(destination netip.Prefix) []netip.Prefix {
	if destination.Bits() > 0 {
		return []netip.Prefix{destination}
	}
	low, high := Halves(destination)
	return []netip.Prefix{low, high}
}

// VirtualIP is an address of a subnet that belongs to whichever of its ports announced it last.
type VirtualIP struct {
	ID, Subnet string
	Address    netip.Addr
	Ports      []string // hcp.PortID
}

// Peering is one side of a link between two VPCs. Traffic passes only while both sides exist, and only between the
// ranges that both name.
type Peering struct {
	ID, VPC, Peer    string
	CIDRs, PeerCIDRs []netip.Prefix
	IsClosed         bool // It drops the traffic for PeerCIDRs.
}

// PrivateZone answers the DNS queries that a VPC routes, whichever server they are addressed to.
type PrivateZone struct {
	ID, VPC string
	Names   map[string][]netip.Addr // fully qualified, in lower case and without a trailing dot
	Reverse map[netip.Addr]string   // the names of the VPC's own addresses
}

// ObjectID implements backend.Object.
func (o Route) ObjectID() string { return o.ID }

// ObjectID implements backend.Object.
func (o VirtualIP) ObjectID() string { return o.ID }

// ObjectID implements backend.Object.
func (o Peering) ObjectID() string { return o.ID }

// ObjectID implements backend.Object.
func (o PrivateZone) ObjectID() string { return o.ID }

// Needs implements backend.Object.
func (o Route) Needs() []string {
	if o.Subnet == "" {
		return []string{o.VPC}
	}
	return []string{o.VPC, o.Subnet}
}

// Needs implements backend.Object.
func (o VirtualIP) Needs() []string { return []string{o.Subnet} }

// Needs implements backend.Object.
func (o Peering) Needs() []string { return []string{o.VPC} }

// Needs implements backend.Object.
func (o PrivateZone) Needs() []string { return []string{o.VPC} }

// Permission names a port's use of the range.
func (f FurtherRange) Permission() string { return "the use of the addresses " + f.CIDR.String() }

// Permissions implements backend.Permitting.
func (o Route) Permissions() []string {
	if !o.NextHop.IsValid() {
		return nil
	}
	return []string{fmt.Sprintf("routing %s through %s", o.Destination.CIDR, o.NextHop)}
}

// Without implements backend.Permitting.
func (o Route) Without(permissions []string) backend.Object {
	if own := o.Permissions(); len(own) > 0 && slices.Contains(permissions, own[0]) {
		o.NextHop, o.Subnet = netip.Addr{}, ""
	}
	return o
}

// Permissions implements backend.Permitting.
func (o Peering) Permissions() []string {
	if o.IsClosed {
		return nil
	}
	return []string{"peering with " + o.Peer}
}

// Without implements backend.Permitting.
func (o Peering) Without(permissions []string) backend.Object {
	o.IsClosed = o.IsClosed || slices.Contains(permissions, o.Permissions()[0])
	return o
}
