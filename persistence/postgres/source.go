package postgres

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

const columnsQuery = `select column_name::text, data_type::text from information_schema.columns
	where table_schema = current_schema() and table_name = $1 order by ordinal_position`

// Source reads a database beside the nodes that use it.
type Source struct {
	cfg *pgx.ConnConfig
	c   *pgx.Conn
}

var _ backup.Source = (*Source)(nil)

// NewSource connects for reading; its errors are those of Open.
func NewSource(ctx context.Context, url string) (*Source, error) {
	cfg, err := parse(url)
	if err != nil {
		return nil, err
	}
	if asksForPrimary(url) {
		if err := pinPrimary(ctx, cfg); err != nil {
			return nil, err
		}
	}
	c, err := patient(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &Source{cfg, c}, nil
}

// asksForPrimary reports whether a URL rules out standbys, which can serve a backup too.
func asksForPrimary(raw string) bool {
	_, query, _ := strings.Cut(raw, "?")
	settings, _ := url.ParseQuery(query) // It returns the settings that it can read.
	wanted := cmp.Or(settings.Get("target_session_attrs"), os.Getenv("PGTARGETSESSIONATTRS"))
	return wanted == "read-write" || wanted == "primary"
}

// patient connects for work that takes as long as the store is large.
func patient(ctx context.Context, cfg *pgx.ConnConfig) (*pgx.Conn, error) {
	cfg = cfg.Copy()
	for _, limit := range []string{"statement_timeout", "idle_in_transaction_session_timeout"} {
		cfg.RuntimeParams[limit] = "0"
	}
	return connectFirst(ctx, cfg)
}

// Snapshot runs fn in one read transaction.
func (s *Source) Snapshot(ctx context.Context, fn func(sqlstore.Querier) error) error {
	if _, err := s.c.Exec(ctx, "begin isolation level repeatable read read only"); err != nil {
		return startError(s.cfg, err)
	}
	err := fn(querier{s.c})
	rollback(ctx, s.c)
	return err
}

// HasAnnex reports whether a service has created its own schema.
func (s *Source) HasAnnex(ctx context.Context, name string) (bool, error) {
	_, exists, err := findAnnex(ctx, querier{s.c}, name)
	return exists, err
}

// SnapshotAnnex runs fn in one read transaction on that schema.
func (s *Source) SnapshotAnnex(ctx context.Context, name string, fn func(sqlstore.Querier) error) error {
	return s.Snapshot(ctx, func(q sqlstore.Querier) error {
		schema, _, err := findAnnex(ctx, q, name)
		if err != nil {
			return err
		}
		if _, err := q.Exec(ctx, `set local search_path = `+pgx.Identifier{schema}.Sanitize()); err != nil {
			return err
		}
		return fn(q)
	})
}

// TablesQuery lists the tables of the current schema.
func (*Source) TablesQuery() string {
	return `select tablename::text from pg_tables where schemaname = current_schema() order by 1`
}

func (*Source) ColumnsQuery() string { return columnsQuery }
func (*Source) Engine() string       { return "postgresql" }

// Close ends the connection.
func (s *Source) Close() error {
	if err := s.c.Close(context.Background()); err != nil && !errors.Is(err, context.Canceled) {
		return engineError(err)
	}
	return nil
}
