package network_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/tests/harness"
)

// query asks a server once, without EDNS, and returns the reply.
func (h *host) query(server netip.Addr, name string, recordType dnsmessage.Type) ([]byte, error) {
	question := dnsmessage.Question{Name: dnsmessage.MustNewName(name + "."), Class: dnsmessage.ClassINET, Type: recordType}
	request, err := (&dnsmessage.Message{Header: dnsmessage.Header{ID: 1}, Questions: []dnsmessage.Question{question}}).Pack()
	if err != nil {
		return nil, err
	}
	conn, err := h.Dial(context.Background(), "udp", netip.AddrPortFrom(server, 53).String())
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(silence)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(request); err != nil {
		return nil, err
	}
	reply := make([]byte, 512)
	n, err := conn.Read(reply)
	return reply[:n], err
}

// resolve returns the address in the answer, which is invalid if the reply is that of the test's own server.
func (h *host) resolve(t *testing.T, server netip.Addr, name string, v int) (ip netip.Addr) {
	t.Helper()
	harness.Eventually(t, patience, fmt.Sprintf("%s gets a reply about %s from %s", h.Name, name, server), func() string {
		reply, err := h.query(server, name, []dnsmessage.Type{dnsmessage.TypeA, dnsmessage.TypeAAAA}[v])
		if err != nil {
			return err.Error()
		}
		var m dnsmessage.Message
		if bytes.HasPrefix(reply, []byte("outside ")) || m.Unpack(reply) != nil {
			return ""
		}
		switch body := m.Answers[0].Body.(type) {
		case *dnsmessage.AResource:
			ip = netip.AddrFrom4(body.A)
		case *dnsmessage.AAAAResource:
			ip = netip.AddrFrom16(body.AAAA)
		}
		return ""
	})
	return ip
}

// withZone gives the VPC of some subnets a zone that names a VM db.prod.internal.
func (c *cloud) withZone(t *testing.T, vpc network.VPC, db *vm, subnets ...network.Subnet) {
	t.Helper()
	vpc.HasZones = true
	c.sync(t, vpc)
	c.sync(t, network.PrivateZone{ID: c.newID("privatezone"), VPC: vpc.ID, Names: map[string][]netip.Addr{"db.prod.internal": db.ip[:]},
		Reverse: map[netip.Addr]string{db.ip[v4]: "db.prod.internal", db.ip[v6]: "db.prod.internal"}})
	for _, s := range subnets {
		s.Domains = []string{"prod.internal", "corp.example"}
		c.sync(t, s)
	}
}

func (h *host) awaitName(t *testing.T, server netip.Addr, v int, want netip.Addr) {
	t.Helper()
	harness.Eventually(t, patience, "the name resolves", func() string {
		if got := h.resolve(t, server, "DB.prod.internal", v); got != want {
			return "it resolves to " + got.String()
		}
		return ""
	})
}

func (h *host) awaitReverseName(t *testing.T, server netip.Addr, name string) {
	t.Helper()
	harness.Eventually(t, patience, name+" resolves", func() string {
		reply, err := h.query(server, name, dnsmessage.TypePTR)
		if !bytes.HasSuffix(reply, []byte("\x02db\x04prod\x08internal\x00")) {
			return fmt.Sprintf("reply %q, error %v", reply, err)
		}
		return ""
	})
}

