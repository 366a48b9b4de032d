package postgres

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// line is one connection of its own, for what may not wait behind anything else. It
// is dialled when it is needed and thrown away on any error: a line that has failed
// once is not worth the time to find out why.
type line struct {
	cfg     *pgx.ConnConfig
	primary *tracker

	turn   chan struct{} // capacity 1: who has it uses conn
	conn   *pgx.Conn
	closed bool
}

func newLine(cfg *pgx.ConnConfig, primary *tracker) *line {
	l := &line{cfg: cfg, primary: primary, turn: make(chan struct{}, 1)}
	l.turn <- struct{}{}
	return l
}

// do runs fn within memberLimit, or ctx. A refusal is an answer, not an error.
func (l *line) do(ctx context.Context, fn func(context.Context, *pgx.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, memberLimit)
	defer cancel()
	select {
	case <-l.turn:
		defer func() { l.turn <- struct{}{} }()
	case <-ctx.Done():
		return engineError(ctx.Err())
	}
	if l.closed {
		return persistence.ErrClosed
	}
	if l.conn == nil {
		c, err := pgx.ConnectConfig(ctx, l.primary.aim(l.cfg))
		if err != nil {
			return engineError(withoutConfig(err))
		}
		l.conn = c
	}
	err := fn(ctx, l.conn)
	if _, refused := persistence.RefusalOf(err); err != nil && !refused {
		discard(l.conn)
		l.conn = nil
	}
	return err
}

func (l *line) close() {
	<-l.turn
	defer func() { l.turn <- struct{}{} }()
	l.closed = true
	discard(l.conn)
	l.conn = nil
}

// members serves the register of nodes: one line to say something, one to look.
type members struct {
	tell, look *line
	once       sync.Once
}

func newMembers(cfg *pgx.ConnConfig, primary *tracker) *members {
	return &members{tell: newLine(cfg, primary), look: newLine(cfg, primary)}
}

func (m *members) close() {
	m.once.Do(func() {
		m.tell.close()
		m.look.close()
	})
}

// told runs one statement and returns what it made.
func told[T any](ctx context.Context, l *line, fn func(context.Context, sqlstore.Querier) (T, error)) (T, error) {
	var made, none T
	err := l.do(ctx, func(ctx context.Context, c *pgx.Conn) (err error) {
		made, err = fn(ctx, querier{c})
		return err
	})
	if err != nil {
		return none, err
	}
	return made, nil
}

// Join is the one that needs a transaction: a refused one takes no incarnation.
func (m *members) Join(ctx context.Context, j persistence.Joining) (incarnation int64, err error) {
	err = m.tell.do(ctx, func(ctx context.Context, c *pgx.Conn) error {
		return inTx(ctx, c, func(q sqlstore.Querier) (err error) {
			incarnation, err = sqlstore.Join(ctx, q, sqlstore.PostgresNow, j)
			return err
		})
	})
	if err != nil {
		return 0, err
	}
	return incarnation, nil
}

func (m *members) Renew(ctx context.Context, node string, incarnation int64, hears bool, ttl time.Duration) error {
	_, err := told(ctx, m.tell, func(ctx context.Context, q sqlstore.Querier) (struct{}, error) {
		return struct{}{}, sqlstore.Renew(ctx, q, sqlstore.PostgresNow, node, incarnation, hears, ttl)
	})
	return err
}

func (m *members) MarkGone(ctx context.Context, g persistence.Gone) (bool, error) {
	return told(ctx, m.tell, func(ctx context.Context, q sqlstore.Querier) (bool, error) {
		return sqlstore.MarkGone(ctx, q, sqlstore.PostgresNow, g)
	})
}

func (m *members) PurgeMembers(ctx context.Context, olderThan time.Duration) (int64, error) {
	return told(ctx, m.tell, func(ctx context.Context, q sqlstore.Querier) (int64, error) {
		return sqlstore.PurgeMembers(ctx, q, sqlstore.PostgresNow, olderThan)
	})
}

func (m *members) ListMembers(ctx context.Context) ([]persistence.Member, error) {
	return told(ctx, m.look, func(ctx context.Context, q sqlstore.Querier) ([]persistence.Member, error) {
		return sqlstore.ListMembers(ctx, q, sqlstore.PostgresNow)
	})
}
