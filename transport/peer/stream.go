package peer

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"crypto/tls"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Stream is bytes both ways between two nodes, with TCP's own back-pressure.
type Stream interface {
	io.ReadWriteCloser
	// CloseWrite says that no more bytes come from this end; the other may go on.
	CloseWrite() error
	// MayRest lets nothing move on it for as long as both ends are there. Without that a
	// stream ends after two minutes of silence.
	MayRest() error
}

const (
	// maxHeader bounds what comes before the bytes.
	maxHeader = 64 << 10
	// openWithin is how long opening a stream may take, on both ends.
	openWithin = 5 * time.Second
	// idleAfter ends a stream on which nothing moves.
	idleAfter = 2 * time.Minute
)

// opening is the first frame: what the stream is for. The answer is a WireError,
// or null for "go on".
type opening struct {
	Kind   string          `json:"kind"`
	Header json.RawMessage `json:"header"`
}

// Dial opens a stream to a node, which must be the one that is expected. Errors
// are the other end's own, or UNAVAILABLE peer_unreachable.
func (i *Identity) Dial(ctx context.Context, addr, node, kind string, header any) (Stream, error) {
	ctx, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	raw, err := json.Marshal(header)
	if err != nil {
		return nil, fmt.Errorf("encode the header of a stream: %w", err)
	}
	dialer := tls.Dialer{Config: i.to(nodeName(node))}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, unreachable(node, err)
	}
	err = conn.SetDeadline(clock.SocketDeadline(ctx, openWithin))
	if err == nil {
		err = WriteFrame(conn, opening{kind, raw})
	}
	var refusal *hcp.WireError
	if err == nil {
		err = ReadFrame(conn, &refusal)
	}
	if err == nil && refusal == nil {
		return idling(conn), nil
	}
	_ = conn.Close()
	if refusal != nil {
		return nil, refusal.Error()
	}
	return nil, unreachable(node, err)
}

func unreachable(node string, err error) error {
	return hcp.Errorf(hcp.CodeUnavailable, "peer_unreachable", "node %s is unreachable for a transfer", node).
		WithHint("retry the request; if the error persists, check that the nodes can reach each other at peer.listen or peer.advertise").
		WithRetryAfter(time.Second).WithCause(err)
}

// idle is a connection that ends when nothing moves on it, unless it may rest.
type idle struct {
	*tls.Conn
	mayRest atomic.Bool
}

func idling(conn net.Conn) *idle { return &idle{Conn: conn.(*tls.Conn)} }

// MayRest makes the system ask whether the other end is there: 25 s after it died the
// stream ends.
func (s *idle) MayRest() error {
	s.mayRest.Store(true)
	if tcp, is := s.NetConn().(*net.TCPConn); is {
		if err := tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 3}); err != nil {
			return err
		}
	}
	return s.SetReadDeadline(time.Time{})
}

func (s *idle) Read(b []byte) (int, error) {
	if s.mayRest.Load() {
		return s.Conn.Read(b)
	}
	if err := s.SetReadDeadline(clock.SocketDeadline(context.Background(), idleAfter)); err != nil {
		return 0, err
	}
	return s.Conn.Read(b)
}

func (s *idle) Write(b []byte) (int, error) {
	if err := s.Conn.SetWriteDeadline(clock.SocketDeadline(context.Background(), idleAfter)); err != nil {
		return 0, err
	}
	return s.Conn.Write(b)
}

// WriteFrame writes v so that ReadFrame takes that and not a byte more: what comes
// before bytes of another protocol.
func WriteFrame(w io.Writer, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if len(body) > maxHeader {
		return errors.New("a header is too large")
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	return err
}

// ReadFrame reads what WriteFrame wrote.
func ReadFrame(r io.Reader, v any) error {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > maxHeader {
		return errors.New("a header is too large")
	}
	body := make([]byte, n)
	if _, err := io.ReadFull(r, body); err != nil {
		return err
	}
	return json.Unmarshal(body, v)
}
