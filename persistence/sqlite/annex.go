package sqlite

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	vendor "modernc.org/sqlite"

	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/persistence"
)

var _ annex.Host = (*Store)(nil)

// annexPath is beside the store's file, whose lock covers it: hcp-NAME.db for hcp.db.
func annexPath(store, name string) string {
	return strings.TrimSuffix(store, filepath.Ext(store)) + "-" + name + ".db"
}

// HasAnnex reports whether a service has created its own database file.
func (s *Store) HasAnnex(_ context.Context, name string) (bool, error) { return hasAnnex(s.path, name) }

func hasAnnex(store, name string) (bool, error) {
	_, err := os.Lstat(annexPath(store, name))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, engineError(err)
}

// OpenAnnex opens or creates a service's own database file.
func (s *Store) OpenAnnex(ctx context.Context, name string) (annex.Backend, error) {
	path := annexPath(s.path, name)
	if err := ensureAnnexFile(path); err != nil {
		return nil, err
	}
	// A small cache keeps the process from growing with the file. Pages of twice the usual size need fewer writes for rows of 1 KiB.
	pragmas := []string{"page_size(8192)", "wal_autocheckpoint(2000)", "journal_size_limit(67108864)", "cache_size(-4000)"}
	w, err := connect(ctx, dsnWith(path, false, s.noSync, pragmas))
	if err != nil {
		return nil, err
	}
	a := &annexFile{writer: w, path: path}
	if err := a.openLog(ctx); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	a.pool = newPool(dsnWith(path, true, s.noSync, []string{"query_only(1)", "cache_size(-500)"}))
	return a, nil
}

func ensureAnnexFile(path string) error {
	name, flags := filepath.Base(path), os.O_WRONLY
	if _, err := os.Lstat(path); err != nil { // A link to a volume that is not mounted must not lead to a new file.
		if log, err := os.Stat(path + "-wal"); err == nil && log.Size() > 0 { // SQLite would delete it beside an empty file.
			return unavailable("store_broken", name+" is missing, and "+name+"-wal has its latest changes", nil).
				WithHint("ask the operator to put the first file back, or to remove the second")
		}
		flags |= os.O_CREATE
	}
	f, err := os.OpenFile(path, flags, 0o600) // SQLite gives its other files the mode of this one.
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		return unavailable("unwritable", name+" cannot be written", err)
	}
	return nil
}

// openLog sets the journal mode, which the driver would do before the page size, and notes the files in use.
func (a *annexFile) openLog(ctx context.Context) error {
	for _, statement := range []string{"pragma journal_mode = WAL", "select count(*) from sqlite_schema"} {
		if _, err := a.writer.Exec(ctx, statement); err != nil {
			return err
		}
	}
	target, err := filepath.EvalSymlinks(a.path)
	a.files = map[string]fs.FileInfo{}
	for _, path := range []string{a.path, target + "-wal"} {
		if err == nil {
			a.files[path], err = os.Stat(path)
		}
	}
	return engineError(err)
}

type annexFile struct {
	*pool
	writer *conn
	path   string
	files  map[string]fs.FileInfo
	// broken is set when a flush has failed. As in the lane, nothing more is acknowledged until a restart.
	broken error
}

// Transact needs no locks, because no other process has the file.
func (a *annexFile) Transact(_ []string, fn func(context.Context, annex.Querier) error) error {
	ctx := context.Background()
	if a.broken != nil {
		return a.broken
	}
	for path, opened := range a.files {
		if now, err := os.Stat(path); err != nil || !os.SameFile(opened, now) { // SQLite would go on writing to the old file.
			return unavailable("store_broken", filepath.Base(path)+" has been removed or replaced", err).
				WithHint("ask the operator to put it back, or to restart hcpd")
		}
	}
	if err := a.writer.begin(ctx); err != nil {
		return err
	}
	defer a.trim(ctx)
	if err := fn(ctx, a.writer); err != nil {
		a.writer.rollback()
		return err
	}
	err := a.writer.commit(ctx)
	if err == nil {
		return nil
	}
	a.writer.rollback()
	if isFull(err) {
		return engineError(err)
	}
	a.broken = unavailable("store_broken", "the database had a disk error and rejects writes until hcpd is restarted", err).
		WithHint("ask the operator to restart hcpd")
	return errors.Join(persistence.ErrUnknownOutcome, err)
}

// maxAnnexCache is about twice the writer's cache_size.
const maxAnnexCache = 8 << 20

// trim bounds the writer's memory. The driver builds SQLite with one pool of pages for the whole process, in which a full cache
// grows by taking the oldest page of any other. A writer that appends would end up with the allowance of all connections.
func (a *annexFile) trim(ctx context.Context) {
	a.writer.trim()
	if a.cacheBytes() > maxAnnexCache {
		_, _ = a.writer.Exec(ctx, "pragma shrink_memory") // After a failure, the next transaction tries again.
	}
}

func (a *annexFile) cacheBytes() int {
	used, _, _ := a.writer.raw.(vendor.DBStatus).Status(vendor.DBStatusCacheUsed, false) // Only an unknown counter fails.
	return used
}

// FreeBytes includes the free pages of the file, which never shrinks.
func (a *annexFile) FreeBytes(ctx context.Context) (int64, error) {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(a.path, &disk); err != nil {
		return 0, unavailable("store_broken", "the database file has been removed or replaced", err)
	}
	var inFile int64
	err := a.QueryRow(ctx, `select freelist_count * page_size from pragma_freelist_count(), pragma_page_size()`).Scan(&inFile)
	return inFile + int64(disk.Bavail)*int64(disk.Bsize), err
}

// Close ends the writer last, because only it can fold the log into the file.
func (a *annexFile) Close() error { return errors.Join(a.close(), a.writer.Close()) }
