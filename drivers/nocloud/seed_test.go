package nocloud

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Only the first card ever had a gateway, and one of IPv6 was written as one of IPv4.
func TestAGuestHasOneWayOutOfEachIPVersion(t *testing.T) {
	got := string(NetworkConfig(drivers.Spec{NICs: []hcp.NIC{
		{Address: "10.1.0.5/24"},
		{Address: "10.2.0.5/24", Gateway: "10.2.0.1", DNS: []string{"10.2.0.2"}},
		{Address: "10.3.0.5/24", Gateway: "10.3.0.1"},
		{Address: "fd00::5/64", Gateway: "fd00::1", DNS: []string{"fd00::"}},
	}}))
	for text, want := range map[string]int{"gateway": 2, `gateway4: "10.2.0.1"`: 1, `gateway6: "fd00::1"`: 1, `["fd00::"]`: 1} {
		if n := strings.Count(got, text); n != want {
			t.Errorf("%s stands %d times in\n%s", text, n, got)
		}
	}
}

// N16: without keys and user data, the seed had a bare header, which cloud-init's schema rejects.
func TestDefaultUserDataIsAMapping(t *testing.T) {
	for want, keys := range map[string][]string{
		"#cloud-config\n{}\n": nil,
		"#cloud-config\nssh_authorized_keys:\n  - \"ssh-ed25519 AAAA\"\n": {"ssh-ed25519 AAAA\n"},
	} {
		if got := string(cloudConfig(drivers.Spec{SSHKeys: keys})); got != want {
			t.Errorf("the user data is %q, want %q", got, want)
		}
	}
}
