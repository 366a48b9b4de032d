package sqlite

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

func (s *Store) Join(ctx context.Context, j persistence.Joining) (int64, error) {
	return write(ctx, s.lane, func(ctx context.Context, q sqlstore.Querier) (int64, error) {
		return sqlstore.Join(ctx, q, sqlstore.SQLiteNow, j)
	})
}

func (s *Store) Renew(ctx context.Context, node string, incarnation int64, hears bool, ttl time.Duration) error {
	return s.lane.exec(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		return sqlstore.Renew(ctx, q, sqlstore.SQLiteNow, node, incarnation, hears, ttl)
	})
}

func (s *Store) MarkGone(ctx context.Context, g persistence.Gone) (bool, error) {
	return write(ctx, s.lane, func(ctx context.Context, q sqlstore.Querier) (bool, error) {
		return sqlstore.MarkGone(ctx, q, sqlstore.SQLiteNow, g)
	})
}

func (s *Store) PurgeMembers(ctx context.Context, olderThan time.Duration) (int64, error) {
	return write(ctx, s.lane, func(ctx context.Context, q sqlstore.Querier) (int64, error) {
		return sqlstore.PurgeMembers(ctx, q, sqlstore.SQLiteNow, olderThan)
	})
}

func (s *Store) ListMembers(ctx context.Context) ([]persistence.Member, error) {
	return sqlstore.ListMembers(ctx, s.pool.Lookups(), sqlstore.SQLiteNow)
}
