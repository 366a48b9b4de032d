package sqlite

import (
	"context"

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
