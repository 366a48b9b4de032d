//go:build linux

package guest

import (
	"context"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

const (
	// maxClients bounds the memory that a flood of connections takes.
	maxClients = 1024
	// pingEvery is the pause between TCP keepalives, and silentAfter is when a client that answers none stops counting.
	pingEvery, silentAfter = 2 * time.Second, 5 * time.Second
)

// relay carries the clients from the tenant's namespace to the server, and enforces the rules. It holds a client back
// until the server works, because a client waits for a slow server, but gives up a file after an error.
type relay struct {
	dial func(context.Context, nfs.Access) (net.Conn, error)

	mu      sync.Mutex
	rules   nfs.Rules
	clients map[*client]struct{}
	opened  chan struct{} // closed while the server works
	isOpen  bool
}

type client struct {
	address netip.Addr
	access  nfs.Access
	cut     func()
	isHeard func() bool
}

func newRelay(dial func(context.Context, nfs.Access) (net.Conn, error)) *relay {
	return &relay{dial: dial, clients: map[*client]struct{}{}, opened: make(chan struct{})}
}

// enforce cuts off the clients whose access changes. Those that still have some reconnect.
func (r *relay) enforce(rules nfs.Rules) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rules = rules
	for c := range r.clients {
		if access, isAllowed := rules.For(c.address); !isAllowed || access != c.access {
			c.cut()
		}
	}
}

// open lets the clients through.
func (r *relay) open() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isOpen {
		r.isOpen = true
		close(r.opened)
	}
}

// shut cuts off all clients, and holds back new ones.
func (r *relay) shut() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isOpen, r.opened = false, make(chan struct{})
	for c := range r.clients {
		c.cut()
	}
}

// hasClients ignores the connections that remain after the member has been cut off from the subnet.
func (r *relay) hasClients() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := range r.clients {
		if c.isHeard() {
			return true
		}
	}
	return false
}

// isHeard asks the kernel, because the relay sees neither keepalives nor the close by a client that it holds back.
func isHeard(conn net.Conn) (is bool) {
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // It fails for a closed connection.
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			silence := time.Duration(min(info.Last_ack_recv, info.Last_data_recv)) * time.Millisecond
			is = info.State == unix.BPF_TCP_ESTABLISHED && silence < silentAfter
		}
	})
	return is
}

// admit returns nil for a client that may not connect.
func (r *relay) admit(c *client) (opened <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	access, isAllowed := r.rules.For(c.address)
	if !isAllowed || len(r.clients) >= maxClients {
		return nil
	}
	c.access, r.clients[c] = access, struct{}{}
	return r.opened
}

// carry returns when the connection has ended.
func (r *relay) carry(conn net.Conn) {
	ctx, cancel := context.WithCancel(context.Background())
	cut := func() {
		cancel()
		_ = conn.Close()
	}
	defer cut()
	c := &client{
		address: conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap(),
		cut:     cut,
		isHeard: func() bool { return isHeard(conn) },
	}
	opened := r.admit(c)
	if opened == nil {
		return
	}
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.clients, c)
	}()
	select {
	case <-opened:
	case <-ctx.Done():
		return
	}
	server, err := r.dial(ctx, c.access)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	// The kernel splices the bytes. After an error, the client reconnects.
	go func() {
		_, _ = io.Copy(server, conn)
		cut()
	}()
	_, _ = io.Copy(conn, server)
}
