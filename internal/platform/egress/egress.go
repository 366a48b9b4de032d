// Package egress keeps requests to addresses that users choose out of the networks that only HCP's nodes reach.
// Start reading at Guard.
package egress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"
)

// ErrNoAddress means that a host has no address that may be used. It does not say whether the name exists.
var ErrNoAddress = errors.New("the host has no permitted IP address")

// Guard permits public addresses, and those that the operator allows.
type Guard struct {
	Allowed []netip.Prefix
	// Resolve and Dial default to the system's resolver and to TCP.
	Resolve func(ctx context.Context, network, host string) ([]netip.Addr, error)
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
}

// reserved returns the ranges that are not public although netip takes them for it: shared, test and documentation
// networks, and IPv6 networks that embed an IPv4 address.
func reserved() (list []netip.Prefix) {
	for _, p := range []string{"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "198.18.0.0/15", "198.51.100.0/24",
		"203.0.113.0/24", "240.0.0.0/4", "::/96", "::ffff:0:0:0/96", "64:ff9b::/96", "64:ff9b:1::/48", "100::/64", "2001::/23", "2001:db8::/32",
		"2002::/16", "3fff::/20", "5f00::/16", "fec0::/10"} {
		list = append(list, netip.MustParsePrefix(p))
	}
	return list
}

// Permits reports whether an address may be used.
func (g Guard) Permits(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	contains := func(p netip.Prefix) bool { return p.Contains(addr) }
	return slices.ContainsFunc(g.Allowed, contains) || addr.IsGlobalUnicast() && !addr.IsPrivate() && !slices.ContainsFunc(reserved(), contains)
}

// These bound the time for one address, so that the next one gets its turn, and for all. net/http does not cancel a
// dial together with its request.
const (
	dialTimeout  = 5 * time.Second
	maxAddresses = 4
)

// candidates returns the permitted addresses to try. IPv4 and IPv6 alternate, since one of them may be unreachable.
func (g Guard) candidates(addrs []netip.Addr) (chosen []netip.Addr) {
	var left []netip.Addr
	for _, addr := range addrs {
		if g.Permits(addr) {
			left = append(left, addr.Unmap())
		}
	}
	for next := 0; len(left) > 0 && len(chosen) < maxAddresses; {
		addr := left[next]
		chosen, left = append(chosen, addr), slices.Delete(left, next, next+1)
		next = max(0, slices.IndexFunc(left, func(other netip.Addr) bool { return other.Is4() != addr.Is4() }))
	}
	return chosen
}

// DialContext resolves a host once, and connects to one of its permitted addresses. A name that resolves differently
// a moment later therefore changes nothing.
func (g Guard) DialContext(ctx context.Context, network, address string) (conn net.Conn, err error) {
	if g.Resolve == nil {
		g.Resolve = net.DefaultResolver.LookupNetIP
	}
	if g.Dial == nil {
		g.Dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	literal, err := netip.ParseAddr(host)
	addrs := []netip.Addr{literal}
	if err != nil {
		if addrs, err = g.Resolve(ctx, "ip", host); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNoAddress, err)
		}
	}
	err = ErrNoAddress
	for _, addr := range g.candidates(addrs) {
		if conn, err = g.Dial(ctx, network, net.JoinHostPort(addr.String(), port)); err == nil || ctx.Err() != nil {
			break
		}
	}
	return conn, err
}
