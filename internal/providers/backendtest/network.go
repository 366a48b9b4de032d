package backendtest

import (
	"net/netip"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// Network is the fixture of a network provider. It is a dual-stack VPC with an uplink and every type of object.
func Network(installation string) Fixture {
	ip, cidr := netip.MustParseAddr, netip.MustParsePrefix
	id := func(prefix string) string { return prefix + "_" + installation }
	port := func(subnet, mac string, addresses ...netip.Addr) network.Port {
		return network.Port{ID: hcp.PortID(hcp.VMID(id("vm")), mac), Subnet: subnet, MAC: mac, Addresses: addresses}
	}
	vpc := network.VPC{ID: id("vpc"), CIDRs: []netip.Prefix{cidr("10.0.0.0/16"), cidr("fd00::/56")}, Uplinks: []network.Uplink{
		{Address: cidr("192.0.2.10/24"), Gateway: ip("192.0.2.1")},
		{Address: cidr("2001:db8::10/64"), Gateway: ip("2001:db8::1")},
	}}
	front := network.Subnet{ID: id("subnet_front"), VPC: vpc.ID, CIDRs: []netip.Prefix{cidr("10.0.1.0/24"), cidr("fd00:0:0:1::/64")}}
	back := network.Subnet{ID: id("subnet_back"), VPC: vpc.ID, CIDRs: []netip.Prefix{cidr("10.0.2.0/24")}}
	admin := network.SecurityGroup{ID: id("sg_admin"), RestrictEgress: true}
	web := network.SecurityGroup{ID: id("sg_web"), Rules: []network.Rule{
		{Protocol: "tcp", FirstPort: 80, LastPort: 80, CIDR: cidr("0.0.0.0/0")},
		{Protocol: "any", Group: admin.ID},
	}}
	secured, open := port(front.ID, "52:54:00:00:00:01", ip("10.0.1.5"), ip("fd00:0:0:1::5")), port(back.ID, "52:54:00:00:00:02", ip("10.0.2.5"))
	secured.Secured, secured.Groups, secured.IngressMbps = true, []string{web.ID}, 100
	vm := network.VM{ID: id("vm"), Ports: []network.Port{secured, open}}
	floating := network.FloatingIP{ID: id("fip"), VPC: vpc.ID, Address: ip("192.0.2.20"), Target: ip("10.0.1.5")}
	balancer := network.LoadBalancer{
		ID: id("lb"), VPC: vpc.ID, Addresses: []netip.Addr{ip("10.0.1.100"), ip("192.0.2.21")},
		Listeners:      []network.Listener{{Protocol: "tcp", Port: 80, MemberPort: 8080}, {Protocol: "udp", Port: 53, MemberPort: 53}},
		Members:        []network.Member{{Address: ip("10.0.1.5"), Port: secured.ID, Prober: ip("10.0.1.254")}},
		HealthInterval: 5, HealthFailures: 3,
	}
	f := Fixture{Objects: []backend.Object{vpc, front, back, admin, web, vm, floating, balancer}}

	web.Rules = []network.Rule{web.Rules[1], {Egress: true, Protocol: "udp", FirstPort: 1000, LastPort: 2000, CIDR: cidr("fd00::/56")}}
	admin.RestrictEgress, admin.Rules = false, []network.Rule{{Protocol: "icmp", Group: web.ID}}
	secured.Groups, secured.IngressMbps, secured.EgressMbps = []string{admin.ID}, 0, 10
	vm.Ports = []network.Port{secured}
	back.VLAN, back.DNS = 100, []netip.Addr{ip("192.0.2.53")}
	floating.Target = ip("10.0.2.9")
	balancer.Listeners, balancer.Members, balancer.HealthInterval = balancer.Listeners[:1], nil, 0
	vpc.Uplinks = vpc.Uplinks[:1]
	f.Updates = []backend.Object{web, admin, vm, back, floating, balancer, vpc}
	return f
}
