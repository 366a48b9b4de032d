package network_test

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/tests/harness"
)

// allow returns a rule for one port, for TCP and for UDP.
func allow(port uint16, r network.Rule) []network.Rule {
	r.FirstPort, r.LastPort = port, port
	tcp, udp := r, r
	tcp.Protocol, udp.Protocol = "tcp", "udp"
	return []network.Rule{tcp, udp}
}

func only(ip netip.Addr) netip.Prefix { return netip.PrefixFrom(ip, ip.BitLen()) }

func (c *cloud) defaultDeny(t *testing.T) {
	s := c.subnet(t, c.isolatedVPC(t), 1)
	client := c.boot(t, s, 10, "chassis1", c.openGroup(t))
	withoutGroup, withoutRules := c.boot(t, s, 11, "chassis1"), c.boot(t, s, 12, "chassis2", c.group(t))
	eachVersion(t, func(t *testing.T, v int) {
		for _, server := range []*vm{withoutGroup, withoutRules} {
			server.reaches(t, client.host, client.at(v, webPort))
			client.cannotReach(t, server.host, server.at(v, webPort))
		}
	})
	withoutGroup.port().Secured = false
	c.sync(t, withoutGroup.object)
	t.Run("NoPortSecurity", func(t *testing.T) {
		eachVersion(t, func(t *testing.T, v int) { client.reaches(t, withoutGroup.host, withoutGroup.at(v, webPort)) })
	})
}

func (c *cloud) ruleByCIDR(t *testing.T) {
	s, web := c.subnet(t, c.isolatedVPC(t), 1), c.group(t)
	server, client, other := c.boot(t, s, 10, "chassis1", web), c.boot(t, s, 11, "chassis2"), c.boot(t, s, 12, "chassis2")
	eachVersion(t, func(t *testing.T, v int) {
		kept := allow(otherPort, network.Rule{CIDR: only(other.ip[v])})
		web.Rules = append(allow(webPort, network.Rule{CIDR: only(client.ip[v])}), kept...)
		c.sync(t, web)
		client.reaches(t, server.host, server.at(v, webPort))
		other.reaches(t, server.host, server.at(v, otherPort))
		client.cannotReach(t, server.host, server.at(v, otherPort))
		other.cannotReach(t, server.host, server.at(v, webPort))

		revoked, allowed := client.connect(t, server.at(v, webPort)), other.connect(t, server.at(v, otherPort))
		web.Rules = kept
		c.sync(t, web)
		client.stopsReaching(t, server.host, server.at(v, webPort))
		if _, err := exchange(revoked, "hello", silence); err == nil {
			t.Error("an established connection outlives its rule")
		}
		if _, err := exchange(allowed, "hello", patience); err != nil {
			t.Errorf("a connection that another rule allows is cut: %v", err)
		}

		web.Rules = []network.Rule{{Protocol: "tcp", FirstPort: webPort, LastPort: otherPort, CIDR: s.CIDRs[v]}}
		c.sync(t, web)
		client.reachesBy(t, "tcp", server.host, server.at(v, webPort))
		client.reachesBy(t, "tcp", server.host, server.at(v, otherPort))
		if leak := client.leak(server.host, server.at(v, otherPort), "udp") + client.leak(server.host, server.at(v, sinkPort), "tcp"); leak != "" {
			t.Errorf("with a rule for tcp/80-81, %s", leak)
		}
	})
}

func (c *cloud) ruleByGroup(t *testing.T) {
	vpc, web := c.isolatedVPC(t), c.group(t)
	s, db := c.subnet(t, vpc, 1), c.group(t, allow(webPort, network.Rule{Group: web.ID})...)
	server, a, b := c.boot(t, c.subnet(t, vpc, 2), 10, "chassis1", db), c.boot(t, s, 10, "chassis2"), c.boot(t, s, 11, "chassis1")
	setMember := func(t *testing.T, member, other *vm) {
		member.port().Groups, other.port().Groups = []string{web.ID}, nil
		c.sync(t, other.object)
		c.sync(t, member.object)
	}
	eachVersion(t, func(t *testing.T, v int) {
		setMember(t, a, b)
		a.reaches(t, server.host, server.at(v, webPort))
		b.cannotReach(t, server.host, server.at(v, webPort))
		established := a.connect(t, server.at(v, webPort))

		setMember(t, b, a)
		b.reaches(t, server.host, server.at(v, webPort))
		a.stopsReaching(t, server.host, server.at(v, webPort))
		if _, err := exchange(established, "hello", silence); err == nil {
			t.Error("an established connection outlives its client's membership in the group")
		}
	})
}

