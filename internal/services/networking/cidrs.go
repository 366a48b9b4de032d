package networking

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// parseCIDR refuses host bits instead of clearing them, because 10.0.0.5/8 is more likely a mistake than a network.
func parseCIDR(field, text string) (netip.Prefix, error) {
	cidr, err := netip.ParsePrefix(strings.TrimSpace(text))
	switch {
	case err != nil || cidr.Addr().Is4In6():
		return cidr, hcp.InvalidField("/"+field, "invalid_cidr", field+" must be a CIDR such as 10.0.0.0/16 or fd00:1::/48")
	case cidr != cidr.Masked():
		return cidr, hcp.AsError(hcp.InvalidField("/"+field, "invalid_cidr", field+" has host bits set")).
			WithHint(fmt.Sprintf("use %s for the network", cidr.Masked()))
	}
	return cidr, nil
}

// admitCIDRs normalizes the CIDRs of a VPC or a subnet. An IPv6 prefix has from shortest6 to 64 bits.
func admitCIDRs(cidr, cidr6 *string, shortest6 int) error {
	first, err := admitRange("cidr", cidr, shortest6)
	if err != nil || *cidr6 == "" {
		return err
	}
	second, err := admitRange("ipv6_cidr", cidr6, shortest6)
	if err == nil && (first.Addr().Is6() || second.Addr().Is4()) {
		return hcp.InvalidField("/ipv6_cidr", "invalid_cidr", "for both IP versions, cidr must be IPv4 and ipv6_cidr must be IPv6; for one, set only cidr")
	}
	return err
}

func admitRange(field string, text *string, shortest6 int) (netip.Prefix, error) {
	cidr, err := parseCIDR(field, *text)
	if err != nil {
		return cidr, err
	}
	var why string
	switch bits := cidr.Bits(); {
	case cidr.Addr().Is4() && (bits < 8 || bits > 29):
		why = "must have a prefix length from /8 to /29"
	case cidr.Addr().Is6() && bits != 64 && shortest6 == 64:
		why = "must have the prefix length /64"
	case cidr.Addr().Is6() && (bits < shortest6 || bits > 64):
		why = fmt.Sprintf("must have a prefix length from /%d to /64", shortest6)
	case slices.ContainsFunc(reservedRanges(), cidr.Overlaps):
		why = "must not contain loopback, link-local, multicast or reserved addresses"
	default:
		*text = cidr.String()
		return cidr, nil
	}
	return cidr, hcp.InvalidField("/"+field, "invalid_cidr", field+" "+why)
}

func reservedRanges() []netip.Prefix {
	return prefixes("0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::/8", "fe80::/10", "ff00::/8")
}

// prefixes parses validated CIDRs, and skips empty ones.
func prefixes(texts ...string) (cidrs []netip.Prefix) {
	for _, text := range texts {
		if cidr, err := netip.ParsePrefix(text); err == nil {
			cidrs = append(cidrs, cidr)
		}
	}
	return cidrs
}

// admitAddress normalizes an IP address.
func admitAddress(field string, text *string) error {
	ip, err := netip.ParseAddr(strings.TrimSpace(*text))
	if err != nil || ip.Zone() != "" {
		return hcp.InvalidField("/"+field, "invalid_address", field+" must be an IP address such as 10.0.0.5")
	}
	*text = ip.Unmap().String()
	return nil
}
