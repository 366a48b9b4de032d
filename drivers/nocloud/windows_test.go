package nocloud

import (
	"maps"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// cloudbase-init failed on the DHCP entry without a MAC address, and before 1.1.5 also on the
// list of keys and on version 2 of the network configuration.
func TestWindowsSeedUsesTheFormsOfCloudbaseInit(t *testing.T) {
	const meta = "instance-id: \"vm_1\"\nlocal-hostname: \"web\"\n"
	for name, c := range map[string]struct {
		spec drivers.Spec
		want map[string]string
	}{
		"DHCP": {drivers.Spec{NICs: []hcp.NIC{{MAC: "02:00:00:00:00:01"}}}, map[string]string{"meta-data": meta}},
		"static": {
			drivers.Spec{SSHKeys: []string{"ssh-ed25519 AAAA\n"}, UserData: []byte("#ps1\r\n"), NICs: []hcp.NIC{
				{MAC: "02:00:00:00:00:0A", Address: "10.1.0.5/24", Gateway: "10.1.0.1", DNS: []string{"10.1.0.2"}},
				{MAC: "02:00:00:00:00:0B"},
				{MAC: "02:00:00:00:00:0C", Address: "fd00::5/64"},
			}},
			map[string]string{
				"meta-data": meta + "public-keys:\n  key0:\n    openssh-key: \"ssh-ed25519 AAAA\"\n",
				"user-data": "#ps1\r\n",
				"network-config": `version: 1
config:
  - type: physical
    name: nic0
    mac_address: "02:00:00:00:00:0a"
    subnets:
      - type: static
        address: "10.1.0.5/24"
        gateway: "10.1.0.1"
        dns_nameservers: ["10.1.0.2"]
  - type: physical
    name: nic2
    mac_address: "02:00:00:00:00:0c"
    subnets:
      - type: static6
        address: "fd00::5/64"
`},
		},
	} {
		c.spec.VM, c.spec.Hostname, c.spec.OS = "vm_1", "web", hcp.OSWindows
		iso, err := ISO(c.spec)
		if err != nil {
			t.Fatal(err)
		}
		_, files := readTree(t, iso, 2)
		if !maps.EqualFunc(files, c.want, func(got []byte, want string) bool { return string(got) == want }) {
			t.Errorf("%s: the seed has %s, want %s", name, files, c.want)
		}
	}
}
