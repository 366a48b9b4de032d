package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
)

// The ports of nodes lie below those that the kernel hands out by itself: a node
// finds its own free again after it was killed.
const lowestPort, highestPort = 20000, 32000

// freePorts reserves n loopback addresses until the test ends. A node binds its TCP ports only
// while it runs, so the reservation is the UDP port of the same number, which tests in other
// processes see as well.
func freePorts(t testing.TB, n int) (addresses []string, err error) {
	for range 1000 {
		if len(addresses) == n {
			return addresses, nil
		}
		address := fmt.Sprintf("127.0.0.1:%d", lowestPort+rand.IntN(highestPort-lowestPort))
		reservation, err := net.ListenPacket("udp", address)
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = reservation.Close() })
		l, err := net.Listen("tcp", address)
		if err != nil {
			continue
		}
		_ = l.Close()
		addresses = append(addresses, address)
	}
	return nil, fmt.Errorf("no %d free ports between %d and %d", n, lowestPort, highestPort)
}

// FreePort reserves one loopback address until the test ends.
func FreePort(t testing.TB) string {
	t.Helper()
	addresses, err := freePorts(t, 1)
	if err != nil {
		t.Fatal(err)
	}
	return addresses[0]
}
