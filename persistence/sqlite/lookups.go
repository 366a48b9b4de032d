package sqlite

import (
	"context"

	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// lookups runs reads that are too short to be interrupted. The driver starts a goroutine to watch each context.
type lookups struct{ *pool }

// Lookups implements sqlstore.Lookups.
func (p *pool) Lookups() sqlstore.Querier { return lookups{p} }

func (l lookups) Query(ctx context.Context, query string, args ...any) (sqlstore.Rows, error) {
	if err := ctx.Err(); err != nil {
		return nil, engineError(err)
	}
	return l.query(ctx, context.Background(), query, args)
}

func (l lookups) QueryRow(ctx context.Context, query string, args ...any) sqlstore.Row {
	rows, err := l.Query(ctx, query, args...)
	return oneRow{rows, err}
}

func (l lookups) Snapshot(ctx context.Context, fn func(sqlstore.Querier) error) error {
	return l.pool.Snapshot(ctx, func(q sqlstore.Querier) error { return fn(unwatched{q}) })
}

// unwatched is the connection of a snapshot of lookups. A context ends it only between two statements.
type unwatched struct{ sqlstore.Querier }

func (u unwatched) Query(ctx context.Context, query string, args ...any) (sqlstore.Rows, error) {
	if err := ctx.Err(); err != nil {
		return nil, engineError(err)
	}
	return u.Querier.Query(context.Background(), query, args...)
}

func (u unwatched) QueryRow(ctx context.Context, query string, args ...any) sqlstore.Row {
	rows, err := u.Query(ctx, query, args...)
	return oneRow{rows, err}
}

// polls serves the reads that an idle node repeats every second. Each watching goroutine would wake another thread.
func (s *Store) polls() sqlstore.Reads {
	reads := s.Reads
	reads.DB = lookups{s.pool}
	return reads
}

// ListRecords implements persistence.Catalogue.
func (s *Store) ListRecords(ctx context.Context, kind persistence.RecordKind, parent string) ([]persistence.Record, error) {
	return s.polls().ListRecords(ctx, kind, parent)
}

// AuditTail reads the notes of commits.
func (s *Store) AuditTail(ctx context.Context, limit int) (persistence.AuditTail, error) {
	return s.polls().AuditTail(ctx, limit)
}

// SubscriptionIDs implements persistence.Deliveries.
func (s *Store) SubscriptionIDs(ctx context.Context) ([]string, error) {
	return s.polls().SubscriptionIDs(ctx)
}
