//go:build !linux

package api

import "net"

// hasHungUp cannot tell without POLLRDHUP.
func hasHungUp(net.Conn) bool { return false }
