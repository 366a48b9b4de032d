package nocloud

import (
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// IPConfig is how a guest configures one IP version of a NIC. The zero value leaves that version alone.
type IPConfig struct {
	DHCP bool
	// Address is static, with the length of its prefix. Gateway is set if the default route uses this NIC.
	Address, Gateway string
}

// Addressing returns the configuration of the i-th NIC. The default route of each IP version uses the first NIC that
// offers one. A NIC on OVN uses DHCP if it is that NIC. Otherwise its address is static, because OVN offers a default
// route on every port, and many guests cannot be told to ignore it.
func Addressing(nics []hcp.NIC, i int) (v4, v6 IPConfig) {
	v4, v6 = offered(nics[i])
	for _, earlier := range nics[:i] {
		earlier4, earlier6 := offered(earlier)
		if earlier4.DHCP || earlier4.Gateway != "" {
			v4.Gateway = ""
		}
		if earlier6.Gateway != "" {
			v6.Gateway = ""
		}
	}
	for _, c := range []*IPConfig{&v4, &v6} {
		if nics[i].On == hcp.OnOVN && c.Gateway != "" {
			*c = IPConfig{DHCP: true}
		}
	}
	return v4, v6
}

// offered returns the static configuration that the NIC would have alone.
func offered(n hcp.NIC) (v4, v6 IPConfig) {
	own := IPConfig{DHCP: n.Address == "", Address: n.Address}
	if !own.DHCP {
		own.Gateway = n.Gateway
	}
	if n.Is6() {
		return IPConfig{}, own
	}
	if prefix, err := netip.ParsePrefix(n.Address6); err == nil {
		v6 = IPConfig{Address: n.Address6, Gateway: prefix.Masked().Addr().Next().String()}
	}
	return own, v6
}

// followsSubnet reports whether a NIC on a subnet has taken the IPv4 default route before the i-th NIC.
func followsSubnet(nics []hcp.NIC, i int) bool {
	return slices.ContainsFunc(nics[:i], func(n hcp.NIC) bool { return n.IsOnSubnet() && !n.Is6() })
}
