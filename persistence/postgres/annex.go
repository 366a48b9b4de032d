package postgres

import (
	"context"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/internal/engine/annex"
)

var _ annex.Host = (*Store)(nil)

const (
	// annexReaders is how many connections an annex has besides that of its writer.
	annexReaders = 2
	// annexLocks bounds the locks of one transaction, which take the server's shared memory.
	annexLocks = 256
)

// findAnnex names the schema after that of the store, so that two installations can share a database.
func findAnnex(ctx context.Context, q annex.Querier, name string) (schema string, exists bool, err error) {
	err = q.QueryRow(ctx, `select name, (select count(*) from pg_namespace where nspname = name)
		from concat(current_schema(), '_', $1::text) name`, name).Scan(&schema, &exists)
	return schema, exists, err
}

// HasAnnex reports whether a service has created its own schema.
func (s *Store) HasAnnex(ctx context.Context, name string) (bool, error) {
	_, exists, err := findAnnex(ctx, s.pool, name)
	return exists, err
}

// OpenAnnex opens or creates a service's own schema. Its connections follow the store's primary.
func (s *Store) OpenAnnex(ctx context.Context, name string) (annex.Backend, error) {
	schema, exists, err := findAnnex(ctx, s.pool, name)
	if err != nil {
		return nil, err
	}
	quoted, cfg := pgx.Identifier{schema}.Sanitize(), s.conn.Copy()
	cfg.RuntimeParams["search_path"] = quoted
	// The tables are often empty when they are analyzed, and plans for empty tables would read a whole backlog.
	cfg.RuntimeParams["enable_sort"], cfg.RuntimeParams["enable_bitmapscan"] = "off", "off"
	cfg.RuntimeParams["plan_cache_mode"] = "force_generic_plan"
	a := &annexSchema{schema: schema, requiresStandby: s.requiresStandby()}
	if a.pool, err = newPool(withLimits(cfg, readLimit), s.primary, annexReaders); err != nil {
		return nil, err
	}
	if a.writer, err = newPool(withLimits(cfg, statementLimit), s.primary, 1); err != nil {
		a.close()
		return nil, err
	}
	if !exists { // Otherwise the role needs no permission to create schemas.
		err = a.Transact([]string{"schema"}, func(ctx context.Context, q annex.Querier) error {
			_, err := q.Exec(ctx, `create schema if not exists `+quoted)
			if stateOf(err) == codeNoRights {
				return unavailable("store_forbidden", "HCP's PostgreSQL role cannot create the schema "+schema, err).
					WithHint("ask the operator to create that schema, with HCP's role as its owner")
			}
			return err
		})
	}
	if err != nil {
		_ = a.Close() // It never fails.
		return nil, err
	}
	return a, nil
}

type annexSchema struct {
	*pool
	writer *pool
	schema string

	requiresStandby bool
}

// Transact takes its locks in one order, so that nodes cannot deadlock.
func (a *annexSchema) Transact(locks []string, fn func(context.Context, annex.Querier) error) error {
	keys := make([]int64, len(locks))
	for i, name := range locks {
		keys[i] = int64(xxhash.Sum64String(a.schema) + xxhash.Sum64String(name)%annexLocks)
	}
	slices.Sort(keys)
	ctx, cancel := context.WithTimeout(context.Background(), groupLimit+commitLimit)
	defer cancel()
	c, err := a.writer.take(ctx)
	if err != nil {
		return err
	}
	defer a.writer.give(c)
	return inTx(ctx, c.Conn(), func(q annex.Querier) error {
		if _, err := q.Exec(ctx, `select pg_advisory_xact_lock(key) from unnest($1::bigint[]) key`, slices.Compact(keys)); err != nil {
			return err
		}
		if a.requiresStandby {
			if err := refuseAsynchronous(q.QueryRow(ctx, askAsynchronous)); err != nil {
				return err
			}
		}
		return fn(ctx, q)
	})
}

func (a *annexSchema) FreeBytes(context.Context) (int64, error) { return math.MaxInt64, nil }

func (a *annexSchema) Close() error {
	a.close()
	a.writer.close()
	return nil
}
