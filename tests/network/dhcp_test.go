package network_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// DHCP has to pass even a group that allows nothing.
func (c *cloud) dhcp(t *testing.T) {
	locked := c.group(t)
	locked.RestrictEgress = true
	c.sync(t, locked)
	s := c.subnet(t, c.isolatedVPC(t), 1)
	client := c.plug(t, s, 10, "chassis2", locked)
	mac, err := net.ParseMAC(client.port().MAC)
	must(t, err)
	check := func(t *testing.T, dns4, dns6 string) {
		wantOptions(t, mac, client.discover, map[string][]byte{
			"address": client.ip[v4].AsSlice(), "1": {255, 255, 255, 0}, "3": {10, 0, 1, 1},
			"6": netip.MustParseAddr(dns4).AsSlice(), "26": binary.BigEndian.AppendUint16(nil, 1400)})
		wantOptions(t, mac, client.solicit, map[string][]byte{
			"address": client.ip[v6].AsSlice(), "23": netip.MustParseAddr(dns6).AsSlice()})
	}
	check(t, "192.0.2.53", "2001:db8::53")

	s.DNS = []netip.Addr{netip.MustParseAddr("10.0.1.53"), netip.MustParseAddr("fd00::53")}
	c.sync(t, s)
	check(t, "10.0.1.53", "fd00::53")

	harness.Eventually(t, patience, "a router advertisement sets the IPv6 routes", func() string {
		routes := c.Exec(t, client.Name, "ip", "-6", "route")
		if !strings.Contains(routes, "default via fe80:") || !strings.Contains(routes, s.CIDRs[v6].String()) || !strings.Contains(routes, "mtu 1400") {
			return routes
		}
		return ""
	})
}

func wantOptions(t *testing.T, mac net.HardwareAddr, ask func(*testing.T, net.HardwareAddr) map[string][]byte, want map[string][]byte) {
	t.Helper()
	harness.Eventually(t, patience, "the offer has the subnet's settings", func() string {
		got := ask(t, mac)
		for name, value := range want {
			if !bytes.Equal(got[name], value) {
				return fmt.Sprintf("option %s is %v, want %v", name, got[name], value)
			}
		}
		return ""
	})
}

// discover returns the address and the options, by number, of a DHCP offer (RFC 2131).
func (h *host) discover(t *testing.T, mac net.HardwareAddr) map[string][]byte {
	request := make([]byte, 236)
	copy(request, []byte{1, 1, 6, 0, 1, 2, 3, 4, 0, 0, 0x80}) // The flag asks for a broadcast reply.
	copy(request[28:], mac)
	offer := h.broadcast(t, "udp4", ":68", "255.255.255.255:67", append(request, 99, 130, 83, 99, 53, 1, 1, 255))
	options := map[string][]byte{"address": offer[16:20]}
	for rest := offer[240:]; len(rest) > 2 && rest[0] != 255; rest = rest[2+rest[1]:] {
		options[fmt.Sprint(rest[0])] = rest[2 : 2+rest[1]]
	}
	return options
}

// solicit is discover for DHCPv6 (RFC 8415).
func (h *host) solicit(t *testing.T, mac net.HardwareAddr) map[string][]byte {
	clientID, addressRequest := append([]byte{0, 1, 0, 10, 0, 3, 0, 1}, mac...), append([]byte{0, 3, 0, 12, 0, 0, 0, 1}, make([]byte, 8)...)
	advertise := h.broadcast(t, "udp6", ":546", "[ff02::1:2]:547", slices.Concat([]byte{1, 1, 2, 3}, clientID, addressRequest))
	options := map[string][]byte{}
	for rest := advertise[4:]; len(rest) >= 4; {
		end := 4 + binary.BigEndian.Uint16(rest[2:])
		options[fmt.Sprint(binary.BigEndian.Uint16(rest))], rest = rest[4:end], rest[end:]
	}
	if association := options["3"]; len(association) >= 32 {
		options["address"] = association[16:32]
	}
	return options
}

// broadcast repeats a datagram on eth0 until there is a reply.
func (h *host) broadcast(t *testing.T, protocol, from, to string, request []byte) (response []byte) {
	t.Helper()
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) (err error) {
		if failed := raw.Control(func(fd uintptr) { err = syscall.BindToDevice(int(fd), "eth0") }); failed != nil {
			return failed
		}
		return err
	}}
	var conn net.PacketConn
	must(t, h.In(func() (err error) { conn, err = config.ListenPacket(t.Context(), protocol, from); return err }))
	defer func() { _ = conn.Close() }()
	harness.Eventually(t, patience, "a reply from "+to, func() string {
		must(t, conn.SetDeadline(time.Now().Add(silence)))
		if _, err := conn.WriteTo(request, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(to))); err != nil {
			return err.Error()
		}
		response = make([]byte, 2048)
		n, _, err := conn.ReadFrom(response)
		if response = response[:n]; err != nil {
			return err.Error()
		}
		return ""
	})
	return response
}
