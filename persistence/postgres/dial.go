package postgres

import (
	"context"
	"errors"
	"net"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// dialTwice repeats a dial that has timed out. TCP resends a lost SYN only after a second, which is dialLimit,
// so one lost packet or a full listen queue would otherwise fail a request.
func dialTwice(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() && ctx.Err() == nil {
			return dial(ctx, network, address)
		}
		return c, err
	}
}

// dialWithin returns a dialer whose sockets are closed when scope ends, which interrupts whatever waits on them.
// That includes pgx's cancel request and farewell, which would hold a place in the pool for 15 seconds.
func dialWithin(scope context.Context, dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if scope.Err() != nil {
			return nil, net.ErrClosed
		}
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &scopedConn{Conn: c, release: context.AfterFunc(scope, func() { _ = c.Close() })}, nil
	}
}

type scopedConn struct {
	net.Conn
	release func() bool
}

func (c *scopedConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// connectWithoutCancel opens a connection for which pgx sends no cancel request when a call times out. Cancelling
// a COMMIT that waits for a synchronous standby makes it visible without a copy. A repeated request would then
// be acknowledged from that commit, and be lost in a failover.
func connectWithoutCancel(ctx context.Context, cfg *pgx.ConnConfig) (*pgx.Conn, error) {
	var isConnected atomic.Bool
	defer isConnected.Store(true)
	own := cfg.Copy()
	own.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if isConnected.Load() {
			return nil, errors.ErrUnsupported
		}
		return cfg.DialFunc(ctx, network, address)
	}
	return pgx.ConnectConfig(ctx, own)
}
