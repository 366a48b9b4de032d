package ovn

import (
	"math/rand/v2"
	"net/netip"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
)

// An address of a VPC that is in none of its subnets matches the default route, where only the VPC's own sources get NAT.
func TestAPeerDoesNotReachThePublicNetwork(t *testing.T) {
	testenv.NeedTools(t, "ovn-trace")
	central := ovntest.Start(t)
	r := &randomCloud{cloud: &cloud{Central: central, provider: openProvider(t, configOf(central)), t: t}, Rand: rand.New(rand.NewPCG(1, 1))}
	public := network.VPC{ID: "vpc_public", CIDRs: prefixesOf("10.0.0.0/16", "fd00::/48"), Uplinks: []network.Uplink{
		{Address: cidr("192.0.2.10/24"), Gateway: ip("192.0.2.1")}, {Address: cidr("2001:db8::10/64"), Gateway: ip("2001:db8::1")}}}
	isolated := network.VPC{ID: "vpc_isolated", CIDRs: prefixesOf("10.1.0.0/16", "fd00:1::/48")}
	for _, side := range []struct {
		own, peer network.VPC
		subnet    []netip.Prefix
	}{
		{isolated, public, prefixesOf("10.1.1.0/24", "fd00:1:0:1::/64")},
		{public, isolated, prefixesOf("10.0.1.0/24", "fd00:0:0:1::/64")},
	} {
		subnet := network.Subnet{ID: "subnet_" + side.own.ID, VPC: side.own.ID, CIDRs: side.subnet}
		r.put(side.own)
		r.put(subnet)
		r.put(network.Peering{ID: "peering_" + side.own.ID, VPC: side.own.ID, Peer: side.peer.ID,
			CIDRs: side.own.CIDRs, PeerCIDRs: side.peer.CIDRs})
		r.addVM(subnet, 10, nil)
		vm := r.vms[len(r.vms)-1]
		vm.Ports[0].Secured = false
		r.put(vm)
	}
	for to, want := range map[string]string{"10.0.1.10": "port1", "fd00:0:0:1::a": "port1", "10.0.9.9": "", "fd00:0:0:9::9": ""} {
		if got, output := r.receiverInOVN(r.vms[0].Ports[0], ip(to), network.Packet{Protocol: network.ProtocolUDP, Port: 9}); got != want {
			t.Errorf("a packet for %s reaches %q, want %q:\n%s", to, got, want, output)
		}
	}
}

func prefixesOf(v4, v6 string) []netip.Prefix { return []netip.Prefix{cidr(v4), cidr(v6)} }
