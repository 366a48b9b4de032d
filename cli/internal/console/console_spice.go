package console

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"

	"github.com/adrg/xdg"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/transport/spice"
)

// forSPICE carries a console for a SPICE viewer on this machine, until either has enough.
// Without a file that the caller names, the viewer is started here if there is one.
func forSPICE(ctx context.Context, a *command.App, p *client.Project, con v1.Console, vm, file string) error {
	ctx, leave := context.WithCancel(ctx)
	defer leave()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer ln.Close()
	d := spiceDoor{app: a, password: rand.Text()}
	if d.key, err = spice.NewKey(); err != nil {
		return err
	}
	starts := file == ""
	if starts {
		file = filepath.Join(xdg.CacheHome, "hcpctl", string(con.ID)+".vv")
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			return err
		}
		defer os.Remove(file)
	}
	if d.screen, err = p.DialChannels(context.WithoutCancel(ctx), con); err != nil { // so that the server hears why it ends
		return err
	}
	defer d.screen.Close()
	if err := writeViewerFile(file, con.Type, ln, d.password, vm); err != nil {
		return err
	}
	go func() {
		for {
			viewer, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				if d.carry(viewer) {
					leave()
				}
			}()
		}
	}()
	if !starts || !startViewer(ctx, a, file, leave) {
		a.Note("To connect, run: remote-viewer %s", display.ShellQuote(file))
	}
	ended := make(chan error, 1)
	go func() { ended <- d.screen.Wait() }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return nil
	}
}

// startViewer reports whether there is a viewer and a screen for it. left is called when
// it has ended.
func startViewer(ctx context.Context, a *command.App, file string, left func()) bool {
	if runtime.GOOS == "linux" && a.Env["DISPLAY"] == "" && a.Env["WAYLAND_DISPLAY"] == "" {
		return false
	}
	path, err := exec.LookPath("remote-viewer")
	if err != nil {
		return false
	}
	viewer := exec.CommandContext(ctx, path, file)
	if err := viewer.Start(); err != nil {
		return false
	}
	go func() {
		_ = viewer.Wait() // how it ended is on its own screen
		left()
	}()
	return true
}

// spiceDoor lets in the viewer that knows the password.
type spiceDoor struct {
	app      *command.App
	screen   *client.Channels
	key      *rsa.PrivateKey
	password string
}

// carry serves one connection of a viewer, and reports whether the viewer has left the
// console with it.
func (d spiceDoor) carry(viewer net.Conn) (hasLeft bool) {
	defer viewer.Close()
	late := clock.SocketDeadline(context.Background(), greetWithin)
	if viewer.SetDeadline(late) != nil {
		return false
	}
	link, err := spice.ReadLink(viewer)
	if err != nil {
		return false
	}
	machine, err := d.screen.Open()
	if err != nil {
		return false
	}
	defer machine.Close()
	if errors.Join(machine.SetDeadline(late), spice.Admit(viewer, machine, link, d.key, d.password),
		machine.SetDeadline(time.Time{}), viewer.SetDeadline(time.Time{})) != nil {
		return false
	}
	byViewer := make(chan bool, 2)
	go func() {
		_, _ = io.Copy(viewer, machine)
		byViewer <- false
	}()
	go func() {
		_, _ = io.Copy(machine, viewer)
		byViewer <- true
	}()
	return <-byViewer && link.IsMain()
}
