package proxmox

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Only the first card ever had a gateway, and one of IPv6 was written as one of IPv4.
func TestAGuestHasOneWayOutOfEachIPVersion(t *testing.T) {
	got := seed{}.wanted(config{}, drivers.Spec{Networks: make([]string, 4), NICs: []hcp.NIC{
		{Address: "10.1.0.5/24"},
		{Address: "10.2.0.5/24", Gateway: "10.2.0.1", DNS: []string{"10.2.0.2"}},
		{Address: "10.3.0.5/24", Gateway: "10.3.0.1"},
		{Address: "fd00::5/64", Gateway: "fd00::1", DNS: []string{"fd00::"}},
	}})
	for key, want := range map[string]string{"ipconfig0": "ip=10.1.0.5/24", "ipconfig1": "ip=10.2.0.5/24,gw=10.2.0.1", "ipconfig2": "ip=10.3.0.5/24",
		"ipconfig3": "ip6=fd00::5/64,gw6=fd00::1", "nameserver": "10.2.0.2 fd00::"} {
		if got.Get(key) != want {
			t.Errorf("%s is %q, want %q", key, got.Get(key), want)
		}
	}
}
