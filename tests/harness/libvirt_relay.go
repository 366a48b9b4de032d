package harness

import (
	"io"
	"net"
	"testing"
)

// Relay lets the host's guests reach a free loopback address of the test, which it returns, at a port of the host.
func (h *Host) Relay(t testing.TB, port string) (address string) {
	t.Helper()
	free, err := freePorts(t, 1)
	if err != nil {
		t.Fatal(err)
	}
	space, err := h.openNamespace()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = space.Close() }()
	var listener net.Listener
	err = (&Machine{space: space}).In(func() (err error) {
		listener, err = net.Listen("tcp4", ":"+port)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for guest, err := listener.Accept(); err == nil; guest, err = listener.Accept() {
			go relayGuest(guest, free[0])
		}
	}()
	return free[0]
}

func relayGuest(guest net.Conn, address string) {
	defer func() { _ = guest.Close() }()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, guest)
		_ = server.Close()
	}()
	_, _ = io.Copy(guest, server)
}
