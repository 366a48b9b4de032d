package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/migrations"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// stageSchema is where the successor of a store is made, in the same database.
const stageSchema = "hcp_restoring"

// restoreLock is the advisory lock of who restores.
const restoreLock int64 = 0x6863705f72657374

// Stage is a store in the making: a schema of its own, whose tables change places with
// those of the store in one transaction.
type Stage struct {
	url    string
	cfg    *pgx.ConnConfig
	c      *pgx.Conn // has restoreLock
	schema string    // of the store

	mayReplace bool
}

var _ backup.Stage = (*Stage)(nil)

// NewStage begins in the database of the URL, and throws away what a restore that was
// killed has left.
func NewStage(ctx context.Context, raw string, mayReplace bool) (_ *Stage, err error) {
	s := &Stage{url: raw, mayReplace: mayReplace}
	if s.cfg, err = parse(raw); err != nil {
		return nil, err
	}
	if err := pinPrimary(ctx, s.cfg); err != nil {
		return nil, err
	}
	if s.c, err = patient(ctx, s.cfg); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			discard(s.c)
		}
	}()
	server, err := examine(ctx, s.c)
	if err != nil {
		return nil, startError(s.cfg, err)
	}
	if err := server.suits(place(s.cfg), slog.New(slog.DiscardHandler)); err != nil {
		return nil, err
	}
	var isFree bool
	if err := s.c.QueryRow(ctx, `select pg_try_advisory_lock($1), coalesce(current_schema()::text, '')`, restoreLock).Scan(&isFree, &s.schema); err != nil {
		return nil, startError(s.cfg, err)
	}
	if s.schema == "" {
		return nil, unavailable("store_forbidden", fmt.Sprintf("%s has no schema for HCP's tables", place(s.cfg)), nil).WithHint("create the schema public, or select one with ?search_path= in --store")
	}
	if !isFree {
		return nil, unavailable("store_restoring", fmt.Sprintf("another process is restoring %s", place(s.cfg)), nil).WithHint("wait for it to finish")
	}
	old, err := tablesIn(ctx, querier{s.c}, s.schema)
	if err == nil && len(old) > 0 {
		err = s.mayGo(ctx, querier{s.c})
	}
	if err != nil {
		return nil, err
	}
	if err := s.exec(ctx, `drop schema if exists `+stageSchema+` cascade`, `create schema `+stageSchema); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Stage) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := s.c.Exec(ctx, statement); err != nil {
			return startError(s.cfg, err)
		}
	}
	return nil
}

// Fill copies the rows in as one transaction.
func (s *Stage) Fill(ctx context.Context, schema int64, fn func(backup.Filler) error) error {
	cfg := s.cfg.Copy()
	cfg.RuntimeParams["search_path"] = stageSchema
	c, err := patient(ctx, cfg)
	if err != nil {
		return err
	}
	defer discard(c)
	if err := migrate(ctx, c, cfg, schema, nil); err != nil {
		return err
	}
	return inTx(ctx, c, func(q sqlstore.Querier) error {
		if err := fn(filler{querier{c}, c}); err != nil {
			return err
		}
		_, err := q.Exec(ctx, `select setval('event_rows', (select coalesce(max(n), 0) + 1 from events), false)`)
		return err
	})
}

type filler struct {
	querier
	c *pgx.Conn
}

func (f filler) Insert(ctx context.Context, table string, columns []sqlstore.Column, next func() ([]any, error)) error {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.Name
	}
	var failed error
	_, err := f.c.CopyFrom(ctx, pgx.Identifier{table}, names, pgx.CopyFromFunc(func() ([]any, error) {
		row, err := next()
		if errors.Is(err, io.EOF) {
			return nil, nil
		}
		if failed = err; err != nil {
			return nil, err
		}
		return plain(row), nil
	}))
	if failed != nil {
		return failed // in its own words, not in those of a copy that was cut short
	}
	return engineError(err)
}

// Open opens what was filled as any other store.
func (s *Stage) Open(ctx context.Context) (persistence.Store, error) {
	u, err := url.Parse(s.url)
	if err != nil {
		return nil, engineError(err)
	}
	q := u.Query()
	q.Set("search_path", stageSchema)
	u.RawQuery = q.Encode()
	store, err := Open(ctx, Config{URL: u.String()})
	if err != nil {
		return nil, err
	}
	return store, nil
}

