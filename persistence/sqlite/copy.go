package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

const columnsQuery = `select name, type from pragma_table_info($1) order by cid`

// Source reads a database, also one that another process has: a snapshot of SQLite holds
// up no writer. Meanwhile the log of the database grows by what is committed.
type Source struct {
	*pool
	path string
}

var _ backup.Source = Source{}

// NewSource opens the database at path for reading.
func NewSource(path string) (Source, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return Source{}, unavailable("unwritable", "the database path is not valid", err)
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return Source{}, hcp.Errorf(hcp.CodeNotFound, "no_database", "the database %s does not exist", path).WithHint("give hcpd's data directory with --data")
	}
	if err := checkPath(path); err != nil {
		return Source{}, err
	}
	return OwnSource(path)
}

// OwnSource is NewSource for a process that has the database open. It does not inspect the file, because closing any
// descriptor of a file drops all locks that the process holds on it.
func OwnSource(path string) (Source, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return Source{}, unavailable("unwritable", "the database path is not valid", err)
	}
	target, err := resolveDatabase(path)
	if err != nil {
		return Source{}, err
	}
	return Source{sourcePool(target), target}, nil
}

// sourcePool does not use mode=ro: after a crash the log must be folded in before anybody can read.
func sourcePool(path string) *pool {
	return newPool(strings.Replace(dsn(path, true, false), "mode=ro", "mode=rw", 1))
}

// HasAnnex reports whether a service has created its own database file.
func (s Source) HasAnnex(_ context.Context, name string) (bool, error) { return hasAnnex(s.path, name) }

// SnapshotAnnex runs fn in one read transaction of that file.
func (s Source) SnapshotAnnex(ctx context.Context, name string, fn func(sqlstore.Querier) error) error {
	p := sourcePool(annexPath(s.path, name))
	return errors.Join(p.Snapshot(ctx, fn), p.close())
}

// TablesQuery leaves out the tables of SQLite itself.
func (Source) TablesQuery() string {
	return `select name from sqlite_schema where type = 'table' and name not like 'sqlite%' order by name`
}

func (Source) ColumnsQuery() string { return columnsQuery }
func (Source) Engine() string       { return "sqlite" }
func (s Source) Close() error       { return s.close() }

// stageFolder is where the successor of a database is made, beside it.
const stageFolder = "restoring"

// Stage is a database in the making. It holds the lock of the one that it is to replace.
type Stage struct {
	path, folder string
	lock         *fileLock
}

var _ backup.Stage = (*Stage)(nil)

// NewStage begins beside the database at path, which need not be there, and throws away
// what a restore that was killed has left.
func NewStage(path string, mayReplace bool) (*Stage, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, unavailable("unwritable", "the database path is not valid", err)
	}
	target, err := resolveDatabase(path)
	if err != nil {
		return nil, err
	}
	lock, err := lockDatabase(path, target)
	if err != nil {
		return nil, err
	}
	s := &Stage{path: target, folder: filepath.Join(filepath.Dir(target), stageFolder), lock: lock}
	if _, err := os.Readlink(path); err == nil {
		s.folder = target + "." + stageFolder // The directory of a link's target may hold other data.
	}
	if s.isTaken() && !mayReplace {
		lock.release()
		return nil, hcp.Errorf(hcp.CodeConflict, "store_not_empty", "the database %s already exists", path).
			WithHint("restore into another directory with --data, or add --replace, which keeps the existing database next to the new one")
	}
	if err = os.RemoveAll(s.folder); err == nil {
		err = os.Mkdir(s.folder, 0o700)
	}
	if err != nil {
		lock.release()
		return nil, unavailable("unwritable", fmt.Sprintf("the directory %s cannot be created", s.folder), err).WithHint("give this user write permission on the data directory")
	}
	return s, nil
}

func (s *Stage) isTaken() bool {
	info, err := os.Stat(s.path)
	return !errors.Is(err, fs.ErrNotExist) && (err != nil || info.Size() > 0)
}

func (s *Stage) file() string { return filepath.Join(s.folder, filepath.Base(s.path)) }

