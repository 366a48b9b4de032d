package backup

import (
	"bufio"
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"hash"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

const (
	formatOfStore   = 1
	formatWithParts = 2

	magic = "HCP backup\n"
	// trailerMagic begins a frame that zstd skips, with its size behind it.
	trailerMagic = 0x184D2A50
	trailerSize  = 8 + sha256.Size
	// window bounds the memory of both sides.
	window = 4 << 20
)

// Words between the rows of a table.
const (
	tableEnds byte = iota
	rowFollows
)

// Create writes a backup of one moment of the store to path, where nothing may be yet.
// Until it is whole and on disk it has another name.
func Create(ctx context.Context, from Source, path, release string, now time.Time, with Contents) (Manifest, error) {
	var m Manifest
	if _, err := os.Lstat(path); err == nil {
		return m, hcp.Errorf(hcp.CodeConflict, "backup_exists", "%s already exists", path).WithHint("choose another file name; backups are never overwritten")
	}
	err := writeWhole(path, func(f io.Writer) (err error) {
		m, err = write(ctx, f, from, Head{Release: release, Engine: from.Engine(), TakenAt: now.UTC()}, with)
		return err
	})
	return m, err
}

// writeWhole lets nobody see half a file under its name, and leaves none behind.
func writeWhole(path string, fill func(io.Writer) error) (err error) {
	dir := filepath.Dir(path)
	dropParts(dir)
	f, err := os.CreateTemp(dir, partPrefix+"*") // mode 0600 by contract
	if err != nil {
		return unwritable(path, err)
	}
	_ = lockPart(f) // where there are no locks, dropParts gets none either
	defer func() {
		if err != nil {
			err = errors.Join(unwritable(path, err), f.Close())
			_ = os.Remove(f.Name())
		}
	}()
	if err = fill(f); err != nil {
		return err
	}
	if err = f.Sync(); err != nil {
		return err
	}
	if err = renameToNew(f.Name(), path); err != nil {
		return err
	}
	return errors.Join(f.Close(), syncFolder(dir))
}

// renameToNew links, which refuses a name that was taken meanwhile. A file system without
// links, as on many a removable disk, gets a look and a rename.
func renameToNew(from, to string) error {
	err := os.Link(from, to)
	if err == nil {
		return os.Remove(from)
	}
	if _, there := os.Lstat(to); !errors.Is(there, os.ErrNotExist) {
		return err
	}
	return os.Rename(from, to)
}

// partPrefix begins the name of a backup that is not whole. Its writer locks it before the first byte.
const partPrefix = ".hcp-backup.part-"

func lockPart(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

// dropParts removes what killed writers have left, as far as it can.
func dropParts(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), partPrefix) || !e.Type().IsRegular() {
			continue
		}
		f, err := os.OpenFile(filepath.Join(dir, e.Name()), os.O_RDWR, 0)
		if err != nil {
			continue
		}
		if info, err := f.Stat(); err == nil && info.Size() > 0 && lockPart(f) == nil {
			_ = os.Remove(f.Name())
		}
		_ = f.Close()
	}
}

func unwritable(path string, err error) error {
	if _, ok := errors.AsType[*hcp.Error](err); ok {
		return err
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return hcp.Errorf(hcp.CodeUnavailable, "disk_full", "there is not enough disk space for the backup %s; the partial file was removed", path).
			WithHint("free up space, or write the backup to another disk").WithCause(err)
	}
	return hcp.Errorf(hcp.CodeUnavailable, "unwritable", "the backup %s cannot be written", path).
		WithHint("choose a file in an existing directory that this user can write to").WithCause(err)
}

