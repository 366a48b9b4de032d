package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/pressly/goose/v3"
	vendor "modernc.org/sqlite"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/migrations"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Config says where the database is.
type Config struct {
	Path string           // of the database file; its folder must exist
	Now  func() time.Time // times flushes and restores, and detects clock steps; may be nil
	Log  *slog.Logger     // nil: silent
	// NoSync skips flushing to disk. For tests of logic only: a crash of the machine
	// loses what was acknowledged.
	NoSync bool
	// CommitDelay is how long a writer waits for further commits while they arrive concurrently, so that they share a transaction.
	CommitDelay time.Duration
	// PublishAtCommit lets events get their positions in their own commit. Publish still counts them.
	PublishAtCommit bool
	// BeforeMigration is called with the schema version of an existing database before that is changed. Its error
	// prevents the migration. It may be nil.
	BeforeMigration migrations.Before
}

// Store is an open database. It implements persistence.Store.
type Store struct {
	sqlstore.Reads
	encoder sqlstore.Encoder
	lane    *lane
	pool    *pool
	lock    *fileLock
	path    string
	noSync  bool

	closing  sync.Once
	closeErr error
}

var _ persistence.Store = (*Store)(nil)

// Open opens or creates the database, brings its schema up to date, and takes the
// lock that keeps other processes out. The error is *hcp.Error UNAVAILABLE and
// says what to do: reason database_in_use, unwritable, not_a_database,
// schema_newer or store_unavailable.
func Open(ctx context.Context, cfg Config) (*Store, error) {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	path, err := filepath.Abs(cfg.Path)
	if err != nil || cfg.Path == "" {
		return nil, unavailable("unwritable", "the database path is not valid", err)
	}
	target, err := resolveDatabase(path)
	if err != nil {
		return nil, err
	}
	if err := checkPath(target); err != nil {
		return nil, err
	}
	lock, err := lockDatabase(path, target)
	if err != nil {
		return nil, err
	}
	s, err := open(ctx, target, cfg, lock)
	if err != nil {
		lock.release()
		return nil, err
	}
	return s, nil
}

func open(ctx context.Context, path string, cfg Config, lock *fileLock) (*Store, error) {
	// fdatasync is as durable for a file whose size the log knows, and spares the
	// file system's journal.
	if _, err := vendor.Fdatasync(true); err != nil && !errors.Is(err, vendor.ErrFdatasyncUnavailable) {
		return nil, unavailable("store_unavailable", "the database cannot be flushed to disk", err)
	}
	if err := migrate(ctx, path, cfg.NoSync, math.MaxInt64, cfg.BeforeMigration); err != nil {
		return nil, err
	}
	w, err := connect(ctx, dsn(path, false, cfg.NoSync))
	if err != nil {
		return nil, err
	}
	nextEvent, err := settle(ctx, w, path, lock, cfg.Now)
	if err != nil {
		return nil, errors.Join(err, w.Close())
	}
	p := newPool(dsn(path, true, cfg.NoSync))
	s := &Store{Reads: sqlstore.Reads{DB: p, Now: sqlstore.SQLiteNow, Notes: &sqlstore.Notary{}}, pool: p, lock: lock}
	s.path, s.noSync = path, cfg.NoSync
	s.lane = startLane(w, s.Notes, nextEvent, cfg)
	if cfg.PublishAtCommit {
		s.lane.onPublish = lock.raise
	}
	return s, nil
}

// checkPath refuses early what SQLite would answer with riddles.
func checkPath(path string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if info, err := os.Stat(filepath.Dir(path)); err != nil || !info.IsDir() {
			return unavailable("unwritable", fmt.Sprintf("the directory of the database %s does not exist", path), err).
				WithHint("create the directory, or choose another with --data")
		}
		return nil
	case err != nil:
		return unavailable("unwritable", fmt.Sprintf("the database %s cannot be accessed", path), err)
	case info.IsDir():
		return unavailable("unwritable", fmt.Sprintf("the database %s is a directory", path), nil).WithHint("give a file, or choose another directory with --data")
	case info.Size() == 0:
		return nil
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return unavailable("unwritable", fmt.Sprintf("the database %s cannot be written", path), err).
			WithHint("give the user that runs hcpd write permission on the file and its directory")
	}
	defer f.Close()
	const magic = "SQLite format 3\x00"
	head := make([]byte, len(magic))
	if n, _ := f.Read(head); string(head[:n]) != magic {
		return notADatabase(path, nil)
	}
	return nil
}

func notADatabase(path string, err error) *hcp.Error {
	return unavailable("not_a_database", fmt.Sprintf("the file %s is not an HCP database", path), err).
		WithHint("move the file, or choose another directory with --data")
}

