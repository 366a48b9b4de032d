package ovn

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func TestANICOnAVLANIsAMemberOfItsGroupsAndKeepsItsTraffic(t *testing.T) {
	c, trace := startWithClient(t)
	const mac = "52:54:00:00:00:0b"
	c.put(network.SecurityGroup{ID: "sg_vlan"})
	rule := network.Rule{Egress: true, Protocol: "any", Group: "sg_vlan"}
	c.put(network.SecurityGroup{ID: "sg_client", RestrictEgress: true, Rules: []network.Rule{rule}})
	// Like the bridge to the VLAN, this port gets the packets for unknown MAC addresses.
	c.put(network.VM{ID: "vm_bridge", Ports: []network.Port{{ID: "bridge", Subnet: "subnet_front_t", MAC: "52:54:00:00:00:0c"}}})
	vm := network.VM{ID: "vm_vlan", Ports: []network.Port{{ID: "vlan", Subnet: "subnet_front_t", MAC: mac, IsOnVLAN: true,
		Addresses: []netip.Addr{ip("10.0.1.11"), ip("fd00:0:0:1::b")}, Secured: true}}}
	for _, groups := range [][]string{nil, {"sg_vlan"}, nil} {
		vm.Ports[0].Groups = groups
		c.put(vm)
		for from, to := range map[string]string{"10.0.1.10": "10.0.1.11", "fd00:0:0:1::a": "fd00:0:0:1::b"} {
			got := trace(mac, microflow(network.Packet{Protocol: network.ProtocolTCP, Port: 22}, ip(from), ip(to)))
			if strings.Contains(got, `output("bridge")`) != slices.Contains(groups, "sg_vlan") {
				t.Errorf("with the groups %v, a packet to %s takes this way: %s", groups, to, got)
			}
		}
	}
}
