package console

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// rdpInstructions takes the port and the preconnection blob. FreeRDP needs /port, because /vmconnect
// overrides a port in /v.
const rdpInstructions = `To connect with FreeRDP, run:

  xfreerdp /vmconnect:%[2]s /v:127.0.0.1 /port:%[1]d

For Remote Desktop Connection (mstsc), save these lines as an .rdp file and open it:

  full address:s:127.0.0.1:%[1]d
  pcb:s:%[2]s
  negotiate security layer:i:0

`

// rdpConsole is vm console --type rdp with an operator token.
func rdpConsole(ctx context.Context, a *command.App, ref string) error {
	o, err := a.Ops()
	if err != nil {
		return err
	}
	vm, err := a.OpsVM(ctx, o, ref)
	if err != nil {
		return err
	}
	subject := a.About("vm", ref, "console")
	con, err := o.OpenRDPConsole(ctx, vm)
	switch {
	case err != nil:
		return subject.Failed(err)
	case a.Global.Output != command.FormatTable:
		return command.ShowOne(a, consolePage, con)
	}
	err = serveRDP(ctx, a, o, vm, con)
	if why, text, ended := client.ConsoleEnded(err); ended && (why == hcp.ConsoleRefused || why == hcp.ConsoleNotOpened) {
		f := &failure.Error{Code: hcp.CodeUnavailable, Reason: string(why), Message: "the RDP console was not opened: " + text, Cause: err}
		if why == hcp.ConsoleRefused {
			f.Code, f.Hint = hcp.CodeForbidden, "open a new tunnel, and connect with the command or the .rdp lines that it prints"
		}
		return f
	}
	return ended(subject, err)
}

// serveRDP tunnels local connections until ctx ends or one of them fails. Each connection takes its own
// token, because RDP clients reconnect after they have prompted for a certificate or a password.
func serveRDP(ctx context.Context, a *command.App, o *client.Ops, vm string, first v1.Console) error {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	serving, stop := context.WithCancelCause(ctx)
	var tunnels sync.WaitGroup
	defer tunnels.Wait()
	defer stop(nil)
	context.AfterFunc(serving, func() { _ = ln.Close() })
	if _, err := fmt.Fprintf(a.IO.Out, rdpInstructions, ln.Addr().(*net.TCPAddr).Port, first.PreconnectionBlob); err != nil {
		return err
	}
	a.Note("Sign in with your Windows account for the Hyper-V host. Press Ctrl-C to close the tunnel.")
	for con := first; ; con = (v1.Console{}) {
		local, err := ln.Accept()
		if err != nil {
			if stop(err); ctx.Err() != nil {
				return nil
			}
			return context.Cause(serving)
		}
		tunnels.Go(func() {
			defer func() { _ = local.Close() }()
			if err := tunnelRDP(serving, o, vm, con, local); err != nil {
				stop(err)
			}
		})
	}
}

// tunnelRDP carries one connection, with the token of con if that is still valid. It returns nil if the
// client or the host closed the connection.
func tunnelRDP(ctx context.Context, o *client.Ops, vm string, con v1.Console, local net.Conn) (err error) {
	// The connection outlives ctx, so that Close can tell the server why it ends.
	dial := func() (net.Conn, error) { return o.DialConsole(context.WithoutCancel(ctx), con) }
	var remote net.Conn
	if con.Token != "" {
		remote, err = dial()
	}
	if con.Token == "" || hcp.IsCode(err, hcp.CodeUnauthorized) {
		if con, err = o.OpenRDPConsole(ctx, vm); err == nil {
			remote, err = dial()
		}
	}
	if err != nil {
		return err
	}
	ctx, leave := context.WithCancel(ctx)
	defer leave()
	defer func() { _ = remote.Close() }()
	context.AfterFunc(ctx, func() { _, _ = remote.Close(), local.Close() })
	go func() {
		// After a failed write to the server, the read below reports the reason.
		_, _ = io.Copy(ignoreErrors{remote}, local)
		leave()
	}()
	_, err = io.Copy(ignoreErrors{local}, remote)
	if why, _, ended := client.ConsoleEnded(err); why == hcp.ConsoleCut || why == hcp.ConsoleLeft || !ended && ctx.Err() != nil {
		return nil
	}
	return err
}

// ignoreErrors is a writer that never fails.
type ignoreErrors struct{ w io.Writer }

func (i ignoreErrors) Write(p []byte) (int, error) {
	_, _ = i.w.Write(p)
	return len(p), nil
}
