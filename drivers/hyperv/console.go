package hyperv

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/internal/console"
	"github.com/lotuscloud/hcp/drivers/hyperv/internal/winrs"
)

var _ drivers.ConsoleOpener = (*Driver)(nil)

// maxCaptureBytes keeps the response with a screen that does not compress within the transport's limit.
const maxCaptureBytes = 2 << 20

// OpenConsole serves the type vnc from the VM's thumbnail, keyboard and mouse, and tunnels the type rdp to
// the host's VMConnect listener.
func (d *Driver) OpenConsole(ctx context.Context, id hcp.VMID, ref hcp.ProviderRef, typ hcp.ConsoleType) (drivers.Console, error) {
	if typ != hcp.ConsoleVNC && typ != hcp.ConsoleRDP {
		return drivers.Console{}, hcp.Errorf(hcp.CodeFeatureNotSupported, "console_type", "the cluster does not support this console type")
	}
	c, err := d.findConsole(ctx, id, ref)
	var conn io.ReadWriteCloser
	switch {
	case err != nil:
	case typ == hcp.ConsoleRDP:
		conn, err = c.openRDP(ctx)
	default:
		conn, err = d.consoles.Open(ctx, string(id)+"/"+c.vm.ID, c)
	}
	if _, ok := errors.AsType[*hcp.Error](err); err != nil && !ok {
		err = errUnreachable.WithCause(err)
	}
	return drivers.Console{ReadWriteCloser: conn, Type: typ}, err
}

// consoleVM is a running VM that had the marker of id when it was read.
type consoleVM struct {
	d  *Driver
	id hcp.VMID
	vm *vm
}

// findConsole reads the VM within the consoles' share of the host's lanes.
func (d *Driver) findConsole(ctx context.Context, id hcp.VMID, ref hcp.ProviderRef) (c consoleVM, err error) {
	waiting, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	err = d.consoles.Read(waiting, ref.Host, func(ctx context.Context) (err error) {
		c, err = d.locateConsole(ctx, id, ref)
		return err
	})
	return c, err
}

func (d *Driver) locateConsole(ctx context.Context, id hcp.VMID, ref hcp.ProviderRef) (consoleVM, error) {
	v, err := d.locate(ctx, ref)
	switch {
	case err != nil:
	case v == nil:
		err = errNoVM
	case id == "" || v.marker().vm != id:
		err = errForeign
	case !hasConsole(v.State):
		err = errNotRunning
	}
	return consoleVM{d, id, v}, err
}

// hasConsole includes the transitions, so that a session survives a reset or a checkpoint.
func hasConsole(s state) bool {
	return s != stateOff && s != stateSaved && s != stateFastSaved && s != stateHibernated
}

func (c consoleVM) Host() string { return c.vm.host.name }

func (c consoleVM) Relocate(ctx context.Context) (console.VM, error) {
	return c.d.locateConsole(ctx, c.id, c.vm.ref())
}

func (c consoleVM) Capture(ctx context.Context, known console.Known) (console.Capture, error) {
	var out struct {
		console.Capture
		State state `json:"state"`
	}
	err := c.d.read(ctx, c.vm.host, "read-screen", c.vm.target(params{"width": known.Width, "height": known.Height,
		"hashes": known.Hashes, "rows": console.BandRows, "maxBytes": maxCaptureBytes}), &out)
	// Other failures of the method pass, as when the guest changes its resolution. The keyboard still works.
	const accessDenied, notSupported = 32769, 32770
	switch {
	case err != nil:
	case !hasConsole(out.State):
		err = errNotRunning
	case out.ReturnValue == accessDenied || out.ReturnValue == notSupported:
		err = byCodes("", out.ReturnValue).WithCause(fmt.Errorf("GetVirtualSystemThumbnailImage on %s returned %d", c.Host(), out.ReturnValue))
	}
	return out.Capture, err
}

func (c consoleVM) Send(ctx context.Context, steps []console.Step) error {
	var out struct {
		ReturnValue uint32 `json:"returnValue"`
	}
	err := c.d.change(ctx, c.vm.host, "send-input", c.vm.target(params{"steps": steps}), &out)
	script, _ := errors.AsType[*winrs.ScriptError](err)
	transport, _ := errors.AsType[*winrs.TransportError](err)
	switch {
	case script != nil && script.ID == "hcp:changed", transport != nil && !transport.Sent:
		return errors.Join(console.ErrNotSent, err)
	case err == nil && out.ReturnValue != 0:
		return console.ErrDeclined
	}
	return err
}
