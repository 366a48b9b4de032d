package libvirt

import (
	"slices"
	"testing"

	"libvirt.org/go/libvirtxml"
)

// N7: a VLAN tag was taken for a part of the network's name, and bridges were unknown.
func TestNetworkNamesResolveByLibvirtVersion(t *testing.T) {
	var networks []libvirtxml.Network
	for _, def := range []string{
		"<name>default</name><forward mode='nat'/><bridge name='virbr0'/>",
		"<name>a:1</name>",
		"<name>wrapped</name><forward mode='bridge'/><bridge name='br0'/>",
		"<name>macvtap</name><forward mode='bridge'><interface dev='eth0'/></forward>",
		"<name>ovs</name><forward mode='bridge'/><bridge name='ovs0'/><virtualport type='openvswitch'/><portgroup name='web'/>",
	} {
		var n libvirtxml.Network
		if err := n.Unmarshal("<network>" + def + "</network>"); err != nil {
			t.Fatal(err)
		}
		networks = append(networks, n)
	}
	const v9, v11 = 9_000_000, 11_000_000
	on := func(version uint64) hostNetworks {
		return newHostNetworks(version, networks, []string{"br0", "virbr0"})
	}
	for _, c := range []struct {
		version uint64
		name    string
		want    attachment // The zero value means refused.
	}{
		{v9, "br0", attachment{bridge: "br0"}},
		{v9, "a:1", attachment{network: "a:1"}},
		{v9, "ovs:12", attachment{network: "ovs", vlan: 12, takesVLAN: true}},
		{v9, "ovs:web", attachment{network: "ovs", portgroup: "web"}},
		{v11, "br0:12", attachment{bridge: "br0", vlan: 12, takesVLAN: true}},
		{v11, "wrapped:4094", attachment{network: "wrapped", vlan: 4094, takesVLAN: true}},
		{version: v9, name: "br0:12"}, {version: v9, name: "wrapped:12"}, {version: v9, name: "virbr0"},
		{version: v9, name: "ovs:0"}, {version: v9, name: "ovs:4095"}, {version: v9, name: "ovs:db"},
		{version: v11, name: "default:12"}, {version: v11, name: "macvtap:12"},
	} {
		got, err := on(c.version).resolve(c.name)
		if (err != nil) != (c.want == attachment{}) || err == nil && got != c.want {
			t.Errorf("%s on %s is %+v, %v; want %+v", c.name, dotted(c.version), got, err, c.want)
		}
	}
	if _, untagged := networkNames([]hostNetworks{on(v11), on(v9)}); !slices.Equal(untagged, []string{"a:1", "default", "macvtap", "ovs:web"}) {
		t.Errorf("with one new host, the untagged networks are %v", untagged)
	}
}
