package console

import (
	"context"
	"io"
	"net"
	"sync"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// serialConsole is a serial console that reconnects when the server ends it because its token was revoked, if the
// token has been replaced. A graphical console cannot do that, because its viewer holds the protocol's state.
type serialConsole struct {
	// reopen returns nil if the console cannot continue.
	reopen func() net.Conn

	mu     sync.Mutex
	conn   net.Conn
	closed bool
}

func dialSerial(ctx context.Context, a *command.App, p *client.Project, con v1.Console, vm string) (io.ReadWriteCloser, error) {
	// The connection outlives ctx, so that Close can tell the server why it ends.
	conn, err := p.DialConsole(context.WithoutCancel(ctx), con)
	source := a.Known.Source
	if err != nil || source == nil {
		return conn, err
	}
	token := source.Current()
	return &serialConsole{conn: conn, reopen: func() net.Conn {
		if !source.Renew(ctx, token) {
			return nil
		}
		token = source.Current()
		con, err := p.OpenConsole(ctx, vm, hcp.ConsoleSerial)
		if err != nil {
			return nil
		}
		conn, _ := p.DialConsole(context.WithoutCancel(ctx), con) // After an error, the revocation is reported.
		return conn
	}}, nil
}

func (s *serialConsole) current() net.Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conn
}

func (s *serialConsole) Read(p []byte) (int, error) {
	n, err := s.current().Read(p)
	if why, _, _ := client.ConsoleEnded(err); why != hcp.ConsoleRevoked {
		return n, err
	}
	conn := s.reopen()
	if conn == nil {
		return n, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		_ = conn.Close()
		return n, err
	}
	_ = s.conn.Close()
	s.conn = conn
	return n, nil
}

// Write drops input while the connection is down. Read reports the end of the console.
func (s *serialConsole) Write(p []byte) (int, error) {
	_, _ = s.current().Write(p)
	return len(p), nil
}

func (s *serialConsole) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return s.conn.Close()
}
