package libvirt

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// openScreen reaches the VNC server of a machine, which listens on its host's
// loopback and lets in nobody who has no password of today. Through a socket of this
// machine libvirtd hands over a connection that needs none; from afar the way is the
// one that leads to libvirtd, and the server gets a password for a while.
func (d *Driver) openScreen(opening, _ context.Context, p *place) (net.Conn, string, error) {
	if p.host.ep.isTLS {
		return nil, "", noScreenOverTLS
	}
	index, screen, err := screenOf(opening, p, func(g libvirtxml.DomainGraphic) bool { return g.VNC != nil })
	if err != nil {
		return nil, "", err
	}
	if index < 0 {
		return nil, "", noConsole
	}
	if p.host.ep.forward == nil {
		conn, err := handedScreen(opening, p, index)
		return conn, "", err
	}
	password, err := d.letIn(opening, p, screen)
	if err != nil {
		return nil, "", err
	}
	conn, err := p.host.ep.forward(opening, "tcp", onLoopback(screen.VNC.Port))
	if err != nil {
		return nil, "", &errLink{err: err}
	}
	return conn, password, nil
}

var noConsole = hcp.Errorf(hcp.CodeFeatureNotSupported, "console_type", "the VM has no console of this type")

// screenOf finds a machine's server of one protocol among its screens. A machine that was
// adopted may have others, or none: then the index is below zero.
func screenOf(ctx context.Context, p *place, isIt func(libvirtxml.DomainGraphic) bool) (index int, screen libvirtxml.DomainGraphic, err error) {
	raw, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) (string, error) {
		return lv.DomainGetXMLDesc(p.dom, golibvirt.DomainXMLSecure)
	})
	if err != nil {
		return 0, screen, err
	}
	var dom libvirtxml.Domain
	if err := dom.Unmarshal(raw); err != nil {
		return 0, screen, err
	}
	if dom.Devices != nil {
		for i, g := range dom.Devices.Graphics {
			if isIt(g) {
				return i, g, nil
			}
		}
	}
	return -1, screen, nil
}

// screenPasswords are those that VNC servers of a host know now.
type screenPasswords struct {
	mu   sync.Mutex
	byID map[golibvirt.UUID]screenPassword
}

type screenPassword struct {
	word   string
	before string // what it replaced: who looked a moment ago saw that one
	until  time.Time
}

// passwordFor is long enough for a viewer to come, and for clocks that differ a little.
const passwordFor = 10 * time.Minute

// letIn gives the server a password. It asks for it when a viewer connects, and knows
// one at a time: who opens a second screen meanwhile gets the same.
func (d *Driver) letIn(ctx context.Context, p *place, screen libvirtxml.DomainGraphic) (password string, err error) {
	if screen.VNC.Port <= 0 {
		return "", noConsole // it listens on a socket of its own
	}
	s := &p.host.screens
	s.mu.Lock()
	defer s.mu.Unlock()
	now, known := d.now(), s.byID[p.dom.UUID]
	if seen := screen.VNC.Passwd; (seen == known.word || seen == known.before) && known.until.Sub(now) > passwordFor/2 {
		return known.word, nil
	}
	next := screenPassword{newVNCPassword(), screen.VNC.Passwd, now.Add(passwordFor)}
	screen.VNC.Passwd, screen.VNC.PasswdValidTo = next.word, next.until.UTC().Format("2006-01-02T15:04:05")
	device, err := screen.Marshal()
	if err != nil {
		return "", err
	}
	err = run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
		return lv.DomainUpdateDeviceFlags(p.dom, device, golibvirt.DomainDeviceModifyLive)
	})
	if err != nil {
		return "", err
	}
	if s.byID == nil || len(s.byID) > 10_000 {
		s.byID = map[golibvirt.UUID]screenPassword{}
	}
	s.byID[p.dom.UUID] = next
	return next.word, nil
}

// The client library cannot receive a descriptor, and ends the process when one
// comes. These few calls of libvirt's protocol are therefore made by hand, on a
// connection that the library never sees.
const (
	remoteProgram, remoteVersion = 0x20008086, 1

	callOpen           = 1
	callAuthList       = 66
	callAuthPolkit     = 70
	callOpenGraphicsFD = 343

	replyWithFDs   = 5
	authWithPolkit = 2
	skipAuth       = 1 // VIR_DOMAIN_OPEN_GRAPHICS_SKIPAUTH
)

type handWire struct {
	net.Conn
	serial uint32
}

