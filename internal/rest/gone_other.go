//go:build !linux

package rest

import "net"

// hasHungUp cannot tell without POLLRDHUP.
func hasHungUp(net.Conn) bool { return false }
