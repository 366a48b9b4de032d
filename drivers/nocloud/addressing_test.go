package nocloud

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// dualStack is a NIC on the n-th subnet.
func dualStack(on, n string) hcp.NIC {
	return hcp.NIC{Network: hcp.NetworkID(hcp.FormatID(hcp.IDKindOf("subnet"), [16]byte{6: 0x70, 8: 0x80})), On: on, MAC: "02:00:00:00:00:0" + n, MTU: 1400,
		Address: "10.0." + n + ".5/24", Gateway: "10.0." + n + ".1", Address6: "fd00:" + n + "::5/64", DNS: []string{"10.0.0.53"}}
}

func TestNICsOnSubnetsShareOneDefaultRoutePerIPVersion(t *testing.T) {
	ovn, vlan, plain := dualStack(hcp.OnOVN, "1"), dualStack("br0:12", "2"), hcp.NIC{On: "default", MAC: "02:00:00:00:00:03"}
	const head, dns = "    match:\n      macaddress: \"02:00:00:00:00:0", "    nameservers:\n      addresses: [\"10.0.0.53\"]\n"
	for want, nics := range map[string][]hcp.NIC{
		`  nic0:
` + head + `1"
    dhcp4: true
    dhcp6: true
    accept-ra: true
    mtu: 1400
  nic1:
` + head + `2"
    accept-ra: false
    mtu: 1400
    addresses:
      - "10.0.2.5/24"
      - "fd00:2::5/64"
` + dns + `  nic2:
` + head + `3"
    dhcp4: true
    dhcp4-overrides:
      use-routes: false
`: {ovn, vlan, plain},
		`  nic0:
` + head + `2"
    accept-ra: false
    mtu: 1400
    addresses:
      - "10.0.2.5/24"
      - "fd00:2::5/64"
    gateway4: "10.0.2.1"
    gateway6: "fd00:2::1"
` + dns + `  nic1:
` + head + `1"
    accept-ra: false
    mtu: 1400
    addresses:
      - "10.0.1.5/24"
      - "fd00:1::5/64"
` + dns: {vlan, ovn},
		`  nic0:
` + head + `3"
    dhcp4: true
  nic1:
` + head + `1"
    dhcp6: true
    accept-ra: true
    mtu: 1400
    addresses:
      - "10.0.1.5/24"
` + dns: {plain, ovn},
	} {
		if got := string(NetworkConfig(drivers.Spec{NICs: nics})); got != "version: 2\nethernets:\n"+want {
			t.Errorf("the configuration is\n%s\nwant\n%s", got, want)
		}
	}
}

func TestWindowsGetsBothAddressesAndTheMTU(t *testing.T) {
	for on, want := range map[string]string{
		hcp.OnOVN: `      - type: dhcp
      - type: static6
        address: "fd00:1::5/64"
        gateway: "fd00:1::1"
        dns_nameservers: ["10.0.0.53"]
`,
		"br0:12": `      - type: static
        address: "10.0.1.5/24"
        gateway: "10.0.1.1"
        dns_nameservers: ["10.0.0.53"]
      - type: static6
        address: "fd00:1::5/64"
        gateway: "fd00:1::1"
`} {
		got := string(NetworkConfig(drivers.Spec{OS: hcp.OSWindows, NICs: []hcp.NIC{dualStack(on, "1")}}))
		if !strings.HasSuffix(got, "    mtu: 1400\n    subnets:\n"+want) {
			t.Errorf("on %s, the configuration is\n%s", on, got)
		}
	}
}