// dsn names the file and the settings every connection needs.
func dsn(path string, readOnly, noSync bool) string {
	if readOnly {
		return dsnWith(path, true, noSync, []string{"query_only(1)", "cache_size(-4000)"})
	}
	// Only a new file takes the first: its free pages can be given back.
	return dsnWith(path, false, noSync,
		[]string{"auto_vacuum(2)", "journal_mode(WAL)", "wal_autocheckpoint(4000)", "journal_size_limit(67108864)", "cache_size(-16000)"})
}

func dsnWith(path string, readOnly, noSync bool, further []string) string {
	q := url.Values{}
	sync := "FULL"
	if noSync {
		sync = "OFF"
	}
	pragmas := []string{"busy_timeout(5000)", "synchronous(" + sync + ")", "foreign_keys(0)", "temp_store(2)"}
	if readOnly {
		q.Set("mode", "ro")
	}
	for _, p := range append(pragmas, further...) {
		q.Add("_pragma", p)
	}
	return (&url.URL{Scheme: "file", Opaque: (&url.URL{Path: path}).EscapedPath(), RawQuery: q.Encode()}).String()
}

// migrate brings the schema up to date, or up to a version; the caller holds the lock.
func migrate(ctx context.Context, path string, noSync bool, version int64, before migrations.Before) (err error) {
	db, err := sql.Open("sqlite", dsn(path, false, noSync))
	if err != nil {
		return engineError(err)
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	db.SetMaxOpenConns(1)
	provider, err := goose.NewProvider(goose.DialectSQLite3, db, migrations.FS, goose.WithLogger(goose.NopLogger()))
	if err != nil {
		return engineError(err)
	}
	have, want, err := provider.GetVersions(ctx)
	if err != nil {
		return schemaError(path, err)
	}
	if have > want {
		if serves, err := migrations.Serves(ctx, db, want); err != nil {
			return schemaError(path, err)
		} else if serves {
			return nil
		}
		return unavailable("schema_newer", fmt.Sprintf("the database %s was written by a newer release of HCP (schema %d; this release supports %d)", path, have, want), nil).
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
		return schemaError(path, err)
	}
	return nil
}

func schemaError(path string, err error) error {
	var coded interface{ Code() int }
	if errors.As(err, &coded) && coded.Code()&0xff == codeNotADatabase {
		return notADatabase(path, err)
	}
	return unavailable("store_unavailable", fmt.Sprintf("the schema migration of the database %s failed", path), err).
		WithHint("see the log for the cause; the database was not changed")
}

// settle gives the database its generation and finds the next event number. A
// copy, or a file that went back in time, is another history: cursors into the
// old one must not read on as if nothing had happened.
func settle(ctx context.Context, w *conn, path string, lock *fileLock, now func() time.Time) (nextEvent int64, err error) {
	identity, err := identityOf(path)
	if err != nil {
		return 0, unavailable("store_unavailable", "the database file cannot be inspected", err)
	}
	if err := w.begin(ctx); err != nil {
		return 0, err
	}
	defer func() {
		if err != nil {
			w.rollback()
		}
	}()
	last, err := sqlstore.LastPositionOf(ctx, w)
	if err != nil {
		return 0, err
	}
	known, err := sqlstore.KnownIdentity(ctx, w)
	if err != nil {
		return 0, err
	}
	opening := sqlstore.Opening{Identity: identity, Fresh: uuid.NewString(), Freeze: hcp.FreezeID(ident.Random().New(hcp.KindFreeze))}
	if now != nil {
		opening.Now = now()
	}
	switch mark := lock.watermark(); {
	case last < mark:
		opening.Restored = fmt.Sprintf("the database ends at position %d, but this directory recorded %d, so it was restored from a backup", last, mark)
	case known != identity && mark == 0 && last > 0:
		opening.Restored = "the database is a copy without a record of the original's last position, so it may be a backup"
	}
	if err := sqlstore.SettleGeneration(ctx, w, opening); err != nil {
		return 0, err
	}
	if nextEvent, err = sqlstore.FirstFreeEvent(ctx, w); err != nil {
		return 0, err
	}
	if err := w.commit(ctx); err != nil {
		return 0, engineError(err)
	}
	lock.advance(last)
	return nextEvent, nil
}

// Stats counts what the lane did.
func (s *Store) Stats() persistence.Stats { return s.lane.stats() }

// Close refuses what is new, finishes what was queued, and gives the lock back.
func (s *Store) Close() error {
	s.closing.Do(func() {
		s.lane.drain()
		// The writing connection goes last: only it can fold the log into the file.
		s.closeErr = errors.Join(s.pool.close(), s.lane.conn.Close())
		s.lock.release()
	})
	return s.closeErr
}
