package proxmox

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"sync"

	"github.com/coder/websocket"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var noSuchConsole = hcp.Errorf(hcp.CodeFeatureNotSupported, "console_type", "the cluster does not support this console type")

// OpenConsole opens the VNC or the serial console.
func (d *Driver) OpenConsole(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, typ hcp.ConsoleType) (drivers.Console, error) {
	if typ != hcp.ConsoleVNC && typ != hcp.ConsoleSerial {
		return drivers.Console{}, noSuchConsole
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
	if typ == hcp.ConsoleSerial {
		return d.openSerial(ctx, opening, m)
	}
	// Older versions give a password of its own only to who asks for it.
	screen, proxy, err := d.api.dialConsole(opening, m, "vncproxy", url.Values{"websocket": {"1"}, "generate-password": {"1"}})
	if err != nil {
		return drivers.Console{}, surelyNot(err)
	}
	return drivers.Console{ReadWriteCloser: d.api.session(ctx, screen), Type: hcp.ConsoleVNC, Password: proxy.Password}, nil
}

// vncProxy is what a node says of the listener that it has opened for ten seconds.
type vncProxy struct {
	Port     word   `json:"port"`
	User     string `json:"user"`
	Ticket   string `json:"ticket"`
	Password string `json:"password"`
}

// dialConsole asks for a listener and dials it at once. The listener is at the node that
// answered, wherever the machine runs, and lets in only whoever asked for it: both
// requests go to one address and show the same credentials.
func (c *client) dialConsole(ctx context.Context, m *machine, kind string, params url.Values) (*websocket.Conn, vncProxy, error) {
	var proxy vncProxy
	var by *url.URL
	err := c.call(ctx, exchange{method: http.MethodPost, path: m.path(kind), params: params, out: &proxy, mutates: true, by: &by})
	if err != nil {
		return nil, proxy, err
	}
	seal, err := c.pass.stamp(ctx)
	if err != nil {
		return nil, proxy, err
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
			return nil, proxy, &apiError{what: what.String(), status: res.StatusCode, message: res.Status}
		}
		return nil, proxy, &linkError{what: what.String(), err: err}
	}
	return conn, proxy, nil
}

// session is the byte stream of a console. It ends with its context and with the
// driver, whether anybody reads or not.
type session struct {
	net.Conn
	conn   *websocket.Conn
	ctx    context.Context // Ends with the session.
	cancel context.CancelFunc
	once   sync.Once
}

func (c *client) session(ctx context.Context, conn *websocket.Conn) *session {
	ctx, cancel := context.WithCancel(ctx)
	s := &session{Conn: websocket.NetConn(ctx, conn, websocket.MessageBinary), conn: conn, ctx: ctx, cancel: cancel}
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