func (c *cloud) privateNames(t *testing.T) {
	for v := range c.outside.ip {
		must(t, c.outside.In(func() error { return c.outside.listen(c.outside.at(v, 53)) }))
	}
	vpc, open := c.publicVPC(t), c.openGroup(t)
	front, back := c.subnet(t, vpc, 1), c.subnet(t, vpc, 2)
	client, db := c.boot(t, front, 10, "chassis1"), c.boot(t, back, 10, "chassis2", open)
	stranger := c.boot(t, c.subnet(t, c.publicVPC(t), 1), 10, "chassis1")
	c.withZone(t, vpc, db, front, back)

	eachVersion(t, func(t *testing.T, v int) {
		server := c.outside.ip[v]
		db.awaitName(t, server, v, db.ip[v])
		client.awaitName(t, server, v, db.ip[v])
		client.reachesBy(t, "tcp", db.host, netip.AddrPortFrom(client.resolve(t, server, "db.prod.internal", v), webPort))
		if got := client.resolve(t, server, "www.example.com", v); got.IsValid() {
			t.Errorf("another name resolves to %s, and does not reach the server", got)
		}
		if got := stranger.resolve(t, server, "db.prod.internal", v); got.IsValid() {
			t.Errorf("the name resolves to %s in another VPC", got)
		}
	})

	client.awaitReverseName(t, c.outside.ip[v4], "10.2.0.10.in-addr.arpa")
	client.awaitReverseName(t, c.outside.ip[v4], "a.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.2.0.0.0.0.0.0.0.0.0.0.0.0.0.d.f.ip6.arpa")

	mac, err := net.ParseMAC(client.port().MAC)
	must(t, err)
	wantOptions(t, mac, client.discover, map[string][]byte{"119": []byte("\x04prod\x08internal\x00\x04corp\x07example\x00")})

	// With records on the subnet's own switch, OVN would let port 53 pass every security group.
	must(t, db.In(func() error {
		conn, err := net.DialUDP("udp", net.UDPAddrFromAddrPort(db.at(v4, 53)), net.UDPAddrFromAddrPort(client.at(v4, webPort)))
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		_, _ = exchange(conn, "from port 53", silence)
		return nil
	}))
	if _, isSeen := client.seen.Load("from port 53"); isSeen {
		t.Error("a datagram from port 53 has reached a VM that allows nothing")
	}

	isolated := c.isolatedVPC(t)
	subnet := c.subnet(t, isolated, 1)
	alone := c.boot(t, subnet, 10, "chassis2")
	c.withZone(t, isolated, alone, subnet)
	alone.awaitName(t, netip.MustParseAddr("192.0.2.53"), v4, alone.ip[v4])
	alone.awaitName(t, netip.MustParseAddr("169.254.53.2"), v4, alone.ip[v4])
}

// The first zone of an isolated VPC took the operator's DNS servers away from the tenant's routes.
func (c *cloud) namesBesideRoutes(t *testing.T) {
	vpc := c.isolatedVPC(t)
	subnet := c.subnet(t, vpc, 1)
	client, gateway := c.boot(t, subnet, 10, "chassis1"), c.boot(t, subnet, 11, "chassis2", c.openGroup(t))
	server := c.behind(t, gateway, "192.0.2.53", "2001:db8::53")
	c.withZone(t, vpc, gateway, subnet)
	eachVersion(t, func(t *testing.T, v int) {
		must(t, server.In(func() error { return server.listen(server.at(v, 53)) }))
		client.awaitName(t, server.ip[v], v, gateway.ip[v])
		routed := network.FurtherRange{CIDR: prefixes("192.0.2.0/24", "::/0")[v], Except: vpc.CIDRs[v]}
		c.sync(t, network.Route{ID: c.newID("route"), VPC: vpc.ID, Destination: routed, NextHop: gateway.ip[v], Subnet: subnet.ID})
		gateway.port().Further = append(gateway.port().Further, routed)
		c.sync(t, gateway.object)
		client.reaches(t, server, server.at(v, 53))
		client.awaitName(t, server.ip[v], v, gateway.ip[v])
	})

	// An address of the VPC that is in no subnet has the route to the records, which a peer must not use.
	peer := network.VPC{ID: c.newID("vpc"), CIDRs: prefixes("10.1.0.0/16", "fd00:1::/48")}
	c.sync(t, peer)
	theirs := network.Subnet{ID: c.newID("subnet"), VPC: peer.ID, CIDRs: prefixes("10.1.1.0/24", "fd00:1:0:1::/64")}
	c.sync(t, theirs)
	stranger := c.boot(t, theirs, 10, "chassis1")
	c.sync(t, network.Peering{ID: c.newID("peering"), VPC: vpc.ID, Peer: peer.ID, CIDRs: vpc.CIDRs, PeerCIDRs: peer.CIDRs})
	c.sync(t, network.Peering{ID: c.newID("peering"), VPC: peer.ID, Peer: vpc.ID, CIDRs: peer.CIDRs, PeerCIDRs: vpc.CIDRs})
	stranger.reaches(t, gateway.host, gateway.at(v4, webPort))
	if reply, err := stranger.query(netip.MustParseAddr("10.0.9.9"), "db.prod.internal", dnsmessage.TypeA); err == nil {
		t.Errorf("a peer has got the reply %q", reply)
	}
}
