package dnszones

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestWhichAddressOfAVMIsPublished(t *testing.T) {
	known := hcp.Known{
		VM:       hcp.VM{Lifecycle: hcp.LifecycleActive, Power: hcp.PowerRunning, NICs: []hcp.NIC{{}}},
		Observed: &hcp.Observed{Addresses: []hcp.Address{{IP: "127.0.0.1"}, {IP: "169.254.1.1"}, {IP: "fe80::1"}, {IP: "192.0.2.7"}, {IP: "2001:db8::7"}}},
	}
	expect := func(when, v4, v6 string) {
		t.Helper()
		if got4, got6 := addressOfVM(known, true).String(), addressOfVM(known, false).String(); got4 != v4 || got6 != v6 {
			t.Errorf("%s: %s and %s, want %s and %s", when, got4, got6, v4, v6)
		}
	}
	expect("reported", "192.0.2.7", "2001:db8::7")
	known.VM.Ref, known.Reachability = &hcp.ProviderRef{}, &hcp.Reachability{}
	expect("the cluster is unreachable", "192.0.2.7", "2001:db8::7")
	known.VM.NICs = append(known.VM.NICs, hcp.NIC{Address: "10.0.1.5/24"})
	expect("a static address", "10.0.1.5", "2001:db8::7")
	known.VM.Power = hcp.PowerStopped
	expect("stopped", "10.0.1.5", "invalid IP")
	known.VM.NICs[1].Address6 = "fd00::5/64"
	expect("dual stack", "10.0.1.5", "fd00::5")
}
