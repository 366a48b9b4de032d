package canonical

import "testing"

func TestEndpoint(t *testing.T) {
	for _, c := range [][3]string{
		{"proxmox", "https://pve1:8006/api2/json", "https://pve1:8006"},
		{"proxmox", "pve1:8006,https://[fd00::1]:8006/#v1:0:=qemu%2F100", "https://pve1:8006,https://[fd00::1]:8006"},
		{"vsphere", "https://vc.example/ui/app/vm;nav=h/urn:vmomi:VirtualMachine:vm-1/summary", "https://vc.example"},
		{"hyperv", "hv1.example,hv2:5986/wsman", "https://hv1.example,https://hv2:5986"},
		{"hyperv", "https://hv1:5986/WSMan?PSVersion=5.1.20348.2849", "https://hv1:5986"},
		{"vsphere", "vc.example", "https://vc.example"},
		{"vsphere", "vc.example/sdk", "https://vc.example"},
	} {
		if got := Endpoint(c[0], c[1]); got != c[2] {
			t.Errorf("%s: got %s, want %s", c[1], got, c[2])
		}
	}
	for _, c := range [][2]string{
		{"proxmox", "https://a/, https://b"}, {"proxmox", "http://pve1"}, {"proxmox", "https://proxy/pve"}, {"proxmox", "root:pw@pve1"},
		{"vsphere", "https://vc.example/sdk"}, {"libvirt", "host"},
		{"hyperv", "https://hv1:5986/wsman"}, {"hyperv", "http://hv1:5985/wsman"},
	} {
		if got := Endpoint(c[0], c[1]); got != c[1] {
			t.Errorf("%s was changed to %s", c[1], got)
		}
	}
}
