package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/pressly/goose/v3"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence/migrations"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

const (
	oldestVersion = 130000 // PostgreSQL 13
	// migrateLock and settleLock are advisory locks: of who brings the schema up to
	// date, and of who judges whether this is still the same database.
	migrateLock int64 = 0x6863705f6d696772
	settleLock  int64 = 0x6863705f736574
	// migrateWait is how long a node waits for another that migrates.
	migrateWait = 2 * time.Minute
)

// server is what Open needs to know of the other side.
type server struct {
	version  int
	name     string // "13.4 (Debian ...)"
	encoding string
	recovery bool
	fsync    bool
	syncOff  bool // commits are acknowledged before they are flushed

	syncLocal       bool // commits are acknowledged before a synchronous standby has them
	waitsForStandby bool
}

func examine(ctx context.Context, c *pgx.Conn) (server, error) {
	var s server
	var fsync, sync string
	err := c.QueryRow(ctx, `select current_setting('server_version_num')::int, current_setting('server_version'), current_setting('server_encoding'),
		pg_is_in_recovery(), current_setting('fsync'), current_setting('synchronous_commit'), `+waitsForStandby).
		Scan(&s.version, &s.name, &s.encoding, &s.recovery, &fsync, &sync, &s.waitsForStandby)
	s.fsync, s.syncOff = fsync == "on", sync == "off"
	s.syncLocal = sync == "local"
	return s, err
}

// suits refuses a server that HCP cannot use, and warns of one that may lose what it
// acknowledged.
func (s server) suits(where string, log *slog.Logger) error {
	switch {
	case s.version < oldestVersion:
		return unavailable("store_too_old", fmt.Sprintf("%s runs PostgreSQL %s, but HCP requires 13 or newer", where, s.name), nil).
			WithHint("upgrade the server, or use another")
	case s.encoding != "UTF8":
		return unavailable("store_encoding", fmt.Sprintf("%s has the encoding %s, but HCP requires UTF8", where, s.encoding), nil).
			WithHint("create the database with: createdb --encoding UTF8 --template template0")
	case s.recovery:
		return unavailable("store_read_only", fmt.Sprintf("%s is a read-only standby", where), nil).WithHint("point --store to the primary")
	}
	if !s.fsync {
		log.Warn("PostgreSQL is running with fsync off; a server crash can lose requests that HCP has accepted", slog.String("setting", "fsync"))
	}
	return nil
}

// migrate brings the schema up to date, or up to a version. Nodes that start at once wait for each other
// on an advisory lock of the connection lock, which must stay open meanwhile.
func migrate(ctx context.Context, lock *pgx.Conn, cfg *pgx.ConnConfig, version int64, before migrations.Before) (err error) {
	if _, err := lock.Exec(ctx, fmt.Sprintf(`set lock_timeout = %d`, migrateWait.Milliseconds())); err != nil {
		return startError(cfg, err)
	}
	if _, err := lock.Exec(ctx, `select pg_advisory_lock($1)`, migrateLock); err != nil {
		if stateOf(err) == codeLockTimeout {
			return unavailable("store_migrating", fmt.Sprintf("another node has been migrating the schema of %s for more than %s", place(cfg), migrateWait), err).
				WithHint("check the other node's log, then restart this node")
		}
		return startError(cfg, err)
	}
	files, err := migrations.Postgres()
	if err != nil {
		return unavailable("store_unavailable", "the migrations cannot be read", err)
	}
	db := stdlib.OpenDB(*setAfterConnect(cfg))
	defer func() { err = errors.Join(err, db.Close()) }()
	db.SetMaxOpenConns(1)
	provider, err := goose.NewProvider(goose.DialectPostgres, db, files, goose.WithLogger(goose.NopLogger()))
	if err != nil {
		return unavailable("store_unavailable", "the migrations cannot be read", err)
	}
	have, want, err := provider.GetVersions(ctx)
	if err != nil {
		return schemaError(cfg, err)
	}
	if have > want {
		if serves, err := migrations.Serves(ctx, db, want); err != nil {
			return schemaError(cfg, err)
		} else if serves {
			return nil
		}
		return unavailable("schema_newer", fmt.Sprintf("%s was written by a newer release of HCP (schema %d; this release supports %d)", place(cfg), have, want), nil).
			WithHint("run the newer release, or restore a backup created by this one")
	}
	if have == want {
		return nil
	}
	if err := before.Run(ctx, have); err != nil {
		return err
	}
	if _, err = provider.UpTo(ctx, version); err == nil {
		err = migrations.Remember(ctx, db, have)
	}
	if err != nil {
		return schemaError(cfg, err)
	}
	return nil
}

func schemaError(cfg *pgx.ConnConfig, err error) error {
	if state := stateOf(err); state == codeNoRights || lost(err) {
		return startError(cfg, err)
	}
	return unavailable("store_unavailable", fmt.Sprintf("the schema migration of %s failed", place(cfg)), err).
		WithHint("see the cause; each migration is applied atomically")
}

// identity tells a database from a copy, from one restored over it, and from one
// that went on from an earlier point of its log. A table has a new oid after
// pg_restore --clean. What looks the same: a restore of data alone, and a restored
// image of the whole server while no node of HCP ran (see settle for one that did).
const identity = `select concat_ws('/', (select system_identifier from pg_control_system()), substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8),
	(select oid from pg_database where datname = current_database()), 'events'::regclass::oid)`

// withoutTimeline is the identity without the server's timeline: a fail-over to a
// replica that had all commits begins another one.
func withoutTimeline(identity string) string {
	parts := strings.Split(identity, "/")
	if len(parts) < 2 {
		return identity
	}
	return strings.Join(slices.Delete(parts, 1, 2), "/")
}

// settle gives the database its generation. A copy, or one that went back in time,
// is another history: cursors into the old one must not read on as if nothing had
// happened. seen is the highest position that this process knows of.
func settle(ctx context.Context, c *pgx.Conn, seen int64, now time.Time) (last int64, err error) {
	var who string
	if err := c.QueryRow(ctx, identity).Scan(&who); err != nil {
		return 0, err
	}
	err = inTx(ctx, c, func(q sqlstore.Querier) error {
		if _, err := q.Exec(ctx, `select pg_advisory_xact_lock($1)`, settleLock); err != nil {
			return err
		}
		// "On conflict" would wait for any transaction that has updated the row.
		if _, err := q.Exec(ctx, `insert into meta (name, value) select 'last_position', '0'
			where not exists (select 1 from meta where name = 'last_position')`); err != nil {
			return err
		}
		if last, err = sqlstore.LastPositionOf(ctx, q); err != nil {
			return err
		}
		known, err := sqlstore.KnownIdentity(ctx, q)
		if err != nil {
			return err
		}
		opening := sqlstore.Opening{Identity: who, Fresh: uuid.NewString(), Freeze: hcp.FreezeID(ident.Random().New(hcp.KindFreeze)), Now: now}
		switch {
		case last < seen:
			opening.IsStoreOnly = true
			opening.Restored = fmt.Sprintf("the database ends at position %d, but this node had seen %d, so it was restored to an earlier state", last, seen)
		case known != "" && withoutTimeline(known) != withoutTimeline(who):
			opening.Restored = "the database is not the one that HCP last used, so it was restored into a different database"
		}
		return sqlstore.SettleGeneration(ctx, q, opening)
	})
	return last, err
}
