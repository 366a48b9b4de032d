package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

const (
	poolSize   = 8               // reads, and the small writes beside the lanes
	poolWait   = 3 * time.Second // for a free connection
	freshTries = poolSize + 1    // a restart of PostgreSQL leaves that many dead connections behind
)

// pool is the read side. A connection that breaks leaves it at once: pgx would
// keep the place for as long as it takes to say goodbye to a server that is gone.
type pool struct {
	p      *pgxpool.Pool
	closed atomic.Bool

	lookups lookups
}

var _ sqlstore.Snapshotter = (*pool)(nil)

func newPool(cfg *pgx.ConnConfig, primary *tracker, size int32) (*pool, error) {
	pc, err := pgxpool.ParseConfig("")
	if err != nil {
		return nil, unavailable("store_unavailable", "the connection pool cannot be created", err)
	}
	pc.ConnConfig = cfg
	if primary != nil {
		pc.BeforeConnect = func(_ context.Context, own *pgx.ConnConfig) error {
			*own = *primary.aim(own)
			return nil
		}
		pc.PrepareConn = func(_ context.Context, c *pgx.Conn) (bool, error) { return !isReplaced(c), nil }
	}
	pc.MaxConns = size
	pc.MaxConnLifetime = time.Hour
	pc.MaxConnIdleTime = 5 * time.Minute
	pc.PingTimeout = dialLimit
	p, err := pgxpool.NewWithConfig(context.Background(), pc)
	if err != nil {
		return nil, unavailable("store_unavailable", "the connection pool cannot be created", err)
	}
	made := &pool{p: p}
	made.lookups.pool = made
	return made, nil
}

// close waits for the reads that are under way.
func (p *pool) close() {
	if !p.closed.Swap(true) {
		p.p.Close()
	}
}

func (p *pool) take(ctx context.Context) (*pgxpool.Conn, error) {
	if p.closed.Load() {
		return nil, persistence.ErrClosed
	}
	wait, cancel := context.WithTimeout(ctx, poolWait)
	defer cancel()
	c, err := p.p.Acquire(wait)
	switch {
	case err == nil:
		return c, nil
	case p.closed.Load():
		return nil, persistence.ErrClosed
	case ctx.Err() != nil:
		return nil, engineError(errors.Join(ctx.Err(), withoutConfig(err)))
	case wait.Err() != nil && p.p.Stat().AcquiredConns() >= p.p.Stat().MaxConns():
		return nil, unavailable("pool_exhausted", "all of this node's PostgreSQL connections are busy", err).
			WithHint("check pg_stat_activity for slow queries")
	case stateOf(err) != "", isOurs(err):
		return nil, engineError(withoutConfig(err))
	}
	return nil, unavailable("store_unavailable", "PostgreSQL is unreachable", withoutConfig(err))
}

// give returns a connection, or throws it away when it is of no use any more.
func (p *pool) give(c *pgxpool.Conn) {
	pc := c.Conn().PgConn()
	if !pc.IsClosed() && pc.TxStatus() == 'I' && !pc.IsBusy() {
		c.Release()
		return
	}
	discard(c.Hijack())
}

func (p *pool) Exec(context.Context, string, ...any) (int64, error) {
	return 0, unavailable("read_only", "a write was attempted on a read-only database connection", nil)
}

// Query tries again where a pooled connection turns out to be dead: a read may
// always be repeated.
func (p *pool) Query(ctx context.Context, query string, args ...any) (sqlstore.Rows, error) {
	var last error
	for range freshTries {
		c, err := p.take(ctx)
		if err != nil {
			return nil, err
		}
		rows, err := querier{c}.Query(ctx, query, args...)
		if err == nil {
			pooled := &pooledRows{Rows: rows, give: func() { p.give(c) }}
			if err = pooled.first(); err == nil {
				return pooled, nil
			}
			_ = pooled.Close()
		} else {
			p.give(c)
		}
		if last = err; !lost(err) || ctx.Err() != nil {
			break
		}
	}
	return nil, last
}

func (p *pool) QueryRow(ctx context.Context, query string, args ...any) sqlstore.Row {
	rows, err := p.Query(ctx, query, args...)
	return oneRow{rows, err}
}

// beginSnapshot lets the transaction be idle for as long as a read may take. It holds no lock that a commit needs, so
// idleLimit would only fail the reads of a busy node.
var beginSnapshot = fmt.Sprintf("begin isolation level repeatable read read only; set local idle_in_transaction_session_timeout = %d",
	readLimit.Milliseconds())

// Snapshot runs fn once, on one connection, in one read transaction.
func (p *pool) Snapshot(ctx context.Context, fn func(sqlstore.Querier) error) error {
	var last error
	for range freshTries {
		c, err := p.take(ctx)
		if err != nil {
			return err
		}
		_, last = c.Exec(ctx, beginSnapshot)
		if last == nil {
			err := fn(querier{c})
			// What was read was read, however the transaction ends.
			_, _ = c.Exec(ctx, "commit")
			p.give(c)
			return err
		}
		p.give(c)
		if !lost(last) || ctx.Err() != nil {
			break
		}
	}
	return engineError(last)
}

// pooledRows gives the connection back when they are closed. The first row is read
// ahead: only then is it known that the connection lives.
type pooledRows struct {
	sqlstore.Rows
	give  func()
	once  sync.Once
	ahead bool
}

func (r *pooledRows) first() error {
	if r.ahead = r.Rows.Next(); r.ahead {
		return nil
	}
	return r.Rows.Err()
}

func (r *pooledRows) Next() bool {
	if r.ahead {
		r.ahead = false
		return true
	}
	return r.Rows.Next()
}

func (r *pooledRows) Close() error {
	err := r.Rows.Close()
	r.once.Do(r.give)
	return err
}
