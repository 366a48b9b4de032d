package libvirt

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// sendFrom sends one datagram as if it came in by a bridge of the host, from the
// network namespace in which its libvirtd runs.
func sendFrom(ctx context.Context, ep endpoint, bridge string, to netip.Addr, packet []byte) error {
	namespace, err := namespaceOf(ctx, ep)
	if err != nil {
		return err
	}
	if namespace != nil {
		defer namespace.Close()
	}
	sent := make(chan error, 1)
	go func() {
		if namespace != nil {
			runtime.LockOSThread() // for good: the thread ends with the goroutine, and its namespace with it
			if err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err != nil {
				sent <- fmt.Errorf("enter the network namespace of libvirtd: %w", err)
				return
			}
		}
		sent <- sendHere(bridge, to, packet)
	}()
	return <-sent
}

// namespaceOf is the network of the process behind the socket; nil: it is ours, or it
// may not be seen, which the bridge then tells.
func namespaceOf(ctx context.Context, ep endpoint) (*os.File, error) {
	conn, err := ep.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	socket, is := conn.(syscall.Conn)
	if !is {
		return nil, errNoWire
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	var peer *unix.Ucred
	var asked error
	err = raw.Control(func(fd uintptr) { peer, asked = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err = errors.Join(err, asked); err != nil {
		return nil, err
	}
	theirs, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", peer.Pid))
	if err != nil {
		return nil, nil
	}
	a, aerr := theirs.Stat()
	b, berr := os.Stat("/proc/thread-self/ns/net")
	if aerr == nil && berr == nil && os.SameFile(a, b) {
		_ = theirs.Close()
		return nil, nil
	}
	return theirs, nil
}

func sendHere(bridge string, to netip.Addr, packet []byte) error {
	card, err := net.InterfaceByName(bridge)
	if err != nil {
		return errNoWire
	}
	addresses, err := card.Addrs()
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(addresses, func(a net.Addr) bool { n, is := a.(*net.IPNet); return is && n.IP.Equal(to.AsSlice()) }) {
		return errNoWire
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if err := unix.BindToDevice(fd, bridge); err != nil {
		return err
	}
	return unix.Sendto(fd, packet, 0, &unix.SockaddrInet4{Port: 67, Addr: to.As4()})
}
