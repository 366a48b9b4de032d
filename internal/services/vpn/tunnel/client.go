package tunnel

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Gateway is what a peer must know of its gateway.
type Gateway struct {
	PublicKey Key
	Endpoint  netip.AddrPort
	Address   netip.Addr // in the tunnel
	MTU       int        // of the tunnel
}

// Configuration returns the peer's file for wg-quick. Its owner adds the line with PrivateKey below the first.
func (p Peer) Configuration(g Gateway) string {
	var b strings.Builder
	fmt.Fprintf(&b, "[Interface]\nAddress = %s/32\nMTU = %d\n", p.Address, g.MTU)
	if p.Endpoint.IsValid() {
		fmt.Fprintln(&b, "ListenPort =", p.Endpoint.Port())
	}
	fmt.Fprintln(&b, "\n[Peer]\nPublicKey =", g.PublicKey)
	if p.PresharedKey != (Key{}) {
		fmt.Fprintln(&b, "PresharedKey =", p.PresharedKey)
	}
	routed := []netip.Prefix{netip.PrefixFrom(g.Address, 32)}
	for _, d := range p.Destinations {
		for _, cidr := range around(d.cidr, g.Endpoint.Addr()) {
			if !slices.Contains(routed, cidr) {
				routed = append(routed, cidr)
			}
		}
	}
	fmt.Fprintf(&b, "Endpoint = %s\nAllowedIPs = %s\nPersistentKeepalive = %d\n", g.Endpoint, List(routed), KeepaliveSeconds)
	return b.String()
}

// around keeps a peer from routing its endpoint into the tunnel. wg-quick does that itself only for a default route.
func around(cidr netip.Prefix, endpoint netip.Addr) (rest []netip.Prefix) {
	if cidr.Bits() == 0 || !cidr.Contains(endpoint) {
		return []netip.Prefix{cidr}
	}
	for bit := cidr.Bits(); bit < endpoint.BitLen(); bit++ {
		sibling := endpoint.As4()
		sibling[bit/8] ^= 0x80 >> (bit % 8)
		rest = append(rest, netip.PrefixFrom(netip.AddrFrom4(sibling), bit+1).Masked())
	}
	return rest
}

// List joins ranges with commas, as WireGuard and nftables read them.
func List(ranges []netip.Prefix) string {
	texts := make([]string, len(ranges))
	for i, r := range ranges {
		texts[i] = r.String()
	}
	return strings.Join(texts, ", ")
}
