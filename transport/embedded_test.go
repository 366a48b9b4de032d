package transport

import (
	"context"
	"errors"
	"net"
	"os"
	"testing"

	"github.com/nats-io/nats.go"
)

// stalledServer lets its first handshakes time out.
type stalledServer struct {
	server nats.InProcessConnProvider
	stalls int
}

func (s *stalledServer) InProcessConn() (net.Conn, error) {
	if s.stalls == 0 {
		return s.server.InProcessConn()
	}
	s.stalls--
	near, far := net.Pipe()
	return expiredConn{near}, far.Close() // The client flushes before it gives up, which would block on an open pipe.
}

type expiredConn struct{ net.Conn }

func (expiredConn) Read([]byte) (int, error) { return 0, os.ErrDeadlineExceeded }

func TestAHandshakeWithTheEmbeddedServerIsRepeated(t *testing.T) {
	cfg := Config{Node: "n1"}
	stalled := &stalledServer{server: mustOpen(t, cfg).server, stalls: 3}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := connectEmbedded(ended, stalled, cfg, quiet); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("with an ended context, got %v, want the handshake's timeout", err)
	}

	bus, err := connectEmbedded(t.Context(), stalled, cfg, quiet)
	if err != nil {
		t.Fatal(err)
	}
	defer bus.Close()
	if err := bus.Flush(t.Context()); err != nil {
		t.Errorf("the connection does not work: %v", err)
	}
}