// Fill needs neither log nor flush: a database that was filled in part is thrown away.
func (s *Stage) Fill(ctx context.Context, schema int64, fn func(backup.Filler) error) (err error) {
	f, err := os.OpenFile(s.file(), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600) // the engine gives its other files this mode
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		return unavailable("unwritable", fmt.Sprintf("the database %s cannot be created", s.file()), err)
	}
	if err := migrate(ctx, s.file(), true, schema, nil); err != nil {
		return err
	}
	c, err := connect(ctx, dsn(s.file(), false, true))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	if _, err := c.Exec(ctx, "pragma journal_mode = off"); err != nil {
		return err
	}
	if err := c.begin(ctx); err != nil {
		return err
	}
	if err := fn(filler{c}); err != nil {
		return err
	}
	return engineError(c.commit(ctx))
}

type filler struct{ *conn }

func (f filler) Insert(ctx context.Context, table string, columns []sqlstore.Column, next func() ([]any, error)) error {
	places := make([]string, len(columns))
	for i := range places {
		places[i] = "$" + strconv.Itoa(i+1)
	}
	insert := `insert into ` + table + ` (` + sqlstore.Names(columns) + `) values (` + strings.Join(places, ", ") + `)`
	for {
		row, err := next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = ctx.Err()
		}
		if err == nil {
			_, err = f.Exec(ctx, insert, row...)
		}
		if err != nil {
			return err
		}
	}
}

// Open opens what was filled as any other database.
func (s *Stage) Open(ctx context.Context) (persistence.Store, error) {
	store, err := Open(ctx, Config{Path: s.file()})
	if err != nil {
		return nil, err
	}
	return store, nil
}

// Swap renames the new database over the old one, which has a second name by then. A log
// of the old one would be applied to the new: it must be out of the way before.
func (s *Stage) Swap(ctx context.Context, now time.Time) (aside string, err error) {
	if _, err := os.Stat(s.file() + "-wal"); err == nil {
		return "", unavailable("store_unavailable", "the restored database was not closed cleanly: some data is still in its write-ahead log", nil)
	}
	if err := flushFile(s.file()); err != nil {
		return "", unavailable("store_unavailable", "the restored database cannot be flushed to disk", err)
	}
	if s.isTaken() {
		aside = filepath.Join(filepath.Dir(s.path), "replaced-"+now.UTC().Format("20060102T150405.000000Z"))
		if err := s.keep(aside); err != nil {
			return "", unavailable("unwritable", fmt.Sprintf("the existing database cannot be saved in %s", aside), err).WithHint("see the cause; nothing was replaced")
		}
		s.fold(ctx)
	}
	for _, suffix := range []string{"-wal", "-shm"} {
		if err := os.Remove(s.path + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return aside, unavailable("unwritable", fmt.Sprintf("%s cannot be removed", s.path+suffix), err)
		}
	}
	if err := atomicfile.Replace(s.path, s.file()); err != nil {
		return aside, unavailable("unwritable", fmt.Sprintf("the database %s cannot be moved into place", s.path), err)
	}
	return aside, nil
}

// fold moves what a killed hcpd has left in the log into the old database, which is then
// whole should the restore die between the removal of the log and the rename. A database too
// damaged for that is what restores are for.
func (s *Stage) fold(ctx context.Context) {
	if _, err := os.Stat(s.path + "-wal"); err != nil {
		return
	}
	if c, err := connect(ctx, dsn(s.path, false, false)); err == nil {
		_, _ = c.Exec(ctx, "pragma wal_checkpoint(truncate)")
		_ = c.Close()
	}
}

// keep gives the files of the old database a second name, and flushes that.
func (s *Stage) keep(aside string) error {
	if err := os.Mkdir(aside, 0o700); err != nil {
		return err
	}
	for _, suffix := range []string{"", "-wal"} {
		if err := os.Link(s.path+suffix, filepath.Join(aside, filepath.Base(s.path)+suffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return errors.Join(flushFile(aside), flushFile(filepath.Dir(aside)))
}

// flushFile flushes a file or a folder.
func flushFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Close throws away what was not swapped, and gives the lock back.
func (s *Stage) Close() error {
	err := os.RemoveAll(s.folder)
	s.lock.release()
	return err
}
