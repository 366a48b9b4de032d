package hcp_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestACardKeepsItsMACAndTakesOnlyAddressesOfItsNetwork(t *testing.T) {
	n := hcp.Network{ID: "net_1", Name: "back", CIDR: "10.7.0.0/24", Gateway: "10.7.0.1", On: map[hcp.ClusterID]string{"cl_1": "vmbr1"}}
	card, err := n.Card("vm_1", 1, "cl_1", "10.7.0.5")
	if err != nil || card.Address != "10.7.0.5/24" || card.IP() != "10.7.0.5" || card.On != "vmbr1" {
		t.Fatalf("the card is %+v, %v", card, err)
	}
	if again, _ := n.Card("vm_1", 1, "cl_1", ""); again.MAC != card.MAC || again.IP() != "" {
		t.Errorf("the same card is %+v", again)
	}
	if other, _ := n.Card("vm_1", 0, "cl_1", ""); other.MAC == card.MAC {
		t.Error("two cards have one MAC")
	}
	if none, err := n.Card("vm_1", 1, "cl_2", ""); none != nil || err != nil {
		t.Errorf("a cluster without the network gives %+v, %v", none, err)
	}
	for _, bad := range []string{"x", "10.7.0.0", "10.7.0.1", "10.7.0.255", "10.8.0.5", "fe80::1"} {
		if _, err := n.Card("vm_1", 0, "cl_1", bad); !hcp.IsCode(err, hcp.CodeInvalidRequest) {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

func TestTwoNetworksOnOneWireShareNoAddresses(t *testing.T) {
	// One bridge was published under two names with one range, and two VMs had one address.
	on := func(cidr, cluster, wire string) hcp.Network {
		return hcp.Network{CIDR: cidr, On: map[hcp.ClusterID]string{hcp.ClusterID(cluster): wire, "cl_9": "of " + wire + cidr}}
	}
	back := on("10.7.0.0/24", "cl_1", "vmbr1")
	for _, c := range []struct {
		other hcp.Network
		want  bool
	}{
		{on("10.7.0.0/25", "cl_1", "vmbr1"), true}, {on("10.8.0.0/24", "cl_1", "vmbr1"), false}, {on("", "cl_1", "vmbr1"), false},
		{on("10.7.0.0/25", "cl_1", "vmbr2"), false}, {on("10.7.0.0/25", "cl_2", "vmbr1"), false},
	} {
		if got := back.Overlaps(c.other); got != c.want {
			t.Errorf("%+v: %t", c.other, got)
		}
	}
}
