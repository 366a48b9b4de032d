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
func (h *host) query(server netip.Addr, name string, v int) ([]byte, error) {
	question := dnsmessage.Question{Name: dnsmessage.MustNewName(name + "."), Class: dnsmessage.ClassINET,
		Type: []dnsmessage.Type{dnsmessage.TypeA, dnsmessage.TypeAAAA}[v]}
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
		reply, err := h.query(server, name, v)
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
	c.sync(t, network.PrivateZone{ID: c.newID("privatezone"), VPC: vpc.ID, Names: map[string][]netip.Addr{"db.prod.internal": db.ip[:]}})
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
