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

func TestANICOnAVLANGetsBothAddressesAndTheMTU(t *testing.T) {
	nics := []hcp.NIC{{Address: "10.0.1.5/24", Gateway: "10.0.1.1", Address6: "fd00:1::5/64"}}
	if got := ipconfig(nics, 0); got != "ip=10.0.1.5/24,gw=10.0.1.1,ip6=fd00:1::5/64,gw6=fd00:1::1" {
		t.Errorf("ipconfig0 is %q", got)
	}
	const mac = "02:00:00:00:00:01"
	for template, want := range map[string]string{
		"virtio=" + mac + ",bridge=vmbr0,mtu=9000": "virtio=" + mac + ",bridge=vmbr0,mtu=1400,tag=12",
		"e1000e=" + mac: "e1000e=" + mac + ",bridge=vmbr0,tag=12",
	} {
		if got := nic(template, mac, "vmbr0:12", 1400); got != want {
			t.Errorf("the NIC is %q, want %q", got, want)
		}
	}
}
