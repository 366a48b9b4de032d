package network

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// The options of a provider that keep VPCs from destinations outside.
const (
	OptionDenied  = "denied_destinations"
	OptionAllowed = "allowed_destinations"
)

// DNSPort is the port at which the operator's resolvers are never denied.
const DNSPort = 53

// maxDestinations limits each option, because every VPC has flows for each of its CIDRs.
const maxDestinations = 100

func destinationsOf(options map[string]string, name string) (cidrs []netip.Prefix, err error) {
	invalid := func(format string, args ...any) error {
		return hcp.InvalidField("/options/"+name, "invalid_option", "the option "+name+" "+fmt.Sprintf(format, args...))
	}
	items := itemsOf(options[name])
	if len(items) > maxDestinations {
		return nil, invalid("can have at most %d CIDRs", maxDestinations)
	}
	for _, item := range items {
		cidr, err := netip.ParsePrefix(HostCIDR(item))
		switch {
		case err != nil || cidr.Addr().Is4In6():
			return nil, invalid("must be CIDRs or IP addresses, separated by commas, but has %q", item)
		case cidr != cidr.Masked():
			return nil, invalid("has host bits set in %s; use %s for the network", cidr, cidr.Masked())
		}
		cidrs = append(cidrs, cidr)
	}
	return cidrs, nil
}

// HostCIDR returns the CIDR of a single address, and any other text as it is. It leaves out 0.0.0.0 and ::, which may
// mean every address.
func HostCIDR(text string) string {
	if ip, err := netip.ParseAddr(text); err == nil && ip.Zone() == "" && !ip.IsUnspecified() {
		return netip.PrefixFrom(ip, ip.BitLen()).String()
	}
	return text
}

// Denies reports whether the operator drops a packet that leaves a VPC for the public network.
func (s Settings) Denies(p Packet, destination netip.Addr) bool {
	has := func(cidr netip.Prefix) bool { return cidr.Contains(destination) }
	isQuery := (p.Protocol == ProtocolTCP || p.Protocol == ProtocolUDP) && p.Port == DNSPort
	switch {
	case isQuery && slices.Contains(s.DNS, destination):
		return false
	case p.Protocol == ProtocolICMPv4 && destination.Is4() && slices.Contains(ICMPReplies(true), p.ICMPType):
		return false
	case p.Protocol == ProtocolICMPv6 && destination.Is6() && slices.Contains(ICMPReplies(false), p.ICMPType):
		return false
	}
	return slices.ContainsFunc(s.Denied, has) && !slices.ContainsFunc(s.Allowed, has)
}

// ICMPReplies returns the types that may go to a denied destination: the echo reply, and the errors that its own
// connections depend on.
func ICMPReplies(is4 bool) []uint8 {
	if is4 {
		return []uint8{0, 3, 11}
	}
	return []uint8{1, 2, 3, 129}
}
