package guest

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"io"
	"os"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

// Snapshot leaves out the binary log, so a recovery rolls back the transactions that were still waiting for a replica.
func (e *engine) Snapshot(ctx context.Context, store func(io.Reader) error) error {
	return withClone(ctx, func() error {
		if err := e.commit(ctx, "id = id"); err != nil {
			return err
		}
		return account.Stream(ctx, store, "tar", "--create", "--zstd", "--directory="+snapshotDir, ".")
	})
}

// Check lets a server recover the clone first, which repairs the pages that were being written.
func (e *engine) Check(ctx context.Context) error {
	return withClone(ctx, func() error {
		if err := e.withServer(ctx, snapshotDir, func(context.Context, *sql.DB) error { return nil }); err != nil {
			return err
		}
		return checkPages(ctx, snapshotDir)
	})
}

// withClone runs work while snapshotDir has the data, in blocks that it shares with the server.
func withClone(ctx context.Context, work func() error) error {
	defer func() { _ = os.RemoveAll(snapshotDir) }()
	if err := cmp.Or(os.RemoveAll(snapshotDir), account.MakeDir(snapshotDir)); err != nil {
		return err
	}
	if err := cloneFiles(ctx); err != nil {
		return err
	}
	return work()
}

// cloneFiles holds up schema changes. Only the binary log has the GTID of one without effect, such as DROP TABLE IF EXISTS,
// so a recovery would repeat it after the changes that followed it.
func cloneFiles(ctx context.Context) error {
	session := open("unix", serverSocket, "root")
	defer func() { _ = session.Close() }()
	session.SetMaxOpenConns(1)
	if err := execute(ctx, session, "SET lock_wait_timeout = 10", "LOCK INSTANCE FOR BACKUP"); err != nil {
		return fmt.Errorf("a backup cannot start while a statement changes the schema; try again when that has finished: %w", err)
	}
	// Until these have run, only the binary log has some of the GTIDs and some of the decisions to commit.
	if err := execute(ctx, session, "FLUSH LOCAL BINARY LOGS", "FLUSH LOCAL ENGINE LOGS"); err != nil {
		return err
	}
	if err := member.Systemctl(ctx, "start", snapshotUnit); err != nil {
		return fmt.Errorf("MySQL's files could not be copied within 30 seconds, or the volume is full: %w", err)
	}
	return nil
}
