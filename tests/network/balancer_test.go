package network_test

import (
	"fmt"
	"maps"
	"net/netip"
	"testing"

	"github.com/lotuscloud/hcp/internal/backend/network"
	"github.com/lotuscloud/hcp/tests/harness"
)

// balancedPort is the port of each load balancer, which forwards it to webPort.
const balancedPort = 8080

func (c *cloud) newBalancer(vpc network.VPC, v int, addresses []netip.Addr, members ...*vm) network.LoadBalancer {
	lb := network.LoadBalancer{ID: c.newID("lb"), VPC: vpc.ID, Addresses: addresses, HealthInterval: 1, HealthFailures: 2,
		Listeners: []network.Listener{{Protocol: "tcp", Port: balancedPort, MemberPort: webPort}, {Protocol: "udp", Port: balancedPort, MemberPort: webPort}}}
	for _, m := range members {
		lb.Members = append(lb.Members, network.Member{Address: m.ip[v], Port: m.port().ID, Prober: network.Prober(m.subnet.CIDRs[v])})
	}
	return lb
}

// isSpreadOver waits until 20 connections in a row succeed over each protocol, and reach exactly these members.
func (h *host) isSpreadOver(t *testing.T, address netip.Addr, members ...*vm) {
	t.Helper()
	want := map[string]bool{}
	for _, m := range members {
		want[m.Name] = true
	}
	for _, protocol := range []string{"tcp", "udp"} {
		harness.Eventually(t, patience, fmt.Sprintf("%s reaches %v at %s over %s", h.Name, want, address, protocol), func() string {
			got := map[string]bool{}
			for range 20 {
				r, err := h.try(protocol, netip.AddrPortFrom(address, balancedPort), "hello")
				if err != nil {
					return fmt.Sprintf("reached %v, then: %v", got, err)
				}
				got[r.server] = true
			}
			if !maps.Equal(got, want) {
				return fmt.Sprint("reached ", got)
			}
			return ""
		})
	}
}

func (c *cloud) loadBalancer(t *testing.T) { c.balance(t, c.publicVPC(t)) }

func (c *cloud) isolatedLoadBalancer(t *testing.T) { c.balance(t, c.isolatedVPC(t)) }

func (c *cloud) balance(t *testing.T, vpc network.VPC) {
	open, front, back := c.openGroup(t), c.subnet(t, vpc, 1), c.subnet(t, vpc, 2)
	a, b := c.boot(t, front, 10, "chassis1", open), c.boot(t, back, 10, "chassis2", open)
	neighbor, routed := c.boot(t, front, 11, "chassis3"), c.boot(t, back, 11, "chassis1")
	eachVersion(t, func(t *testing.T, v int) {
		private, public := addressesIn(front, 100)[v], c.publicAddresses()[v]
		type path struct {
			client  *host
			address netip.Addr
		}
		paths := map[string]path{"SameSubnet": {neighbor.host, private}, "OtherSubnet": {routed.host, private}, "Member": {a.host, private}}
		lb := c.newBalancer(vpc, v, []netip.Addr{private}, a, b)
		if len(vpc.Uplinks) > 0 {
			lb.Addresses = append(lb.Addresses, public)
			paths["Outside"], paths["PublicAddressFromInside"] = path{c.outside, public}, path{neighbor.host, public}
		}
		c.sync(t, lb)
		for name, p := range paths {
			t.Run(name, func(t *testing.T) {
				p.client.isSpreadOver(t, p.address, a, b)
				wantClient(t, p.client.reaches(t, b.host, netip.AddrPortFrom(p.address, balancedPort)), p.client.ip[v])
			})
		}
		neighbor.cannotReach(t, a.host, netip.AddrPortFrom(private, otherPort))

		lb.Members = lb.Members[1:]
		c.sync(t, lb)
		neighbor.isSpreadOver(t, private, b)
		c.remove(t, lb)
		neighbor.stopsReaching(t, b.host, netip.AddrPortFrom(private, balancedPort))
	})
}

// The members allow only one client, so the health checks have to pass without a rule.
func (c *cloud) healthChecks(t *testing.T) {
	vpc, web := c.publicVPC(t), c.group(t)
	s := c.subnet(t, vpc, 1)
	a, b := c.boot(t, s, 10, "chassis1", web), c.boot(t, s, 11, "chassis2", web)
	client, other := c.boot(t, s, 12, "chassis3"), c.boot(t, s, 13, "chassis3")
	eachVersion(t, func(t *testing.T, v int) {
		web.RestrictEgress = true
		web.Rules = append(allow(webPort, network.Rule{CIDR: only(client.ip[v])}), allow(webPort, network.Rule{CIDR: only(c.outside.ip[v])})...)
		c.sync(t, web)
		private, public := addressesIn(s, 100)[v], c.publicAddresses()[v]
		c.sync(t, c.newBalancer(vpc, v, []netip.Addr{private, public}, a, b))
		client.isSpreadOver(t, private, a, b)
		other.cannotReach(t, a.host, netip.AddrPortFrom(private, balancedPort))

		b.stopServers()
		client.isSpreadOver(t, private, a)
		c.outside.isSpreadOver(t, public, a)
		b.startServers(t)
		client.isSpreadOver(t, private, a, b)
	})
}
