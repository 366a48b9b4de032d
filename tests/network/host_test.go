package network_test

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

const (
	patience = 30 * time.Second       // for anything that must happen
	silence  = 400 * time.Millisecond // after which one attempt counts as dropped
)

// The ports that every host serves. The first two reply over TCP and UDP, and sinkPort counts the bytes of datagrams.
const webPort, otherPort, sinkPort = 80, 81, 9

// host is a network namespace whose servers reply to each line with the host's name and the client's address.
type host struct {
	*harness.Machine
	ip      pair
	servers []io.Closer
	seen    sync.Map // the lines received
	sunk    atomic.Int64
}

func (h *host) at(v int, port uint16) netip.AddrPort { return netip.AddrPortFrom(h.ip[v], port) }

func (h *host) serve(t *testing.T) {
	t.Helper()
	t.Cleanup(h.stopServers)
	h.startServers(t)
}

func (h *host) startServers(t *testing.T) {
	t.Helper()
	for v := range h.ip {
		for _, port := range []uint16{webPort, otherPort, sinkPort} {
			must(t, h.In(func() error { return h.listen(h.at(v, port)) }))
		}
	}
}

func (h *host) stopServers() {
	for _, s := range h.servers {
		_ = s.Close()
	}
	h.servers = nil
}

func (h *host) listen(address netip.AddrPort) error {
	tcp, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(address))
	if err != nil {
		return err
	}
	h.servers = append(h.servers, tcp)
	udp, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(address))
	if err != nil {
		return err
	}
	h.servers = append(h.servers, udp)
	go h.serveTCP(tcp)
	go h.serveUDP(udp, address.Port() == sinkPort)
	return nil
}

func (h *host) serveTCP(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer func() { _ = conn.Close() }()
			for lines := bufio.NewScanner(conn); lines.Scan(); {
				_, _ = conn.Write(h.reply(lines.Text(), conn.RemoteAddr().(*net.TCPAddr).AddrPort()))
			}
		}()
	}
}

func (h *host) serveUDP(conn *net.UDPConn, isSink bool) {
	for buffer := make([]byte, 2048); ; {
		n, client, err := conn.ReadFromUDPAddrPort(buffer)
		switch {
		case err != nil:
			return
		case isSink:
			h.sunk.Add(int64(n))
		default:
			_, _ = conn.WriteToUDPAddrPort(h.reply(string(buffer[:n]), client), client)
		}
	}
}

func (h *host) reply(line string, client netip.AddrPort) []byte {
	h.seen.Store(strings.TrimSpace(line), true)
	return fmt.Appendf(nil, "%s %s\n", h.Name, client.Addr().Unmap())
}

// reply is what a server says.
type reply struct{ server, client string }

func exchange(conn net.Conn, line string, timeout time.Duration) (r reply, err error) {
	if err = conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return r, err
	}
	if _, err = fmt.Fprintln(conn, line); err == nil {
		_, err = fmt.Fscanln(bufio.NewReader(conn), &r.server, &r.client)
	}
	return r, err
}

// try makes one attempt on a new connection.
func (h *host) try(protocol string, to netip.AddrPort, line string) (reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), silence)
	defer cancel()
	conn, err := h.Dial(ctx, protocol, to.String())
	if err != nil {
		return reply{}, err
	}
	defer func() { _ = conn.Close() }()
	return exchange(conn, line, silence)
}

// reaches waits until a server replies over both protocols, and returns the client address that it sees.
func (h *host) reaches(t *testing.T, server *host, at netip.AddrPort) string {
	t.Helper()
	h.reachesBy(t, "udp", server, at)
	return h.reachesBy(t, "tcp", server, at)
}

func (h *host) reachesBy(t *testing.T, protocol string, server *host, at netip.AddrPort) (client string) {
	t.Helper()
	harness.Eventually(t, patience, fmt.Sprintf("%s reaches %s at %s/%s", h.Name, server.Name, at, protocol), func() string {
		r, err := h.try(protocol, at, "hello")
		if client = r.client; err != nil || r.server != server.Name {
			return fmt.Sprintf("reply %q, error %v", r.server, err)
		}
		return ""
	})
	return client
}

// leak returns what got through to a server, or an empty string. A datagram counts even if its reply is dropped.
func (h *host) leak(server *host, at netip.AddrPort, protocols ...string) string {
	for _, protocol := range protocols {
		line := rand.Text()
		_, err := h.try(protocol, at, line)
		if _, isSeen := server.seen.Load(line); err == nil || isSeen {
			return fmt.Sprintf("%s reaches %s/%s", h.Name, at, protocol)
		}
	}
	return ""
}

// cannotReach checks a path that was never open.
func (h *host) cannotReach(t *testing.T, server *host, at netip.AddrPort) {
	t.Helper()
	if leak := h.leak(server, at, "tcp", "udp"); leak != "" {
		t.Error(leak)
	}
}

// stopsReaching checks a path that was just closed. Open vSwitch updates its cached flows in the background.
func (h *host) stopsReaching(t *testing.T, server *host, at netip.AddrPort) {
	t.Helper()
	harness.Eventually(t, patience, "the path closes", func() string { return h.leak(server, at, "tcp", "udp") })
}

// connect opens a TCP connection that has carried a request and its reply.
func (h *host) connect(t *testing.T, to netip.AddrPort) net.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	conn, err := h.Dial(ctx, "tcp", to.String())
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	_, err = exchange(conn, "hello", patience)
	must(t, err)
	return conn
}

func wantClient(t *testing.T, got string, want netip.Addr) {
	t.Helper()
	if got != want.String() {
		t.Errorf("the server sees the client as %s, want %s", got, want)
	}
}
