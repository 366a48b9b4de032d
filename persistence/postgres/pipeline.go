package postgres

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// pipeline is the Querier of one group's transaction. It reads ahead what judging
// the members needs, together with the locks, and sends what they write in one go:
// a group takes three round trips, however large it is.
type pipeline struct {
	conn    *pgx.Conn
	ahead   map[question]*answer
	useful  bool // what was read ahead holds for the member that is judged now
	pending []*batch
	missed  error // of a statement that changed another number of rows than one

	// These are indexes into pending.
	open    map[string]int   // by query, the batch that may take further uses
	written map[tableRow]int // the last write of a row
}

// tableRow names a row. Without a key it stands for any row of the table.
type tableRow struct{ table, key string }

var _ sqlstore.Batcher = (*pipeline)(nil)

func newPipeline(conn *pgx.Conn) *pipeline {
	return &pipeline{conn: conn, ahead: map[question]*answer{}, useful: true, open: map[string]int{}, written: map[tableRow]int{}}
}

// question names a read by its words and arguments.
type question struct{ query, args string }

func questionOf(query string, args []any) question {
	b := make([]byte, 0, 256)
	for _, a := range args {
		switch v := a.(type) {
		case string:
			b = append(b, v...) // plain has removed every NUL.
		case int64:
			b = strconv.AppendInt(b, v, 10)
		default:
			b = append(b, fmt.Sprint(v)...)
		}
		b = append(b, 0)
	}
	return question{query, string(b)}
}

// add queues a statement behind all others.
func (p *pipeline) add(query string, args ...any) *batch {
	b := &batch{query: query, uses: [][]any{args}}
	p.pending = append(p.pending, b)
	return b
}

// ask queues a read behind all other statements.
func (p *pipeline) ask(query string, args ...any) *answer {
	a := &answer{}
	p.add(query, args...).answers = []*answer{a}
	return a
}

// merge adds a use to the open batch of its statement, or opens one.
func (p *pipeline) merge(query string, args []any) *batch {
	i, isOpen := p.open[query]
	if !isOpen {
		p.open[query] = len(p.pending)
		return p.add(query, args...)
	}
	p.pending[i].uses = append(p.pending[i].uses, args)
	return p.pending[i]
}

func (p *pipeline) Foresee(query string, args ...any) { p.foresee(query, args) }

// foresee queues a read; it is sent with the locks.
func (p *pipeline) foresee(query string, args []any) *answer {
	args = plain(args)
	key := questionOf(query, args)
	a := p.ahead[key]
	if a == nil {
		b := p.merge(query, args)
		a = &answer{}
		p.ahead[key], b.answers = a, append(b.answers, a)
	}
	return a
}

// send sends what is pending, in its order.
func (p *pipeline) send(ctx context.Context) error {
	if len(p.pending) == 0 {
		return nil
	}
	var statements pgx.Batch
	for _, b := range p.pending {
		b.queue(&statements)
	}
	p.pending = nil
	clear(p.open)
	clear(p.written)
	if err := p.conn.SendBatch(ctx, &statements).Close(); err != nil {
		return engineError(err)
	}
	return p.missed
}

// transact is inTx without a round trip for BEGIN.
func (p *pipeline) transact(ctx context.Context, fn func(context.Context, sqlstore.Querier) error) error {
	p.add("begin")
	err := fn(ctx, p)
	if err == nil {
		err = p.send(ctx)
	}
	if err != nil {
		rollback(ctx, p.conn)
		return err
	}
	return commit(ctx, p.conn)
}

func (p *pipeline) Later(miss error, query string, args ...any) {
	p.written[tableRow{table: tableOf(query)}] = len(p.pending)
	p.expectOneRowEach(p.add(query, plain(args)...), miss)
}

func (p *pipeline) Insert(key string, miss error, query string, args ...any) {
	row := tableRow{tableOf(query), key}
	for _, earlier := range []tableRow{row, {table: row.table}} {
		if i, ok := p.written[earlier]; ok && i >= p.open[query] {
			delete(p.open, query)
		}
	}
	p.expectOneRowEach(p.merge(query, plain(args)), miss)
	if key != "" {
		p.written[row] = p.open[query]
	}
}

func (p *pipeline) expectOneRowEach(b *batch, miss error) {
	if miss == nil || b.changed != nil {
		return
	}
	b.changed = func(rows int64) {
		if rows != int64(len(b.uses)) && p.missed == nil {
			p.missed = miss
		}
	}
}

func (p *pipeline) Exec(ctx context.Context, query string, args ...any) (n int64, err error) {
	p.add(query, plain(args)...).changed = func(rows int64) { n = rows }
	err = p.send(ctx)
	return n, err
}

func (p *pipeline) Query(ctx context.Context, query string, args ...any) (sqlstore.Rows, error) {
	args = plain(args)
	a := p.ahead[questionOf(query, args)]
	if a == nil || !p.useful {
		a = p.ask(query, args...)
		if err := p.send(ctx); err != nil {
			return nil, err
		}
	}
	return a.read(), nil
}

func (p *pipeline) QueryRow(ctx context.Context, query string, args ...any) sqlstore.Row {
	rows, err := p.Query(ctx, query, args...)
	return oneRow{rows, err}
}
