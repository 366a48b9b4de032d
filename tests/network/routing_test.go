package network_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestRoutesAndNames(t *testing.T) {
	c := startCloud(t)
	for name, scenario := range map[string]func(*testing.T){
		"Routes": c.routes, "Peering": c.peering, "VirtualIP": c.virtualIP, "PrivateNames": c.privateNames,
	} {
		t.Run(name, func(t *testing.T) { t.Parallel(); scenario(t) })
	}
}

func prefixes(v4, v6 string) []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix(v4), netip.MustParsePrefix(v6)}
}

// behind gives a VM further addresses that stand for a network behind it, and serves them.
func (c *cloud) behind(t *testing.T, gateway *vm, v4, v6 string) *host {
	t.Helper()
	c.Exec(t, gateway.Name, "sh", "-ec", fmt.Sprintf("ip link set lo up; ip address add %s dev lo; ip address add %s dev lo", v4, v6))
	h := &host{Machine: gateway.Machine, ip: pair{netip.MustParseAddr(v4), netip.MustParseAddr(v6)}}
	h.serve(t)
	return h
}

func (c *cloud) routes(t *testing.T) {
	vpc, open := c.publicVPC(t), c.openGroup(t)
	front, back := c.subnet(t, vpc, 1), c.subnet(t, vpc, 2)
	gateway := c.boot(t, back, 10, "chassis2", open)
	clients := []*vm{c.boot(t, front, 10, "chassis1"), c.boot(t, back, 11, "chassis2")}
	office := c.behind(t, gateway, "10.9.0.5", "fd00:9::5")
	routes := make([]network.Route, 2)
	for v, destination := range prefixes("10.0.0.0/8", "fd00::/8") {
		further := network.FurtherRange{CIDR: destination, Except: vpc.CIDRs[v]}
		routes[v] = network.Route{ID: c.newID("route"), VPC: vpc.ID, Destination: further, NextHop: gateway.ip[v], Subnet: back.ID}
		c.sync(t, routes[v])
		gateway.port().Further = append(gateway.port().Further, further)
	}
	c.sync(t, gateway.object)
	eachVersion(t, func(t *testing.T, v int) {
		for _, client := range clients {
			wantClient(t, client.reaches(t, office, office.at(v, webPort)), client.ip[v])
		}
	})

	// The public network cannot use the route.
	c.Exec(t, "outside", "ip", "route", "add", "10.9.0.5", "via", vpc.Uplinks[v4].Address.Addr().String())
	c.outside.cannotReach(t, office, office.at(v4, webPort))

	// A default route takes precedence over NAT, and drops the traffic while it has no next hop.
	clients[0].reaches(t, c.outside, c.outside.at(v4, webPort))
	all := network.FurtherRange{CIDR: netip.MustParsePrefix("0.0.0.0/0"), Except: vpc.CIDRs[v4]}
	fallback := network.Route{ID: c.newID("route"), VPC: vpc.ID, Destination: all}
	c.sync(t, fallback)
	clients[0].stopsReaching(t, c.outside, c.outside.at(v4, webPort))
	clients[0].reaches(t, office, office.at(v4, webPort))
	c.remove(t, fallback)
	clients[0].reaches(t, c.outside, c.outside.at(v4, webPort))

	c.remove(t, routes[v4])
	clients[0].stopsReaching(t, office, office.at(v4, webPort))
}

func (c *cloud) peering(t *testing.T) {
	ours, open := c.publicVPC(t), c.openGroup(t)
	client := c.boot(t, c.subnet(t, ours, 1), 10, "chassis1", open)
	theirs := c.publicVPC(t)
	theirs.CIDRs = prefixes("10.1.0.0/16", "fd00:1::/48")
	c.sync(t, theirs)
	subnet := network.Subnet{ID: c.newID("subnet"), VPC: theirs.ID, CIDRs: prefixes("10.1.1.0/24", "fd00:1:0:1::/64")}
	c.sync(t, subnet)
	server := c.boot(t, subnet, 10, "chassis2", open)
	request := network.Peering{ID: c.newID("peering"), VPC: ours.ID, Peer: theirs.ID, CIDRs: ours.CIDRs, PeerCIDRs: theirs.CIDRs}
	consent := network.Peering{ID: c.newID("peering"), VPC: theirs.ID, Peer: ours.ID, CIDRs: theirs.CIDRs, PeerCIDRs: ours.CIDRs}

	c.sync(t, request)
	client.cannotReach(t, server.host, server.at(v4, webPort))
	c.sync(t, consent)
	eachVersion(t, func(t *testing.T, v int) {
		wantClient(t, client.reaches(t, server.host, server.at(v, webPort)), client.ip[v])
		wantClient(t, server.reaches(t, client.host, client.at(v, webPort)), server.ip[v])
	})

	balancer := network.LoadBalancer{ID: c.newID("lb"), VPC: theirs.ID, Addresses: []netip.Addr{addressesIn(subnet, 100)[v4]},
		Listeners: []network.Listener{{Protocol: "tcp", Port: 8080, MemberPort: webPort}},
		Members:   []network.Member{{Address: server.ip[v4], Port: server.port().ID, Prober: network.Prober(subnet.CIDRs[v4])}}}
	c.sync(t, balancer)
	client.subnet.Peers = []string{theirs.ID}
	c.sync(t, client.subnet)
	wantClient(t, client.reachesBy(t, "tcp", server.host, netip.AddrPortFrom(balancer.Addresses[0], 8080)), client.ip[v4])

	// A side that names other ranges does not get to the Internet through its peer.
	request.PeerCIDRs = []netip.Prefix{theirs.CIDRs[v4], netip.PrefixFrom(c.outside.ip[v6], 64).Masked()}
	client.reaches(t, c.outside, c.outside.at(v6, webPort))
	c.sync(t, request)
	client.stopsReaching(t, c.outside, c.outside.at(v6, webPort))

	c.remove(t, consent)
	client.stopsReaching(t, server.host, server.at(v4, webPort))
}

