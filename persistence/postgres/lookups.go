package postgres

import (
	"context"
	"runtime"
	"sync"

	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// lookups sends the reads that arrive while a round trip is under way together in the next one. A read never joins
// a round trip that has begun, so it sees everything that was committed before it was called.
type lookups struct {
	*pool

	mu        sync.Mutex
	next      *round
	isSending bool
}

// round is the reads of one round trip.
type round struct {
	reads *pipeline
	done  chan struct{}
	err   error
}

// Lookups implements sqlstore.Lookups.
func (p *pool) Lookups() sqlstore.Querier { return &p.lookups }

func (l *lookups) Query(ctx context.Context, query string, args ...any) (sqlstore.Rows, error) {
	if err := ctx.Err(); err != nil {
		return nil, engineError(err)
	}
	r, a := l.join(query, args)
	select {
	case <-ctx.Done():
		return nil, engineError(ctx.Err())
	case <-r.done:
	}
	if r.err != nil { // The read runs again alone, with its own deadline and error.
		return l.pool.Query(ctx, query, args...)
	}
	return a.read(), nil
}

func (l *lookups) QueryRow(ctx context.Context, query string, args ...any) sqlstore.Row {
	rows, err := l.Query(ctx, query, args...)
	return oneRow{rows, err}
}

func (l *lookups) join(query string, args []any) (*round, *answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.next == nil {
		l.next = &round{reads: newPipeline(nil), done: make(chan struct{})}
	}
	if !l.isSending {
		l.isSending = true
		go l.run()
	}
	return l.next, l.next.reads.foresee(query, args)
}

func (l *lookups) run() {
	for {
		runtime.Gosched() // One commit wakes many readers, so let them join.
		l.mu.Lock()
		r := l.next
		l.next, l.isSending = nil, r != nil
		l.mu.Unlock()
		if r == nil {
			return
		}
		r.err = l.send(r.reads)
		close(r.done)
	}
}

func (l *lookups) send(reads *pipeline) error {
	ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
	defer cancel()
	c, err := l.take(ctx)
	if err != nil {
		return err
	}
	defer l.give(c)
	reads.conn = c.Conn()
	return reads.send(ctx)
}
