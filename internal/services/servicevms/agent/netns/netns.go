//go:build linux

// Package netns runs code in another network namespace. It must never leave a thread there. Start reading at Do.
package netns

import (
	"context"
	"fmt"
	"net"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// Do calls f in the namespace at a path. The sockets and processes that f creates are there too, but not its goroutines.
func Do(path string, f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer func() { _ = home.Close() }()
	other, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = other.Close() }()
	if err := unix.Setns(int(other.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("entering %s: %w", path, err)
	}
	defer func() {
		if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(err) // Other goroutines must not get this thread.
		}
	}()
	return f()
}

// Dial connects to an IP address from the namespace at a path.
func Dial(ctx context.Context, path, network, address string) (conn net.Conn, err error) {
	err = Do(path, func() error {
		// A fallback would connect from another goroutine.
		conn, err = (&net.Dialer{FallbackDelay: -1}).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}
