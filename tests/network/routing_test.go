package network_test

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func TestRoutesAndNames(t *testing.T) {
	c := startCloud(t)
	for name, scenario := range map[string]func(*testing.T){
		"Routes": c.routes, "Peering": c.peering, "PrivateNames": c.privateNames, "NamesBesideRoutes": c.namesBesideRoutes,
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
