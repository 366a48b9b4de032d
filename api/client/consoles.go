package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"

	"github.com/coder/websocket"
	"github.com/hashicorp/yamux"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// OpenConsole asks for a console of a running VM: a page for a browser, and a token for
// DialConsole. It is asked anew, once, where an answer was lost: the server tells a token
// to nobody twice.
func (p *Project) OpenConsole(ctx context.Context, vm string, typ hcp.ConsoleType) (out v1.Console, err error) {
	return p.c.openConsole(ctx, p.path+"/vms/"+escape(vm)+"/console", v1.OpenConsole{Type: typ})
}

// OpenRDPConsole returns a token for one RDP connection to the console of a Hyper-V VM, given by ID or LRN.
func (o *Ops) OpenRDPConsole(ctx context.Context, vm string) (v1.Console, error) {
	return o.c.openConsole(ctx, ops+"/vms/"+escape(vm)+"/rdp-console", nil)
}

func (c *Client) openConsole(ctx context.Context, path string, body any) (out v1.Console, err error) {
	for range 2 {
		out, err = mutate[v1.Console](ctx, c, http.MethodPost, path, body, nil)
		if err != nil || out.Token != "" {
			break
		}
	}
	return out, err
}

// DialConsole connects to a console: the stream has the bytes of its protocol, that of
// a screen from the version on, and asks for no password. It lives as long as ctx. See
// ConsoleEnded for the errors of its Read.
func (p *Project) DialConsole(ctx context.Context, con v1.Console) (net.Conn, error) {
	return p.c.dialConsole(ctx, con)
}

// DialConsole connects to an RDP console. The stream must start with the client's preconnection blob.
func (o *Ops) DialConsole(ctx context.Context, con v1.Console) (net.Conn, error) {
	return o.c.dialConsole(ctx, con)
}

func (c *Client) dialConsole(ctx context.Context, con v1.Console) (net.Conn, error) {
	ws, resp, err := websocket.Dial(ctx, c.base.String()+"/v1/consoles/"+escape(string(con.ID)),
		&websocket.DialOptions{HTTPClient: c.http, Subprotocols: []string{"binary", "hcp.token." + con.Token}})
	if err == nil {
		ws.SetReadLimit(-1)
		return consoleConn{websocket.NetConn(ctx, ws, websocket.MessageBinary), ws}, nil
	}
	if resp != nil {
		if err := responseError(resp); err != nil {
			return nil, err
		}
	}
	return nil, unreachable(ctx, "the console connection failed", err)
}

// consoleConn sends the close frame before it interrupts reads and writes. The library's own Close
// interrupts them first, which can drop the connection without that frame.
type consoleConn struct {
	net.Conn
	ws *websocket.Conn
}

func (c consoleConn) Close() error {
	err := c.ws.Close(websocket.StatusNormalClosure, "")
	_ = c.Conn.Close() // It only releases timers now.
	return err
}

// Channels is a SPICE console: its viewer has several connections.
type Channels struct {
	streams *yamux.Session
	wire    *lastWord
}

// DialChannels connects to a console of the type spice. It lives as long as ctx.
func (p *Project) DialChannels(ctx context.Context, con v1.Console) (*Channels, error) {
	conn, err := p.DialConsole(ctx, con)
	if err != nil {
		return nil, err
	}
	conf := yamux.DefaultConfig()
	conf.EnableKeepAlive, conf.LogOutput = false, io.Discard // the server asks who is there
	conf.MaxStreamWindowSize = 1 << 20                       // a picture, also from far away
	wire := &lastWord{Conn: conn, heard: make(chan struct{})}
	streams, err := yamux.Client(wire, conf)
	return &Channels{streams, wire}, err
}

// Open makes one connection to the machine. Its bytes are those of SPICE from the
// viewer's first on; the machine takes any password.
func (c *Channels) Open() (net.Conn, error) { return c.streams.Open() }

// Close leaves the console, with all its connections.
func (c *Channels) Close() error { return c.streams.Close() }

// Wait returns when the console has ended; see ConsoleEnded for the error.
func (c *Channels) Wait() error {
	<-c.wire.heard
	return c.wire.err
}

// lastWord keeps how a connection ended.
type lastWord struct {
	net.Conn
	once  sync.Once
	heard chan struct{}
	err   error
}

func (w *lastWord) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	if err != nil {
		w.once.Do(func() {
			w.err = err
			close(w.heard)
		})
	}
	return n, err
}

// ConsoleEnded says why the server has ended a console, from an error of its stream.
func ConsoleEnded(err error) (why hcp.ConsoleEnd, text string, is bool) {
	closed, is := errors.AsType[websocket.CloseError](err)
	if !is {
		return "", "", false
	}
	word, text, is := strings.Cut(closed.Reason, ": ")
	return hcp.ConsoleEnd(word), text, is
}

// ListConsoles shows the consoles of the project, EndConsole ends one.
func (p *Project) ListConsoles(ctx context.Context) (v1.Page[v1.ConsoleSession], error) {
	return get[v1.Page[v1.ConsoleSession]](ctx, p.c, p.path+"/consoles", nil)
}

func (p *Project) EndConsole(ctx context.Context, id string, opts ...CallOption) error {
	return remove(ctx, p.c, p.path+"/consoles/"+escape(id), opts)
}

// ListConsoles shows those of all projects.
func (o *Ops) ListConsoles(ctx context.Context) (v1.Page[v1.ConsoleSession], error) {
	return get[v1.Page[v1.ConsoleSession]](ctx, o.c, ops+"/consoles", nil)
}

func (o *Ops) EndConsole(ctx context.Context, id string, opts ...CallOption) error {
	return remove(ctx, o.c, ops+"/consoles/"+escape(id), opts)
}