// Swap moves the tables of the store into a schema that is kept, and the new ones to
// where they were, in one transaction.
func (s *Stage) Swap(ctx context.Context, now time.Time) (aside string, err error) {
	if err := s.exec(ctx, fmt.Sprintf(`set lock_timeout = %d`, lockLimit.Milliseconds())); err != nil {
		return "", err
	}
	err = inTx(ctx, s.c, func(q sqlstore.Querier) error {
		// Nobody brings a schema up to date meanwhile.
		if _, err := q.Exec(ctx, `select pg_advisory_xact_lock($1)`, migrateLock); err != nil {
			return err
		}
		old, err := tablesIn(ctx, q, s.schema)
		if err != nil {
			return err
		}
		if len(old) > 0 {
			// Who renews waits for this lock, and finds other tables behind it.
			if _, err := q.Exec(ctx, `lock table members in access exclusive mode`); err != nil {
				return err
			}
			if err := s.mayGo(ctx, q); err != nil {
				return err
			}
			aside = "hcp_replaced_" + now.UTC().Format("20060102t150405")
			if _, err := q.Exec(ctx, `create schema `+aside); err != nil {
				return err
			}
		}
		fresh, err := tablesIn(ctx, q, stageSchema)
		if err != nil {
			return err
		}
		return errors.Join(move(ctx, q, old, s.schema, aside), move(ctx, q, fresh, stageSchema, s.schema))
	})
	if err != nil {
		return "", err
	}
	return aside, nil
}

// tablesIn lists those tables and sequences of HCP that a schema has.
func tablesIn(ctx context.Context, q sqlstore.Querier, schema string) (all []string, err error) {
	names := map[string]bool{"goose_db_version": true, "event_rows": true}
	for _, t := range sqlstore.Tables() {
		names[t.Name] = true
	}
	rows, err := q.Query(ctx, `select c.relname::text from pg_class c join pg_namespace n on n.oid = c.relnamespace
		where n.nspname = $1 and c.relkind in ('r', 'S') order by c.relname`, schema)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var name string
		if err := rows.Scan(&name); err != nil {
			return nil, err
		}
		if names[name] {
			all = append(all, name)
		}
	}
	return all, rows.Err()
}

// mayGo refuses to replace what is used, what nobody said to, and what this release does
// not know whole.
func (s *Stage) mayGo(ctx context.Context, q sqlstore.Querier) error {
	if !s.mayReplace {
		return hcp.Errorf(hcp.CodeConflict, "store_not_empty", "%s already contains HCP data", place(s.cfg)).
			WithHint("restore into another database with --store, or add --replace, which moves the existing tables to a separate schema")
	}
	have, err := sqlstore.Schema(ctx, q)
	if err != nil {
		return err
	}
	newest, err := migrations.Newest()
	if err != nil {
		return err
	}
	if have > newest {
		return unavailable("schema_newer", fmt.Sprintf("%s was written by a newer release of HCP (schema %d; this release supports %d)", place(s.cfg), have, newest), nil).
			WithHint("restore with that release, or into another database")
	}
	members, err := sqlstore.ListMembers(ctx, q, sqlstore.PostgresNow)
	if err != nil {
		return err
	}
	for _, m := range members {
		if !m.Gone && m.LeaseLeft > 0 {
			return unavailable("database_in_use", fmt.Sprintf("%s is in use by node %s", place(s.cfg), m.Node), nil).WithHint("stop every hcpd that uses it, then restore")
		}
	}
	return nil
}

func move(ctx context.Context, q sqlstore.Querier, tables []string, from, to string) error {
	for _, t := range tables {
		kind := "table "
		if t == "event_rows" {
			kind = "sequence "
		}
		if _, err := q.Exec(ctx, `alter `+kind+pgx.Identifier{from, t}.Sanitize()+` set schema `+pgx.Identifier{to}.Sanitize()); err != nil {
			return err
		}
	}
	return nil
}

// Close throws away what was not swapped, and lets others restore.
func (s *Stage) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), startLimit)
	defer cancel()
	return errors.Join(s.exec(ctx, `drop schema if exists `+stageSchema+` cascade`), s.c.Close(ctx))
}