func (c *cloud) restrictEgress(t *testing.T) {
	s, locked := c.subnet(t, c.publicVPC(t), 1), c.openGroup(t)
	client, server := c.boot(t, s, 10, "chassis1", locked), c.boot(t, s, 11, "chassis2", c.openGroup(t))
	inbound := locked.Rules
	eachVersion(t, func(t *testing.T, v int) {
		locked.RestrictEgress, locked.Rules = false, inbound
		c.sync(t, locked)
		client.reaches(t, server.host, server.at(v, otherPort))
		client.reaches(t, c.outside, c.outside.at(v, webPort))

		locked.RestrictEgress = true
		locked.Rules = append(allow(webPort, network.Rule{Egress: true, CIDR: s.CIDRs[v]}), inbound...)
		c.sync(t, locked)
		client.stopsReaching(t, server.host, server.at(v, otherPort))
		client.stopsReaching(t, c.outside, c.outside.at(v, webPort))
		client.reaches(t, server.host, server.at(v, webPort))
		server.reaches(t, client.host, client.at(v, otherPort)) // Replies need no rule.
	})
}

// The same datagrams are sent with and without port security. Only their arrival counts.
func (c *cloud) spoofing(t *testing.T) {
	s := c.subnet(t, c.isolatedVPC(t), 1)
	server, forged := c.boot(t, s, 10, "chassis1", c.openGroup(t)), addressesIn(s, 99)
	for i, test := range []struct{ name, command string }{
		{"IP", fmt.Sprintf(`ip address add %[1]s/32 dev eth0; ip route add %[2]s dev eth0 src %[1]s
			ip address add %[3]s/128 dev eth0 nodad; ip route add %[4]s dev eth0 src %[3]s`, forged[v4], server.ip[v4], forged[v6], server.ip[v6])},
		{"MAC", "ip link set eth0 address 52:54:00:ff:ff:01"},
	} {
		t.Run(test.name, func(t *testing.T) {
			client := c.boot(t, s, 11+i, "chassis2")
			for v := range server.ip {
				client.reaches(t, server.host, server.at(v, webPort))
			}
			// Fixed neighbor entries keep a dropped ARP request from hiding what happens to the datagram.
			c.Exec(t, client.Name, "sh", "-ec", fmt.Sprintf(`%s
				ip neighbor replace %s lladdr %[4]s dev eth0; ip neighbor replace %[3]s lladdr %[4]s dev eth0`,
				test.command, server.ip[v4], server.ip[v6], server.port().MAC))
			for v := range server.ip {
				client.cannotReach(t, server.host, server.at(v, webPort))
			}
			client.port().Secured = false
			c.sync(t, client.object)
			for v := range server.ip {
				line := rand.Text()
				harness.Eventually(t, patience, "the datagram passes without port security", func() string {
					_, err := client.try("udp", server.at(v, webPort), line)
					if _, isSeen := server.seen.Load(line); !isSeen {
						return fmt.Sprint(err)
					}
					return ""
				})
			}
		})
	}
}

func (c *cloud) rateLimits(t *testing.T) {
	s, open := c.subnet(t, c.isolatedVPC(t), 1), c.openGroup(t)
	limited, peer := c.boot(t, s, 10, "chassis1", open), c.boot(t, s, 11, "chassis2", open)
	for _, test := range []struct {
		name            string
		ingress, egress int
		from, to        *vm
	}{{"Ingress", 1, 0, peer, limited}, {"Egress", 0, 1, limited, peer}} {
		t.Run(test.name, func(t *testing.T) {
			limited.port().IngressMbps, limited.port().EgressMbps = test.ingress, test.egress
			c.sync(t, limited.object)
			test.from.reaches(t, test.to.host, test.to.at(v4, webPort))
			harness.Eventually(t, patience, "the other direction is unlimited", func() string {
				if got, limit := flood(t, test.to, test.from); got <= limit {
					return fmt.Sprintf("%d bytes arrived, which 1 Mbit/s would allow", got)
				}
				return ""
			})
			if got, limit := flood(t, test.from, test.to); got == 0 || got > limit {
				t.Errorf("%d bytes arrived, want 1 to %d", got, limit)
			}
		})
	}
}

// flood sends 2 MB of datagrams. It returns how many bytes arrived, and how many 1 Mbit/s allows in that time, with
// a burst of two seconds.
func flood(t *testing.T, from, to *vm) (got, limit int64) {
	conn, err := from.Dial(t.Context(), "udp", to.at(v4, sinkPort).String())
	must(t, err)
	defer func() { _ = conn.Close() }()
	start, before := time.Now(), to.sunk.Load()
	for i := range 2000 {
		_, err := conn.Write(make([]byte, 1000))
		must(t, err)
		if i%20 == 0 {
			harness.Pause(5 * time.Millisecond) // The userspace datapath has short queues.
		}
	}
	got = to.sunk.Load() - before
	return got, int64((time.Since(start).Seconds() + 2) * 1e6 / 8)
}
