package guest

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/member/archive"
)

// batchBytes bounds the space that a recovery needs for the log.
const batchBytes = 256 * mib

const batchFile = "batch"

// tableFull is MySQL's error for a full volume.
const tableFull = 1114

// Recover lets MySQL apply the log as a replica does. As a script for a client, a tenant's statement could end early, and the
// rest of it would run as root.
func (e *engine) Recover(ctx context.Context, dir string, snapshot io.Reader, log iter.Seq[io.Reader], until time.Time) error {
	if err := account.MakeDir(dir); err != nil {
		return err
	}
	if err := account.Feed(ctx, snapshot, "tar", "--extract", "--zstd", "--directory="+dir); err != nil {
		return err
	}
	r := &replay{engine: e, dir: dir}
	defer func() { _ = r.file.Close() }()
	for segment := range log {
		hasArrived, err := r.add(ctx, bufio.NewReaderSize(segment, 64<<10), until)
		if err != nil {
			return err
		}
		if hasArrived {
			break
		}
	}
	if err := r.apply(ctx, "UPDATE hcp.state SET generation = 0, access = '{}', archived = ''"); err != nil {
		return err
	}
	return checkPages(ctx, dir)
}

// checkPages verifies the checksums of a stopped server's tables, most of which a recovery never reads.
func checkPages(ctx context.Context, dir string) error {
	damaged, err := account.Run(ctx, "env", "--chdir="+dir,
		"find", "-name", "*.ibd", "!", "-exec", "/opt/mysql/bin/innochecksum", "{}", ";", "-printf", "%P ")
	if err == nil && len(damaged) > 0 {
		return fmt.Errorf("%w; rebuild or restore the tables in %s", archive.ErrUnsound, bytes.TrimSpace(damaged))
	}
	return err
}

// replay collects events in batches, and applies each as a relay log.
type replay struct {
	engine *engine
	dir    string

	file   *os.File // nil while the batch is empty
	buffer *bufio.Writer
	size   int64
	last   event // starts the batch's last transaction
}

// add reports whether it has stopped at a transaction after a time.
func (r *replay) add(ctx context.Context, segment *bufio.Reader, until time.Time) (bool, error) {
	for {
		e, err := peekEvent(segment)
		switch {
		case errors.Is(err, io.EOF):
			return false, nil
		case err != nil:
			return false, err
		case e.kind == gtidEvent && !until.IsZero() && e.committedAt.After(until):
			return true, nil
		case e.kind == gtidEvent:
			r.last = e
		case e.kind == formatEvent && r.size > batchBytes:
			err = r.apply(ctx)
		}
		if err == nil && r.file == nil {
			err = r.begin()
		}
		if err != nil {
			return false, err
		}
		r.size += e.size
		if err := copyEvent(r.buffer, segment, e); err != nil {
			return false, err
		}
	}
}

func (r *replay) begin() (err error) {
	path := filepath.Join(r.dir, batchFile)
	if err := account.WriteFile(path, binlogMagic); err != nil {
		return err
	}
	r.file, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	r.buffer = bufio.NewWriterSize(r.file, 64<<10)
	return err
}

// apply runs some statements after the batch, and empties that.
func (r *replay) apply(ctx context.Context, statements ...string) error {
	if r.file != nil {
		if err := cmp.Or(r.buffer.Flush(), r.file.Close()); err != nil {
			return err
		}
	}
	defer func() { _ = os.Remove(filepath.Join(r.dir, batchFile)) }() // One without a transaction is still there.
	last := r.last
	r.file, r.size, r.last = nil, 0, event{}
	return r.engine.withServer(ctx, r.dir, func(ctx context.Context, db *sql.DB) error {
		if last.kind == gtidEvent {
			if err := r.startReplica(ctx, db); err != nil {
				return err
			}
			if err := r.awaitApplied(ctx, db, last); err != nil {
				return err
			}
		}
		return execute(ctx, db, append([]string{"STOP REPLICA", "RESET REPLICA ALL"}, statements...)...)
	})
}

// startReplica puts the batch in place only after MySQL has opened its relay log. MySQL would otherwise truncate it at the first
// repeated XID, although those are unique only within one run of one server.
func (r *replay) startReplica(ctx context.Context, db *sql.DB) error {
	const relayFile = "relay.000001"
	// MySQL demands a source, although it never connects to it.
	err := execute(ctx, db, "RESET REPLICA ALL", "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'archive'", "FLUSH LOCAL RELAY LOGS")
	if err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(r.dir, batchFile), filepath.Join(r.dir, relayFile)); err != nil {
		return err
	}
	return execute(ctx, db, "CHANGE REPLICATION SOURCE TO RELAY_LOG_FILE = '"+relayFile+"', RELAY_LOG_POS = 4", "START REPLICA SQL_THREAD")
}

func (r *replay) awaitApplied(ctx context.Context, db *sql.DB, last event) error {
	return r.engine.chores.Await(ctx, member.Forever, "the log to be applied", func() (bool, error) {
		status, err := queryRow(ctx, db, "SHOW REPLICA STATUS")
		switch {
		case err != nil:
			return false, err
		case status.number("Last_SQL_Errno") == tableFull:
			return false, syscall.ENOSPC
		case status["Replica_SQL_Running"] != "Yes":
			return false, fmt.Errorf("MySQL cannot apply the archived log: %s", status["Last_SQL_Error"])
		case !strings.Contains(status["Replica_SQL_Running_State"], "has read all relay log"):
			return false, nil
		}
		executed, err := queryGTIDs(ctx, db, "gtid_executed")
		if err == nil && !last.isIn(executed) {
			err = errors.New("MySQL has left out the end of the archived log")
		}
		return true, err
	})
}
