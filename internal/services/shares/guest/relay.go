//go:build linux

package guest

import (
	"context"
	"io"
	"net"
	"net/netip"
	"sync"

	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

// maxClients bounds the memory that a flood of connections takes.
const maxClients = 1024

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

func (r *relay) hasClients() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.clients) > 0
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
	c := &client{address: conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap(), cut: cut}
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
