package hyperv

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/vmconnect"
)

// rdpCheckInterval is how often a tunnel checks that its VM still runs on the host and has its marker.
const rdpCheckInterval = 5 * time.Second

var errNoVMConnect = hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "HCP cannot reach the host's VMConnect port (2179 by default)")

// openRDP returns a tunnel that connects to the host once the client's preconnection blob has named this VM.
// The client authenticates to the host inside TLS, so HCP's credentials play no part.
func (c consoleVM) openRDP(ctx context.Context) (io.ReadWriteCloser, error) {
	var out struct {
		Ports []int `json:"ports"`
	}
	err := c.d.consoles.Read(ctx, c.Host(), func(ctx context.Context) error {
		return c.d.read(ctx, c.vm.host, "read-vmconnect", params{}, &out)
	})
	if err != nil {
		return nil, err
	}
	if len(out.Ports) == 0 {
		return nil, errNoVMConnect.WithCause(fmt.Errorf("%s has no Msvm_TerminalServiceSettingData", c.Host()))
	}
	near, far := net.Pipe()
	ctx, end := c.d.consoles.Session(ctx)
	context.AfterFunc(ctx, func() { _ = far.Close() })
	go func() {
		defer end()
		c.watch(ctx)
	}()
	go func() {
		defer end()
		server, err := c.connectRDP(ctx, far, net.JoinHostPort(c.vm.host.address, strconv.Itoa(out.Ports[0])))
		if errors.Join(vmconnect.WriteResult(far, err), err) != nil {
			return
		}
		go func() {
			defer end()
			_, _ = io.Copy(far, server)
		}()
		_, _ = io.Copy(server, far)
	}()
	return near, nil
}

// connectRDP checks the client's blob and sends the host its own. The connection ends with ctx.
func (c consoleVM) connectRDP(ctx context.Context, client net.Conn, address string) (net.Conn, error) {
	_ = client.SetReadDeadline(clock.SocketDeadline(ctx, c.d.timeout)) // It fails only if the pipe is closed.
	blob, err := vmconnect.Read(client)
	_ = client.SetReadDeadline(time.Time{})
	if err == nil {
		blob, err = blob.Authorize(c.vm.ID, c.vm.providerID())
	}
	if err != nil {
		return nil, err
	}
	server, err := (&net.Dialer{Timeout: c.d.timeout}).DialContext(ctx, "tcp", address)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = server.Close() })
		_, err = server.Write(blob.Bytes())
	}
	if err != nil {
		return nil, errNoVMConnect.WithCause(err)
	}
	return server, nil
}

// watch returns when ctx ends or the VM has stopped, moved or lost its marker. A failed read proves none of that.
func (c consoleVM) watch(ctx context.Context) {
	ticks, stop := clock.Real().NewTicker(rdpCheckInterval)
	defer stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		now, err := c.d.findConsole(ctx, c.id, c.vm.ref())
		if hcp.IsCode(err, hcp.CodeConflict) || hcp.IsCode(err, hcp.CodeNotFound) || err == nil && now.vm.host != c.vm.host {
			return
		}
	}
}
