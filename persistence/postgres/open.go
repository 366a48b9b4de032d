package postgres

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/migrations"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Config says where the database is.
type Config struct {
	URL string           // postgres://user:password@host:port/database?sslmode=...
	Now func() time.Time // tells how long a flush took, for the log; nil: the machine's clock
	Log *slog.Logger     // nil: silent
	// CommitDelay is how long a writer waits for further commits while they arrive concurrently, so that they share a transaction.
	CommitDelay time.Duration
	// PublishAtCommit lets events get their positions in their own commit. Publish still counts them.
	PublishAtCommit bool
	// AllowAsynchronous accepts a URL with several hosts although commits wait for no standby. Otherwise Open fails
	// then, and so does every later commit for as long as that lasts.
	AllowAsynchronous bool
	// BeforeMigration is called with the schema version of an existing database before that is changed. Its error
	// prevents the migration. It may be nil.
	BeforeMigration migrations.Before
}

// Store is an open database. It implements persistence.Store; any number of
// processes may have one on the same database.
type Store struct {
	sqlstore.Reads
	encoder sqlstore.Encoder
	*members
	conn  *pgx.ConnConfig
	pool  *pool
	lanes *lanes
	// primary is nil if the URL has one host.
	primary *tracker

	allowsAsynchronous bool

	// position is the highest one that this process has seen: a database with a lower
	// last one went back in time.
	position atomic.Int64
	closing  sync.Once
	now      func() time.Time
}

var _ persistence.Store = (*Store)(nil)

// Open connects, brings the schema up to date (nodes that start at once wait for each
// other), and starts the lanes. A node uses up to 13 connections, and one more
// to each host while it looks for the primary among several. The error is
// *hcp.Error INVALID_REQUEST for a URL that is none, else UNAVAILABLE, and says what
// to do: reason store_unreachable, store_auth_failed, store_no_database,
// store_forbidden, store_too_old, store_encoding, store_read_only, store_starting,
// store_migrating, store_asynchronous, pool_exhausted, schema_newer or store_unavailable.
// It never shows the password.
func Open(ctx context.Context, cfg Config) (*Store, error) {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = clock.Real().Now
	}
	conn, err := parse(cfg.URL)
	if err != nil {
		return nil, err
	}
	s := &Store{now: cfg.Now, conn: conn, allowsAsynchronous: cfg.AllowAsynchronous}
	if s.primary, err = trackPrimary(ctx, conn, cfg.Log); err != nil {
		return nil, err
	}
	if err := s.prepare(ctx, conn, cfg.Log, cfg.BeforeMigration); err != nil {
		s.primary.close()
		return nil, err
	}
	if s.pool, err = newPool(withLimits(conn, readLimit), s.primary, poolSize); err != nil {
		s.primary.close()
		return nil, err
	}
	s.Reads = sqlstore.Reads{DB: s.pool, Now: sqlstore.PostgresNow, Notes: &sqlstore.Notary{}}
	s.members = newMembers(withLimits(conn, memberLimit), s.primary)
	writing := withLimits(withSetting(conn, "plan_cache_mode", "force_generic_plan"), statementLimit)
	s.lanes = startLanes(cfg, func() *lane {
		l := &lane{cfg: writing, primary: s.primary, now: cfg.Now, log: cfg.Log, notary: s.Notes, onConnect: s.resettle}
		l.requiresStandby = s.requiresStandby()
		if cfg.PublishAtCommit {
			l.onPublish = s.seen
		}
		return l
	})
	return s, nil
}

// prepare does, on one connection that is closed again, what only the first use of a
// database needs.
func (s *Store) prepare(ctx context.Context, base *pgx.ConnConfig, log *slog.Logger, before migrations.Before) error {
	cfg := s.primary.aim(base) // The migration and its lock must be on the same server.
	c, err := connectFirst(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close(context.WithoutCancel(ctx)) }() // gives the migration lock back
	server, err := examine(ctx, c)
	if err != nil {
		return startError(cfg, err)
	}
	if err := server.suits(place(cfg), log); err != nil {
		return err
	}
	if err := server.checkReplication(place(cfg), s.primary != nil, s.allowsAsynchronous); err != nil {
		return err
	}
	if server.syncOff || server.syncLocal {
		base.RuntimeParams["synchronous_commit"] = "on" // what is acknowledged is on disk
		cfg.RuntimeParams["synchronous_commit"] = "on"
	}
	if err := migrate(ctx, c, cfg, math.MaxInt64, before); err != nil {
		return err
	}
	last, err := settle(ctx, c, 0, s.now())
	if err != nil {
		return startError(cfg, err)
	}
	s.seen(last)
	log.Info("connected to PostgreSQL", slog.String("database", cfg.Database), slog.String("host", cfg.Host), slog.String("version", server.name))
	return nil
}

// resettle runs on each connection of a lane: a lost connection is how a fail-over
// or a restore shows itself to a process that goes on.
func (s *Store) resettle(ctx context.Context, c *pgx.Conn) error {
	seen := s.position.Load()
	last, err := settle(ctx, c, seen, s.now())
	if err != nil {
		// Not the outcome of anybody's commit is unknown: none was tried.
		return unavailable("store_unavailable", "PostgreSQL became unreachable while connecting", unknownNoMore(err))
	}
	if last < seen {
		s.position.CompareAndSwap(seen, last)
	}
	return nil
}

// unknownNoMore keeps an error's words and drops that an outcome is unknown.
func unknownNoMore(err error) error {
	if !errors.Is(err, persistence.ErrUnknownOutcome) {
		return err
	}
	return errors.New(err.Error())
}

func (s *Store) seen(position int64) {
	for {
		known := s.position.Load()
		if known >= position || s.position.CompareAndSwap(known, position) {
			return
		}
	}
}

// Stats counts what the lanes did.
func (s *Store) Stats() persistence.Stats { return s.lanes.stats() }

// Close refuses what is new, finishes what was queued, and closes every connection.
func (s *Store) Close() error {
	s.closing.Do(func() {
		s.lanes.drain()
		s.pool.close()
		s.members.close()
		s.primary.close()
	})
	return nil
}
