package sqlite

import (
	"context"
	"errors"
	"runtime"
	"sync"

	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// readers is how many reads run at once; a read never waits for a writer. It exceeds the number of
// searches that the API lets tenants run by default, so that searches cannot take every connection.
func readers() int { return min(max(2*runtime.GOMAXPROCS(0), 4), 8) }

// pool is the read side: a few read-only connections, opened when first needed. A
// connection is out of the pool for as long as its rows are open.
type pool struct {
	dsn  string
	busy chan struct{} // has an element for each connection that is in use

	mu sync.Mutex
	// idle is a stack. Every commit empties the page cache of all readers, so only the last one used has a warm cache.
	idle []*conn

	closing sync.Once
	closed  chan struct{}
}

var _ sqlstore.Snapshotter = (*pool)(nil)

func newPool(dsn string) *pool {
	return &pool{dsn: dsn, busy: make(chan struct{}, readers()), closed: make(chan struct{})}
}

// close waits for the reads that are under way.
func (p *pool) close() error {
	var errs []error
	p.closing.Do(func() {
		close(p.closed)
		for range cap(p.busy) {
			p.busy <- struct{}{}
		}
		for c := p.pop(); c != nil; c = p.pop() {
			errs = append(errs, c.Close())
		}
	})
	return errors.Join(errs...)
}

func (p *pool) take(ctx context.Context) (*conn, error) {
	select {
	case <-p.closed:
		return nil, persistence.ErrClosed
	default:
	}
	select {
	case <-p.closed:
		return nil, persistence.ErrClosed
	case <-ctx.Done():
		return nil, engineError(ctx.Err())
	case p.busy <- struct{}{}:
		if c := p.pop(); c != nil {
			return c, nil
		}
		c, err := connect(ctx, p.dsn)
		if err != nil {
			<-p.busy
		}
		return c, err
	}
}

func (p *pool) give(c *conn) {
	c.trim()
	p.mu.Lock()
	p.idle = append(p.idle, c)
	p.mu.Unlock()
	<-p.busy
}

func (p *pool) pop() (c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		c, p.idle = p.idle[last], p.idle[:last]
	}
	return c
}

func (p *pool) Exec(context.Context, string, ...any) (int64, error) {
	return 0, unavailable("read_only", "a write was attempted on a read-only database connection", nil)
}

func (p *pool) Query(ctx context.Context, query string, args ...any) (sqlstore.Rows, error) {
	return p.query(ctx, ctx, query, args)
}

// query has one context for the wait for a connection, and one for the statement.
func (p *pool) query(wait, ctx context.Context, query string, args []any) (sqlstore.Rows, error) {
	c, err := p.take(wait)
	if err != nil {
		return nil, err
	}
	rows, err := c.Query(ctx, query, args...)
	if err != nil {
		p.give(c)
		return nil, err
	}
	return &pooledRows{Rows: rows, give: func() { p.give(c) }}, nil
}

func (p *pool) QueryRow(ctx context.Context, query string, args ...any) sqlstore.Row {
	rows, err := p.Query(ctx, query, args...)
	return oneRow{rows, err}
}

// Snapshot runs fn on one connection, in one read transaction.
func (p *pool) Snapshot(ctx context.Context, fn func(sqlstore.Querier) error) error {
	if err := ctx.Err(); err != nil {
		return engineError(err)
	}
	c, err := p.take(ctx)
	if err != nil {
		return err
	}
	defer p.give(c)
	defer c.rollback()
	if _, err := c.Exec(context.Background(), "begin"); err != nil { // It takes no lock, so it cannot wait.
		return err
	}
	return fn(c)
}

// pooledRows gives the connection back when they are closed.
type pooledRows struct {
	sqlstore.Rows
	give func()
	once sync.Once
}

func (r *pooledRows) Close() error {
	err := r.Rows.Close()
	r.once.Do(r.give)
	return err
}
