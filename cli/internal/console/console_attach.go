package console

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/transport/rfb"
)

// leaveKey is Ctrl-], as telnet and virsh have it: all else is the guest's.
const leaveKey = 0x1d

// attach joins this terminal and a serial line, until one of them ends. What comes from no
// terminal is sent as it is, and its end does not end the line: a script reads on.
func attach(ctx context.Context, a *command.App, p *client.Project, con v1.Console, vm string) error {
	ctx, leave := context.WithCancel(ctx)
	defer leave()
	line, err := dialSerial(ctx, a, p, con, vm)
	if err != nil {
		return err
	}
	defer line.Close()
	defer context.AfterFunc(ctx, func() { _ = line.Close() })()
	if a.Term.In {
		a.Note("Connected. Press Ctrl-] to exit.")
		restore, err := rawTerminal(a)
		if err != nil {
			return err
		}
		defer restore()
	}
	go func() {
		b := make([]byte, 4096)
		for {
			n, err := a.IO.In.Read(b)
			at := -1
			if a.Term.In {
				at = bytes.IndexByte(b[:n], leaveKey)
			}
			if at >= 0 {
				n = at
			}
			if _, sent := line.Write(b[:n]); sent != nil || at >= 0 {
				leave()
				return
			}
			if err != nil {
				return
			}
		}
	}()
	_, err = io.Copy(a.IO.Out, line)
	if ctx.Err() != nil { // by the key, or by a signal: either is how one leaves
		return nil
	}
	return err
}

// rawTerminal lets every key through to the guest. Whatever ends the command, restore
// must run: it is deferred, and signals end the context and not the process.
func rawTerminal(a *command.App) (restore func(), err error) {
	stream, is := a.IO.In.(command.Interruptible)
	file, isFile := stream.Reader.(*os.File)
	if !is || !isFile {
		return func() {}, nil
	}
	before, err := term.MakeRaw(int(file.Fd()))
	if err != nil {
		return nil, fmt.Errorf("cannot use the terminal for a console: %w", err)
	}
	return func() {
		_ = term.Restore(int(file.Fd()), before)
		fmt.Fprintln(a.IO.Err)
	}, nil
}

// greetWithin keeps who says nothing from being in the viewer's way.
const greetWithin = 10 * time.Second

// writeViewerFile tells virt-viewer where to look, and what to say there.
func writeViewerFile(file string, typ hcp.ConsoleType, ln net.Listener, password, vm string) error {
	content := fmt.Sprintf("[virt-viewer]\ntype=%s\nhost=127.0.0.1\nport=%d\npassword=%s\ntitle=%s\ndelete-this-file=1\n",
		typ, ln.Addr().(*net.TCPAddr).Port, password, display.Printable(vm))
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600) // the viewer deletes it: never somebody's own
	if errors.Is(err, fs.ErrExist) {
		return failure.Usage("file_exists", "file %s already exists, and the viewer would delete it", file)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteString(content)
	return errors.Join(err, f.Close())
}

// forViewer writes the file that tells virt-viewer where to look, which is here, and
// carries the screen for the first who knows the password in it.
func forViewer(ctx context.Context, a *command.App, p *client.Project, con v1.Console, vm, file string) error {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer ln.Close()
	defer context.AfterFunc(ctx, func() { _ = ln.Close() })()
	password := rand.Text()[:8] // VNC knows no longer ones
	if err := writeViewerFile(file, con.Type, ln, password, vm); err != nil {
		return err
	}
	a.Note("Run within one minute: remote-viewer %s", display.ShellQuote(file))
	var viewer net.Conn
	for {
		if viewer, err = ln.Accept(); err != nil {
			return errors.Join(ctx.Err(), err)
		}
		err = viewer.SetDeadline(clock.SocketDeadline(ctx, greetWithin))
		if err == nil {
			err = rfb.Welcome(viewer, password)
		}
		if err == nil {
			err = viewer.SetDeadline(time.Time{})
		}
		if err == nil {
			break
		}
		_ = viewer.Close()
	}
	defer viewer.Close()
	_ = ln.Close()
	screen, err := p.DialConsole(ctx, con)
	if err != nil {
		return err
	}
	defer screen.Close()
	if err := rfb.Enter(screen, ""); err != nil {
		return err
	}
	ended := make(chan error, 2)
	go func() {
		_, err := io.Copy(viewer, screen)
		ended <- err
	}()
	go func() {
		_, _ = io.Copy(screen, viewer)
		ended <- nil
	}()
	return <-ended
}
