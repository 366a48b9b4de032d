package network

import (
	"cmp"
	"net/netip"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Settings are the options that every network provider has.
type Settings struct {
	MTU int          // option mtu
	DNS []netip.Addr // option dns_servers, for subnets without their own
	// Denied and Allowed are the options denied_destinations and allowed_destinations. See Denies.
	Denied, Allowed []netip.Prefix
}

// SettingsOf validates and returns the shared options of a provider.
func SettingsOf(options map[string]string) (s Settings, err error) {
	if s.MTU, err = strconv.Atoi(cmp.Or(options["mtu"], "1400")); err != nil || s.MTU < 1280 || s.MTU > 9000 {
		return s, hcp.InvalidField("/options/mtu", "invalid_option", "the option mtu must be a number from 1280 to 9000")
	}
	for _, server := range itemsOf(options["dns_servers"]) {
		ip, err := netip.ParseAddr(server)
		if err != nil || ip.Zone() != "" {
			return s, hcp.InvalidField("/options/dns_servers", "invalid_option", "the option dns_servers must be IP addresses, separated by commas")
		}
		s.DNS = append(s.DNS, ip.Unmap())
	}
	if s.Denied, err = destinationsOf(options, OptionDenied); err != nil {
		return s, err
	}
	s.Allowed, err = destinationsOf(options, OptionAllowed)
	return s, err
}

func itemsOf(option string) []string {
	return strings.FieldsFunc(option, func(r rune) bool { return r == ',' || r == ' ' })
}

// VLAN bridges a subnet to a VLAN, so that VMs without port security can join it on clusters that do not run OVN.
type VLAN struct {
	Subnet  string                   `json:"subnet"`
	Project hcp.ProjectID            `json:"project"`
	ID      int                      `json:"vlan"`
	On      map[hcp.ClusterID]string `json:"on"` // as hcp.Network.On
}
