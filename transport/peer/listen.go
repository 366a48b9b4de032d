package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime/debug"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Handler serves one stream. An error before it has read or written is told to
// the other end where the protocol of its kind says how; here it is only logged.
type Handler func(ctx context.Context, header []byte, s Stream) error

// maxStreams bounds how many streams one node serves at once.
const maxStreams = 256

// Server takes streams of other nodes.
type Server struct {
	id       *Identity
	ln       net.Listener
	handlers map[string]Handler
	log      *slog.Logger

	ctx  context.Context
	end  context.CancelFunc
	done sync.WaitGroup

	mu    sync.Mutex
	conns map[net.Conn]struct{}
}

// Listen serves streams until Close.
func Listen(ln net.Listener, id *Identity, handlers map[string]Handler, log *slog.Logger) *Server {
	s := &Server{id: id, ln: ln, handlers: handlers, log: log, conns: map[net.Conn]struct{}{}}
	s.ctx, s.end = context.WithCancel(context.Background())
	s.done.Go(s.accept)
	return s
}

// Close takes no more, ends every stream, and waits for their handlers.
func (s *Server) Close() error {
	err := s.ln.Close()
	s.mu.Lock()
	s.end()
	for c := range s.conns {
		_ = c.Close()
	}
	s.mu.Unlock()
	s.done.Wait()
	return err
}

func (s *Server) accept() {
	for {
		conn, err := s.ln.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			s.log.Warn("failed to accept a peer stream", "err", err)
			continue
		}
		s.mu.Lock()
		count, ended := len(s.conns), s.ctx.Err() != nil
		if !ended {
			s.conns[conn] = struct{}{}
			s.done.Go(func() { s.serve(conn, count < maxStreams) })
		}
		s.mu.Unlock()
		if ended {
			_ = conn.Close()
		}
	}
}

func (s *Server) serve(raw net.Conn, hasRoom bool) {
	defer func() {
		_ = raw.Close()
		s.mu.Lock()
		delete(s.conns, raw)
		s.mu.Unlock()
	}()
	conn := tls.Server(raw, s.id.TLS())
	// Whoever says nothing, or something else, is gone after this.
	if err := conn.SetDeadline(clock.SocketDeadline(s.ctx, openWithin)); err != nil {
		return
	}
	if err := conn.HandshakeContext(s.ctx); err != nil {
		s.log.Debug("rejected a peer stream", "from", raw.RemoteAddr().String(), "err", err)
		return
	}
	from := conn.ConnectionState().PeerCertificates[0].Subject.CommonName
	var open opening
	if err := ReadFrame(conn, &open); err != nil {
		s.log.Warn("failed to read the header of a peer stream", "from", from, "err", err)
		return
	}
	handle, known := s.handlers[open.Kind]
	switch {
	case !known:
		s.refuse(conn, hcp.Errorf(hcp.CodeFeatureNotSupported, "unknown_stream", "this node does not support this kind of stream").
			WithHint("all nodes must run the same release or two consecutive releases"))
		return
	case !hasRoom:
		s.refuse(conn, hcp.Errorf(hcp.CodeUnavailable, "busy", "this node has too many transfers in progress"))
		return
	}
	if err := WriteFrame(conn, (*hcp.WireError)(nil)); err != nil {
		return
	}
	if err := s.run(handle, open, idling(conn)); err != nil {
		s.log.Warn("peer stream failed", "from", from, "kind", open.Kind, "err", err)
	}
}

func (s *Server) refuse(conn net.Conn, e *hcp.Error) { _ = WriteFrame(conn, e.Wire()) }

// run keeps a handler's panic to its own stream.
func (s *Server) run(handle Handler, open opening, stream *idle) (err error) {
	defer func() {
		if p := recover(); p != nil {
			s.log.Error("peer stream handler panicked", "kind", open.Kind, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			err = errors.New("the handler panicked")
		}
	}()
	defer func() { _ = stream.Close() }()
	return handle(s.ctx, open.Header, stream)
}
