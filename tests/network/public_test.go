package network_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/tests/harness"
)

func (c *cloud) outboundNAT(t *testing.T) {
	red, blue := c.publicVPC(t), c.publicVPC(t)
	redVM, blueVM := c.boot(t, c.subnet(t, red, 1), 10, "chassis1"), c.boot(t, c.subnet(t, blue, 1), 10, "chassis3")
	isolated := c.boot(t, c.subnet(t, c.isolatedVPC(t), 1), 10, "chassis2")
	eachVersion(t, func(t *testing.T, v int) {
		wantClient(t, redVM.reaches(t, c.outside, c.outside.at(v, webPort)), red.Uplinks[v].Address.Addr())
		wantClient(t, blueVM.reaches(t, c.outside, c.outside.at(v, webPort)), blue.Uplinks[v].Address.Addr())
		isolated.cannotReach(t, c.outside, c.outside.at(v, webPort))
	})
	// Several packets of the full MTU pass the tunnel and the gateway.
	for v := range blueVM.ip {
		_, err := exchange(blueVM.connect(t, c.outside.at(v, webPort)), strings.Repeat("x", 50_000), patience)
		must(t, err)
	}
}

func (c *cloud) floatingIP(t *testing.T) {
	vpc, open := c.publicVPC(t), c.openGroup(t)
	s := c.subnet(t, vpc, 1)
	first, second, closed := c.boot(t, s, 10, "chassis3", open), c.boot(t, s, 11, "chassis2", open), c.boot(t, c.subnet(t, vpc, 2), 10, "chassis1")
	otherVPC := c.publicVPC(t)
	foreign := c.boot(t, c.subnet(t, otherVPC, 1), 10, "chassis1", open)
	eachVersion(t, func(t *testing.T, v int) {
		ip := network.FloatingIP{ID: c.newID("fip"), VPC: vpc.ID, Address: c.publicAddresses()[v], Target: first.ip[v]}
		public := netip.AddrPortFrom(ip.Address, webPort)
		c.sync(t, ip)
		wantClient(t, c.outside.reaches(t, first.host, public), c.outside.ip[v])
		wantClient(t, first.reaches(t, c.outside, c.outside.at(v, webPort)), ip.Address)
		for name, client := range map[string]*vm{"FromItself": first, "FromTheSubnet": second, "FromAnotherSubnet": closed, "FromAnotherVPC": foreign} {
			t.Run(name, func(t *testing.T) { client.reaches(t, first.host, public) })
		}

		ip.Target = second.ip[v]
		c.sync(t, ip)
		c.outside.reaches(t, second.host, public)
		wantClient(t, first.reaches(t, c.outside, c.outside.at(v, webPort)), vpc.Uplinks[v].Address.Addr())

		ip.Target = closed.ip[v]
		c.sync(t, ip)
		c.outside.stopsReaching(t, closed.host, public)
		wantClient(t, closed.reaches(t, c.outside, c.outside.at(v, webPort)), ip.Address)

		ip.VPC, ip.Target = otherVPC.ID, foreign.ip[v]
		c.sync(t, ip)
		t.Run("MovedToAnotherVPC", func(t *testing.T) {
			c.outside.reaches(t, foreign.host, public)
			second.reaches(t, foreign.host, public)
		})

		c.remove(t, ip)
		c.outside.stopsReaching(t, foreign.host, public)
	})
}

// A host on the public network can route a VPC's private addresses to its uplink.
func (c *cloud) privateAddresses(t *testing.T) {
	vpc, open := c.publicVPC(t), c.openGroup(t)
	s := c.subnet(t, vpc, 77)
	plain, floating := c.boot(t, s, 10, "chassis1", open), c.boot(t, s, 11, "chassis2", open)
	eachVersion(t, func(t *testing.T, v int) {
		public, vip := c.publicAddresses()[v], addressesIn(s, 100)[v]
		c.sync(t, network.FloatingIP{ID: c.newID("fip"), VPC: vpc.ID, Address: public, Target: floating.ip[v]})
		c.sync(t, c.newBalancer(vpc, v, []netip.Addr{vip}, plain))
		c.Exec(t, "outside", "ip", "route", "add", s.CIDRs[v].String(), "via", vpc.Uplinks[v].Address.Addr().String())
		c.outside.reaches(t, floating.host, netip.AddrPortFrom(public, webPort))
		plain.reaches(t, c.outside, c.outside.at(v, webPort))
		floating.reaches(t, plain.host, netip.AddrPortFrom(vip, balancedPort))

		c.outside.cannotReach(t, plain.host, plain.at(v, webPort))
		c.outside.cannotReach(t, floating.host, floating.at(v, webPort))
		c.outside.cannotReach(t, plain.host, netip.AddrPortFrom(vip, balancedPort))
		c.outside.cannotReach(t, plain.host, netip.AddrPortFrom(vpc.Uplinks[v].Address.Addr(), webPort))
	})
}

// A packet of the public network's MTU does not fit in a tunnel, and was dropped without an ICMP error.
func (c *cloud) largeDatagrams(t *testing.T) {
	vpc := c.publicVPC(t)
	server := c.boot(t, c.subnet(t, vpc, 1), 10, "chassis3", c.openGroup(t))
	eachVersion(t, func(t *testing.T, v int) {
		public := netip.AddrPortFrom(c.publicAddresses()[v], webPort)
		c.sync(t, network.FloatingIP{ID: c.newID("fip"), VPC: vpc.ID, Address: public.Addr(), Target: server.ip[v]})
		c.outside.reaches(t, server.host, public)
		harness.Eventually(t, patience, "the sender learns the path's MTU", func() string {
			_, _ = c.outside.try("udp", public, strings.Repeat("x", 1440))
			if route := c.Exec(t, "outside", "ip", "route", "get", public.Addr().String()); !strings.Contains(route, "mtu 1400") {
				return route
			}
			return ""
		})
		_, err := exchange(c.outside.connect(t, public), strings.Repeat("x", 50_000), patience)
		must(t, err)
	})
}