func syncFolder(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// summing counts and hashes what goes through it.
type summing struct {
	to  io.Writer
	sum hash.Hash
	n   int64
}

func (s *summing) Write(b []byte) (int, error) {
	n, err := s.to.Write(b)
	s.sum.Write(b[:n])
	s.n += int64(n)
	return n, err
}

func write(ctx context.Context, to io.Writer, from Source, head Head, with Contents) (Manifest, error) {
	m := Manifest{Rows: map[string]int64{}}
	with, err := with.existing(ctx, from)
	if err != nil {
		return m, err
	}
	out := &summing{to: to, sum: sha256.New()}
	z, err := zstd.NewWriter(out, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window))
	if err != nil {
		return m, err
	}
	w := &writer{Writer: bufio.NewWriterSize(z, 1<<16)}
	err = from.Snapshot(ctx, func(q sqlstore.Querier) error {
		if err := describe(ctx, q, from.ColumnsQuery(), &head); err != nil {
			return err
		}
		head.Format = with.formatOf(head)
		if err := errors.Join(w.text(magic), w.object(head)); err != nil {
			return err
		}
		for _, t := range head.Tables {
			n, err := w.table(ctx, q, t)
			if err != nil {
				return err
			}
			m.Rows[t.Name] = n
		}
		return nil
	})
	m.Head = head
	if err == nil && head.HasParts() {
		err = w.parts(ctx, from, with, &m)
	}
	if err == nil {
		err = errors.Join(w.object(m.Rows), w.Flush())
	}
	if ended := z.Close(); err == nil {
		err = ended
	}
	if err != nil {
		return m, err
	}
	sum := out.sum.Sum(nil)
	trailer := binary.LittleEndian.AppendUint32(nil, trailerMagic)
	trailer = binary.LittleEndian.AppendUint32(trailer, sha256.Size)
	m.SHA256, m.Bytes = hex.EncodeToString(sum), out.n+trailerSize
	_, err = to.Write(append(trailer, sum...))
	return m, err
}

// describe reads what the database is, within the snapshot that is copied.
func describe(ctx context.Context, q sqlstore.Querier, columnsQuery string, head *Head) (err error) {
	if head.Schema, err = sqlstore.Schema(ctx, q); err != nil {
		return err
	}
	if head.Generation, err = sqlstore.GenerationOf(ctx, q); err != nil {
		return err
	}
	if head.Position, err = sqlstore.LastPositionOf(ctx, q); err != nil {
		return err
	}
	for _, t := range sqlstore.Tables() {
		if t.IsPassing {
			continue
		}
		columns, err := sqlstore.Columns(ctx, q, columnsQuery, t.Name)
		if err != nil {
			return err
		}
		if len(columns) > 0 { // a store that no hcpd of this release has opened yet lacks some
			head.Tables = append(head.Tables, Table{Name: t.Name, Columns: columns})
		}
	}
	head.Images, err = listImages(ctx, q)
	return err
}

type writer struct{ *bufio.Writer }

func (w *writer) text(s string) error { return w.bytes([]byte(s)) }

// bytes writes the length plus one: 0 is for what is absent.
func (w *writer) bytes(b []byte) error {
	if b == nil {
		return w.WriteByte(0)
	}
	_, _ = w.Write(binary.AppendUvarint(w.AvailableBuffer(), uint64(len(b))+1))
	_, err := w.Write(b) // an error of the buffer stays
	return err
}

func (w *writer) object(v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return w.bytes(b)
}

func (w *writer) table(ctx context.Context, q sqlstore.Querier, t Table) (n int64, err error) {
	rows, err := q.Query(ctx, `select `+sqlstore.Names(t.Columns)+` from `+t.Name)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	cells := sqlstore.Cells(t.Columns)
	for ; rows.Next(); n++ {
		if err := ctx.Err(); err != nil {
			return n, err
		}
		if err := rows.Scan(cells...); err != nil {
			return n, err
		}
		if err := w.row(cells); err != nil {
			return n, err
		}
	}
	return n, errors.Join(rows.Err(), w.WriteByte(tableEnds))
}

func (w *writer) row(cells []any) error {
	err := w.WriteByte(rowFollows)
	for _, c := range cells {
		switch c := c.(type) {
		case *string:
			err = w.text(*c)
		case *[]byte:
			err = w.bytes(*c)
		case *sql.Null[int64]:
			if !c.Valid {
				err = w.WriteByte(0)
				continue
			}
			_ = w.WriteByte(1)
			_, err = w.Write(binary.AppendVarint(w.AvailableBuffer(), c.V))
		}
	}
	return err
}
