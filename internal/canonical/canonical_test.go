package canonical

import (
	"testing"

	"github.com/lotuscloud/hcp"
)

// S1: addresses were stored and compared as they were typed.
func TestIP(t *testing.T) {
	for text, want := range map[string]string{
		"2001:DB8:0:0::0010": "2001:db8::10", "2001:0DB8::/64": "2001:db8::/64", "::FFFF:10.0.0.5": "10.0.0.5",
		"::ffff:a00:0/120": "10.0.0.0/24", "10.0.0.5/24": "10.0.0.5/24", "010.0.0.5": "010.0.0.5", "": "",
	} {
		if got := IP(text); got != want {
			t.Errorf("IP(%q) = %q, want %q", text, got, want)
		}
	}
}

// S1: one cluster could be registered twice, which counted its capacity twice.
func TestSameCluster(t *testing.T) {
	for _, c := range []struct {
		driver, a, b string
		want         bool
	}{
		{"proxmox", "https://pve1,https://pve2", " HTTPS://PVE2.:8006/", true},
		{"proxmox", "https://[2001:DB8:0::1]", "https://[2001:db8::1]:8006", true},
		{"proxmox", "https://pve1", "https://pve1:443", false},
		{"proxmox", "https://pve1,", "https://pve2,", false},
		{"vsphere", "https://vc/sdk", "https://VC:443", true},
		{"libvirt", "qemu:///system", "qemu+unix:///system?socket=/run/libvirt//libvirt-sock&name=x", true},
		{"libvirt", "qemu:///system", "qemu:///system?socket=/run/other", false},
		{"libvirt", "qemu+ssh://root@kvm1/system", "qemu+ssh://hcp@KVM1:22/system", true},
		{"libvirt", "qemu+ssh://kvm1/system", "qemu+ssh://kvm1:2222/system", false},
	} {
		a, b := hcp.Cluster{Driver: c.driver, Endpoint: c.a}, hcp.Cluster{Driver: c.driver, Endpoint: c.b}
		if got := SameCluster(a, b); got != c.want {
			t.Errorf("SameCluster(%q, %q) = %t", c.a, c.b, got)
		}
	}
	first := hcp.Cluster{Driver: "vsphere", Endpoint: "https://vc", Options: map[string]string{"cluster": "C1"}}
	second := hcp.Cluster{Driver: "vsphere", Endpoint: "https://vc", Options: map[string]string{"cluster": "C2"}}
	if SameCluster(first, second) {
		t.Error("two clusters of one vCenter are taken for one")
	}
}