// ask makes one call and returns the payload of its answer.
func (w *handWire) ask(proc uint32, args []byte) (kind uint32, payload []byte, err error) {
	w.serial++
	head := make([]byte, 0, frameHeader+len(args))
	for _, word := range []uint32{uint32(frameHeader + len(args)), remoteProgram, remoteVersion, proc, 0, w.serial, 0} {
		head = binary.BigEndian.AppendUint32(head, word)
	}
	if _, err := w.Write(append(head, args...)); err != nil {
		return 0, nil, err
	}
	// exactly as much as is told: a byte more would swallow a descriptor
	answer := make([]byte, frameHeader)
	if _, err := io.ReadFull(w, answer); err != nil {
		return 0, nil, err
	}
	length, status := binary.BigEndian.Uint32(answer), binary.BigEndian.Uint32(answer[24:])
	if length < frameHeader || length > 1<<20 {
		return 0, nil, fmt.Errorf("the host sent a frame of length %d", length)
	}
	payload = make([]byte, length-frameHeader)
	if _, err := io.ReadFull(w, payload); err != nil {
		return 0, nil, err
	}
	if status != 0 {
		return 0, nil, remoteError(payload)
	}
	return binary.BigEndian.Uint32(answer[16:]), payload, nil
}

// remoteError reads code, domain and message.
func remoteError(b []byte) error {
	if len(b) < 16 {
		return errors.New("the host sent a malformed error")
	}
	e := golibvirt.Error{Code: binary.BigEndian.Uint32(b)}
	if n := binary.BigEndian.Uint32(b[12:]); binary.BigEndian.Uint32(b[8:]) == 1 && uint64(n) <= uint64(len(b)-16) {
		e.Message = string(b[16 : 16+n])
	}
	return e
}

func appendString(b []byte, s string) []byte {
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(s))), s...)
	return append(b, make([]byte, -len(s)&3)...)
}

// handedScreen asks libvirtd for a connection to one of the machine's screens.
func handedScreen(ctx context.Context, p *place, index int) (net.Conn, error) {
	raw, err := p.host.ep.dial(ctx)
	if err != nil {
		return nil, &errLink{err: err}
	}
	defer raw.Close()
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	defer stop()
	unix, is := raw.(*net.UnixConn)
	if !is {
		return nil, errors.New("the connection is not a Unix socket")
	}
	w := &handWire{Conn: unix}
	err = w.enter(p.host.ep.driverURI)
	var kind uint32
	if err == nil {
		args := append(appendString(nil, p.dom.Name), p.dom.UUID[:]...)
		for _, word := range []uint32{uint32(p.dom.ID), uint32(index), skipAuth} {
			args = binary.BigEndian.AppendUint32(args, word)
		}
		kind, _, err = w.ask(callOpenGraphicsFD, args)
	}
	switch {
	case err != nil && libvirtCode(err) == 0:
		return nil, &errLink{err: errors.Join(err, ctx.Err())}
	case err != nil:
		return nil, err
	case kind != replyWithFDs:
		return nil, errors.New("the host did not pass a file descriptor")
	}
	return received(unix)
}

// enter is the greeting that libvirtd wants.
func (w *handWire) enter(uri string) error {
	_, ways, err := w.ask(callAuthList, nil)
	if err != nil {
		return err
	}
	if len(ways) >= 8 && binary.BigEndian.Uint32(ways[4:]) == authWithPolkit {
		if _, _, err := w.ask(callAuthPolkit, nil); err != nil {
			return err
		}
	}
	args := appendString(binary.BigEndian.AppendUint32(nil, 1), uri)
	_, _, err = w.ask(callOpen, binary.BigEndian.AppendUint32(args, 0))
	return err
}

// received takes the descriptor that comes with the next byte.
func received(from *net.UnixConn) (net.Conn, error) {
	one, extra := make([]byte, 1), make([]byte, syscall.CmsgSpace(4))
	_, n, _, _, err := from.ReadMsgUnix(one, extra)
	if err != nil {
		return nil, &errLink{err: err}
	}
	var fds []int
	messages, err := syscall.ParseSocketControlMessage(extra[:n])
	if err == nil && len(messages) == 1 {
		fds, err = syscall.ParseUnixRights(&messages[0])
	}
	if err != nil || len(fds) != 1 {
		return nil, errors.Join(err, errors.New("the host did not pass a file descriptor"))
	}
	file := os.NewFile(uintptr(fds[0]), "screen")
	defer file.Close()
	return net.FileConn(file)
}

// onLoopback is a port of the host itself.
func onLoopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
