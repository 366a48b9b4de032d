package vm

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestSSHArgumentsDistrustTheGuest(t *testing.T) {
	unusable := []string{"-oProxyCommand=id", "example.com", "127.0.0.1", "::ffff:127.0.0.1", "0.0.0.0", "169.254.1.1", "fe80::1", "2001:db8::1%$(id)"}
	for want, reported := range map[string][]string{"": nil, "2001:db8::5": {"2001:DB8::5"}, "10.0.0.5": {"2001:db8::5", "10.0.0.5", "10.0.0.4"}} {
		vm := hcp.VMView{ID: "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6001", Power: hcp.PowerRunning}
		for _, ip := range append(unusable, reported...) {
			vm.Addresses = append(vm.Addresses, hcp.Address{IP: ip})
		}
		args, err := sshArguments(vm, "", false)
		if want == "" && !hcp.IsCode(err, hcp.CodeConflict) || want != "" && (err != nil || args[len(args)-1] != want) {
			t.Errorf("with %q the arguments are %q (%v), want the destination %q", reported, args, err, want)
		}
	}
}

func TestSSHAvoidsANICThatTheGuestHasNotConfigured(t *testing.T) {
	nics := []hcp.NICView{{State: hcp.NICAttached}, {Network: "back", Address: "10.7.0.5", State: hcp.NICAttached}}
	for _, c := range []struct {
		reported []hcp.Address
		want     string
	}{
		{nil, "10.7.0.5"},
		{[]hcp.Address{{IP: "10.0.0.4"}}, "10.0.0.4"},
		{[]hcp.Address{{IP: "172.17.0.1"}, {IP: "10.7.0.5"}}, "10.7.0.5"},
	} {
		if got, _ := sshAddress(hcp.VMView{NICs: nics, Addresses: c.reported}); got.String() != c.want {
			t.Errorf("with %v the address is %s, want %s", c.reported, got, c.want)
		}
	}
}

// NW9: vm ssh could not connect to a floating IP.
func TestSSHUsesTheFloatingIPOnlyOnRequest(t *testing.T) {
	vm := hcp.VMView{ID: "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6001", Power: hcp.PowerRunning, Addresses: []hcp.Address{{IP: "10.0.1.2"}}}
	if _, err := sshArguments(vm, "", true); !hcp.IsCode(err, hcp.CodeConflict) {
		t.Errorf("without a floating IP, --public gives %v", err)
	}
	vm.FloatingIPs = []string{"203.0.113.10", "2001:db8::10"}
	for isPublic, want := range map[bool]string{false: "10.0.1.2", true: "203.0.113.10"} {
		if args, err := sshArguments(vm, "", isPublic); err != nil || args[len(args)-1] != want {
			t.Errorf("with --public=%t the arguments are %q (%v), want the destination %s", isPublic, args, err, want)
		}
	}
}
