package guest

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/member/archive"
)

// Position is a set of GTIDs. MySQL adds a transaction to that only after a replica has acknowledged it.
func (e *engine) Position(ctx context.Context) (string, error) {
	// The first commit covers those that a restart has recovered, and the second those that a demotion has released.
	if err := e.commit(ctx, "id = id"); err != nil {
		return "", err
	}
	r, err := queryRow(ctx, e.db, "SELECT @@global.gtid_executed AS gtids")
	if err != nil {
		return "", err
	}
	return r["gtids"], e.commit(ctx, "id = id")
}

// logsSince returns all files of the binary log, and the index of the newest that has every transaction after some, or -1.
func (e *engine) logsSince(ctx context.Context, position gtidSet) (files []row, first int, _ error) {
	files, err := query(ctx, e.db, "SHOW BINARY LOGS")
	if err != nil {
		return nil, 0, err
	}
	for i, file := range slices.Backward(files) {
		r, err := queryRow(ctx, e.db, "SHOW BINLOG EVENTS IN ? LIMIT 1, 1", file["Log_name"])
		if err != nil {
			return nil, 0, err
		}
		if previous, err := parseGTIDs(r["Info"]); err != nil || r["Event_type"] == "Previous_gtids" && position.includes(previous) {
			return files, i, err
		}
	}
	return files, -1, nil
}

func (e *engine) WriteLog(ctx context.Context, after, until string, w io.Writer) error {
	from, fromErr := parseGTIDs(after)
	to, toErr := parseGTIDs(until)
	files, first, err := e.logsSince(ctx, from)
	if err := cmp.Or(fromErr, toErr, err); err != nil {
		return err
	}
	if first < 0 || !to.includes(from) {
		return archive.ErrGap
	}
	missing := to.count() - from.count()
	for _, file := range files[first:] {
		n, err := copyFile(w, filepath.Join(member.DataDir, file["Log_name"]), file.number("File_size"), from, to)
		if err != nil {
			return err
		}
		missing -= n
	}
	if missing != 0 {
		return archive.ErrGap
	}
	return e.commit(ctx, "archived = ?", after) // This lets every member purge its log.
}

// copyFile needs the size, because the newest file may end within an event.
func copyFile(w io.Writer, path string, size int64, from, to gtidSet) (uint64, error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }()
	start := int64(len(binlogMagic))
	return copyTransactions(w, bufio.NewReaderSize(io.NewSectionReader(file, start, size-start), 64<<10), from, to)
}

// purgeLog keeps what the archive lacks, and a tenth of the volume for replicas that fall behind.
func (e *engine) purgeLog(ctx context.Context) error {
	s := e.current().spec
	size, _, err := member.DiskSpace()
	if err != nil {
		return err
	}
	r, err := queryRow(ctx, e.db, "SELECT archived, @@global.gtid_executed AS executed FROM hcp.state")
	if err != nil {
		return err
	}
	position := r["executed"]
	if s.Backups != nil {
		position = cmp.Or(r["archived"], position)
	}
	dispensable, err := parseGTIDs(position)
	if err != nil {
		return err
	}
	files, needed, err := e.logsSince(ctx, dispensable)
	if first := min(needed, oldestWithin(files, size/10)); err == nil && first > 0 {
		_, err = e.db.ExecContext(ctx, "PURGE BINARY LOGS TO ?", files[first]["Log_name"])
	}
	return err
}

// oldestWithin returns the index of the file in which the newest bytes of a log begin.
func oldestWithin(files []row, bytes int64) int {
	for i, file := range slices.Backward(files) {
		if bytes -= file.number("File_size"); bytes <= 0 {
			return i
		}
	}
	return 0
}
