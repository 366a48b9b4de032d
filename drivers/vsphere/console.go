package vsphere

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"github.com/coder/websocket"
	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/line"
)

// OpenConsole opens the screen. The ticket is asked for at this moment, as it lives for
// seconds and is good once; it names the host, and the certificate that the host shows.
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
	if p := power(m.Runtime); p != hcp.PowerRunning && p != hcp.PowerPaused {
		return drivers.Console{}, notRunning
	}
	res, err := methods.AcquireTicket(opening, d.api.changes, &types.AcquireTicket{This: m.Self, TicketType: string(types.VirtualMachineTicketTypeWebmks)})
	if err != nil {
		return drivers.Console{}, surelyNot(err)
	}
	conn, err := d.screen(opening, res.Returnval)
	if err != nil {
		return drivers.Console{}, surelyNot(err)
	}
	return drivers.Console{ReadWriteCloser: d.viewed(ctx, conn), Type: hcp.ConsoleVNC}, nil
}

// screen dials the host that runs the machine, and takes no other than the ticket names.
func (d *Driver) screen(ctx context.Context, t types.VirtualMachineTicket) (*websocket.Conn, error) {
	check, err := pinThumbprint(hostThumbprint(t.SslCertificate, t.CertThumbprintList, t.SslThumbprint))
	if err != nil {
		return nil, &linkError{what: "console", err: err}
	}
	here := d.api.reads.client.URL()
	host := cmp.Or(strings.Trim(t.Host, "*"), here.Hostname())
	port := here.Port()
	if t.Port != 0 {
		port = strconv.Itoa(int(t.Port))
	}
	over := line.Transport(check, connections(true))
	conn, res, err := websocket.Dial(ctx, "wss://"+net.JoinHostPort(host, port)+"/ticket/"+t.Ticket,
		&websocket.DialOptions{HTTPClient: &http.Client{Transport: over}, Subprotocols: []string{"binary"}})
	if err == nil {
		return conn, nil
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err // its text holds the ticket
	}
	if res != nil {
		err = &statusError{res.StatusCode}
	}
	return nil, &linkError{what: "console", err: err}
}

// view is the byte stream of a console. It ends with its context and with the driver,
// whether anybody reads or not.
type view struct {
	net.Conn
	conn   *websocket.Conn
	cancel context.CancelFunc
	once   sync.Once
}

func (d *Driver) viewed(ctx context.Context, conn *websocket.Conn) *view {
	ctx, cancel := context.WithCancel(ctx)
	v := &view{Conn: websocket.NetConn(ctx, conn, websocket.MessageBinary), conn: conn, cancel: cancel}
	stop := context.AfterFunc(d.api.done, cancel)
	context.AfterFunc(ctx, func() {
		stop()
		v.end()
	})
	return v
}

func (v *view) end() { v.once.Do(func() { _ = v.conn.CloseNow() }) }

// Close cuts the connection at once: the far end has nothing to say that a viewer who
// left would wait for.
func (v *view) Close() error {
	v.cancel()
	v.end()
	return nil
}
