package sim

import (
	"context"
	"crypto/rand"
	"net"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

var _ drivers.ConsoleOpener = (*Driver)(nil)

// OpenConsole opens one at the simulated hypervisor, which counts them. What it shows is
// made here: a test card, and a line that repeats what is typed.
func (d *Driver) OpenConsole(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, typ hcp.ConsoleType) (drivers.Console, error) {
	show, known := map[hcp.ConsoleType]func(net.Conn){hcp.ConsoleVNC: showScreen, hcp.ConsoleSerial: showLine}[typ]
	if !known {
		return drivers.Console{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "console_type", "the cluster does not support this console type")
	}
	req := simapi.ConsoleRequest{Target: ours(drivers.Token{VM: vm}, ref), Console: rand.Text()}
	if err := d.api.call(ctx, simapi.OpOpenConsole, req, &simapi.TaskAnswer{}); err != nil {
		return drivers.Console{}, classify(simapi.OpOpenConsole, err)
	}
	near, far := net.Pipe()
	v := &view{Conn: near, d: d, req: req}
	v.life, v.end = context.WithCancel(ctx)
	d.views.Store(v, true)
	context.AfterFunc(v.life, func() { _ = v.Close() })
	go show(far)
	go v.watch()
	return drivers.Console{ReadWriteCloser: v, Type: typ}, nil
}

// view is one open console.
type view struct {
	net.Conn
	d    *Driver
	req  simapi.ConsoleRequest
	life context.Context
	end  context.CancelFunc
	once sync.Once
}

// Close tells the hypervisor, too.
func (v *view) Close() (err error) {
	v.once.Do(func() {
		v.end()
		err = v.Conn.Close()
		// A hypervisor that is away, or has no such console, has none that is open.
		_ = v.d.api.call(context.Background(), simapi.OpCloseConsole, v.req, &simapi.TaskAnswer{})
		v.d.views.Delete(v)
	})
	return err
}

// watch is the console's connection to the hypervisor: it ends with the machine, and a
// process that dies leaves no console open.
func (v *view) watch() {
	defer v.Close()
	_ = v.d.api.lasting(v.life, simapi.OpViewConsole, v.req, &simapi.OK{})
}
