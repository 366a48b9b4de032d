package proxmox

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"sync"

	"github.com/coder/websocket"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// OpenConsole opens the screen. The serial line has a proxy of its own, which knows
// users and no tokens; it is refused before anything is sent.
func (d *Driver) OpenConsole(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, typ hcp.ConsoleType) (drivers.Console, error) {
	if typ != hcp.ConsoleVNC {
		return drivers.Console{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "console_type", "the cluster does not support this console type")
	}
	opening, cancel := d.bounded(ctx)
	defer cancel()
	m, err := d.locate(opening, ref)
	if err != nil {
		return drivers.Console{}, surelyNot(err)
	}
	if m == nil {
		return drivers.Console{}, hcp.NotFound("VM on the hypervisor")
	}
	if err := m.mustBe(vm); err != nil {
		return drivers.Console{}, err
	}
	s, err := d.state(opening, m)
	if err != nil {
		return drivers.Console{}, surelyNot(err)
	}
	if p := s.power(); p != hcp.PowerRunning && p != hcp.PowerPaused {
		return drivers.Console{}, notRunning
	}
	screen, password, err := d.api.screen(opening, m)
	if err != nil {
		return drivers.Console{}, surelyNot(err)
	}
	return drivers.Console{ReadWriteCloser: d.api.session(ctx, screen), Type: hcp.ConsoleVNC, Password: password}, nil
}

// vncProxy is what a node says of the listener that it has opened for ten seconds.
type vncProxy struct {
	Port     word   `json:"port"`
	Ticket   string `json:"ticket"`
	Password string `json:"password"`
}

// screen asks for a listener and dials it at once. The listener is at the node that
// answered, wherever the machine runs, and lets in only whoever asked for it: both
// requests go to one address and show the same credentials.
func (c *client) screen(ctx context.Context, m *machine) (*websocket.Conn, string, error) {
	var proxy vncProxy
	var by *url.URL
	// Older versions give a password of its own only to who asks for it.
	params := url.Values{"websocket": {"1"}, "generate-password": {"1"}}
	err := c.call(ctx, exchange{method: http.MethodPost, path: m.path("vncproxy"), params: params, out: &proxy, mutates: true, by: &by})
	if err != nil {
		return nil, "", err
	}
	seal, err := c.pass.stamp(ctx)
	if err != nil {
		return nil, "", err
	}
	header := http.Header{}
	seal.put(header, false)
	query := url.Values{"port": {string(proxy.Port)}, "vncticket": {proxy.Ticket}}
	what := exchange{method: http.MethodGet, path: m.path("vncwebsocket")}
	conn, res, err := websocket.Dial(ctx, by.String()+"/api2/json"+what.path+"?"+query.Encode(),
		&websocket.DialOptions{HTTPClient: c.reads, HTTPHeader: header, Subprotocols: []string{"binary"}})
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err // its text holds the ticket
		}
		if res != nil {
			return nil, "", &apiError{what: what.String(), status: res.StatusCode, message: res.Status}
		}
		return nil, "", &linkError{what: what.String(), err: err}
	}
	return conn, proxy.Password, nil
}

// session is the byte stream of a console. It ends with its context and with the
// driver, whether anybody reads or not.
type session struct {
	net.Conn
	conn   *websocket.Conn
	cancel context.CancelFunc
	once   sync.Once
}

func (c *client) session(ctx context.Context, conn *websocket.Conn) *session {
	ctx, cancel := context.WithCancel(ctx)
	s := &session{Conn: websocket.NetConn(ctx, conn, websocket.MessageBinary), conn: conn, cancel: cancel}
	stop := context.AfterFunc(c.done, cancel)
	context.AfterFunc(ctx, func() {
		stop()
		s.end()
	})
	return s
}

func (s *session) end() { s.once.Do(func() { _ = s.conn.CloseNow() }) }

// Close cuts the connection at once: the far end has nothing to say that a viewer
// who left would wait for.
func (s *session) Close() error {
	s.cancel()
	s.end()
	return nil
}