const keepalivedConfig = `global_defs {
	vrrp_version 3
	vrrp_garp_master_delay 1
}
vrrp_instance main {
	interface eth0
	virtual_router_id 7
	priority %d
	advert_int 0.5
	virtual_ipaddress {
		%s/24
	}
}
`

// keepalived starts the daemon on a VM, and returns the command that ends it.
func (c *cloud) keepalived(t *testing.T, on *vm, priority int, address netip.Addr) (stop func()) {
	t.Helper()
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "conf"), fmt.Appendf(nil, keepalivedConfig, priority, address), 0o600))
	c.Exec(t, on.Name, "sh", "-c", fmt.Sprintf("cd %s; keepalived --vrrp -f $PWD/conf -p $PWD/pid -r $PWD/vrrp.pid >log 2>&1", dir))
	stop = func() {
		c.Exec(t, on.Name, "sh", "-c", fmt.Sprintf("cd %s; test ! -f pid || kill $(cat pid); while test -f pid; do sleep 0.1; done", dir))
	}
	t.Cleanup(stop)
	return stop
}

// The address moves with no call to the driver, as it must while hcpd is down.
func (c *cloud) virtualIP(t *testing.T) {
	testenv.NeedTools(t, "keepalived")
	vpc, open := c.publicVPC(t), c.openGroup(t)
	subnet := c.subnet(t, vpc, 1)
	first, second := c.boot(t, subnet, 10, "chassis1", open), c.boot(t, subnet, 11, "chassis2", open)
	neighbor, routed := c.boot(t, subnet, 12, "chassis1", open), c.boot(t, c.subnet(t, vpc, 2), 10, "chassis2")
	address, public := addressesIn(subnet, 50)[v4], c.publicAddresses()[v4]
	c.sync(t, network.VirtualIP{ID: c.newID("virtualip"), Subnet: subnet.ID, Address: address,
		Ports: []string{first.port().ID, second.port().ID}})
	c.sync(t, network.FloatingIP{ID: c.newID("fip"), VPC: vpc.ID, Address: public, Target: address})
	at := netip.AddrPortFrom(address, webPort)
	for _, member := range []*vm{first, second} {
		member.port().Further = []network.FurtherRange{{CIDR: netip.PrefixFrom(address, 32)}}
		c.sync(t, member.object)
		c.Exec(t, member.Name, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind")
		must(t, member.In(func() error { return member.listen(at) }))
	}
	isServedBy := func(member *vm) {
		t.Helper()
		neighbor.reachesBy(t, "tcp", member.host, at)
		routed.reachesBy(t, "tcp", member.host, at)
		c.outside.reachesBy(t, "tcp", member.host, netip.AddrPortFrom(public, webPort))
	}
	stopFirst := c.keepalived(t, first, 200, address)
	isServedBy(first)
	c.keepalived(t, second, 100, address)
	stopFirst()
	isServedBy(second)
	c.keepalived(t, first, 200, address)
	isServedBy(first)
	harness.Eventually(t, patience, "the second VM hears the first and gives the address up", func() string {
		return c.Exec(t, second.Name, "ip", "-o", "address", "show", "to", address.String())
	})

	// A VM that is not a member cannot take it.
	c.Exec(t, neighbor.Name, "ip", "address", "add", address.String()+"/24", "dev", "eth0")
	must(t, neighbor.In(func() error { return neighbor.listen(at) }))
	routed.cannotReach(t, neighbor.host, netip.AddrPortFrom(address, otherPort))
	routed.reachesBy(t, "tcp", first.host, at)
}
