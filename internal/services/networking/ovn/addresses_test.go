package ovn

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func TestTheAddressesOfPortsAndFloatingIPsAreListed(t *testing.T) {
	c := startCloud(t)
	want := []network.AddressUse{{Owner: "fip_t", Address: c.object("fip_t").(network.FloatingIP).Address}}
	for _, port := range c.object("vm_t").(network.VM).Ports {
		for _, ip := range port.Addresses {
			want = append(want, network.AddressUse{Owner: "vm_t", Subnet: port.Subnet, Address: ip})
		}
	}
	got, err := c.Addresses(t.Context())
	for _, use := range want {
		if !slices.Contains(got, use) {
			t.Errorf("%v lacks %v: %v", got, use, err)
		}
	}
}
