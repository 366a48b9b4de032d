package network_test

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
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

func (c *cloud) balancerEdges(t *testing.T) {
	vpc, open := c.publicVPC(t), c.openGroup(t)
	s := c.subnet(t, vpc, 1)
	locked := c.group(t)
	member, client := c.boot(t, s, 10, "chassis3", open), c.boot(t, s, 11, "chassis2", locked)
	foreign := c.boot(t, c.subnet(t, c.publicVPC(t), 1), 10, "chassis1")
	eachVersion(t, func(t *testing.T, v int) {
		private, public, floating := addressesIn(s, 100)[v], c.publicAddresses()[v], c.publicAddresses()[v]
		inside, outside := netip.AddrPortFrom(private, balancedPort), netip.AddrPortFrom(public, balancedPort)
		lb := c.newBalancer(vpc, v, []netip.Addr{private, public}, member)
		c.sync(t, lb)
		t.Run("FromAnotherVPC", func(t *testing.T) { foreign.reaches(t, member.host, outside) })
		t.Run("MemberWithFloatingIP", func(t *testing.T) {
			c.sync(t, network.FloatingIP{ID: c.newID("fip"), VPC: vpc.ID, Address: floating, Target: member.ip[v]})
			c.outside.reaches(t, member.host, netip.AddrPortFrom(floating, webPort))
			c.outside.reaches(t, member.host, outside)
			wantClient(t, member.reaches(t, c.outside, c.outside.at(v, webPort)), floating)
		})
		t.Run("EgressRuleNamesTheMembers", func(t *testing.T) {
			locked.RestrictEgress, locked.Rules = true, allow(webPort, network.Rule{Egress: true, Group: open.ID})
			c.sync(t, locked)
			client.stopsReaching(t, member.host, member.at(v, otherPort))
			client.reaches(t, member.host, inside)
			locked.Rules = nil
			c.sync(t, locked)
			client.stopsReaching(t, member.host, inside)
			locked.RestrictEgress = false
			c.sync(t, locked)
		})
		t.Run("NoMembers", func(t *testing.T) {
			lb.Members = nil
			c.sync(t, lb)
			for h, to := range map[*host]netip.AddrPort{client.host: inside, c.outside: outside} {
				harness.Eventually(t, patience, h.Name+" is refused", func() string {
					if _, err := h.try("tcp", to, "hello"); !errors.Is(err, syscall.ECONNREFUSED) {
						return fmt.Sprint(err)
					}
					return ""
				})
			}
		})
	})
}

// A floating IP that moved to a load balancer was not announced, so the public network kept the MAC address of its last
// VPC. No traffic is sent meanwhile, because Linux would then ask for the address again.
func (c *cloud) announcedBalancer(t *testing.T) {
	open, from, to := c.openGroup(t), c.publicVPC(t), c.publicVPC(t)
	old, member := c.boot(t, c.subnet(t, from, 1), 10, "chassis3", open), c.boot(t, c.subnet(t, to, 1), 10, "chassis3", open)
	ip := network.FloatingIP{ID: c.newID("fip"), VPC: from.ID, Address: c.publicAddresses()[v4], Target: old.ip[v4]}
	c.sync(t, ip)
	c.outside.reaches(t, old.host, netip.AddrPortFrom(ip.Address, webPort))
	member.reaches(t, c.outside, c.outside.at(v4, webPort))
	macOf := func(ip netip.Addr) string {
		_, mac, _ := strings.Cut(c.Exec(t, "outside", "ip", "neighbor", "show", ip.String()), "lladdr ")
		mac, _, _ = strings.Cut(mac, " ")
		return mac
	}
	c.remove(t, ip)
	c.sync(t, c.newBalancer(to, v4, []netip.Addr{addressesIn(member.subnet, 100)[v4], ip.Address}, member))
	harness.Eventually(t, patience, "the public network learns the new MAC address", func() string {
		if got, want := macOf(ip.Address), macOf(to.Uplinks[v4].Address.Addr()); got != want || want == "" {
			return fmt.Sprintf("it has %q, want %q", got, want)
		}
		return ""
	})
	c.outside.reaches(t, member.host, netip.AddrPortFrom(ip.Address, balancedPort))
	c.outside.cannotReach(t, member.host, netip.AddrPortFrom(ip.Address, webPort))
}
