package guest

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"os"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

// Check lets a server recover the clone first, which repairs the pages that were being written.
func (e *engine) Check(ctx context.Context) error {
	return e.withClone(ctx, func() error {
		if err := e.withServer(ctx, snapshotDir, func(context.Context, *sql.DB) error { return nil }); err != nil {
			return err
		}
		return checkPages(ctx, snapshotDir)
	})
}

// withClone runs work while snapshotDir has the data, in blocks that it shares with the server.
func (e *engine) withClone(ctx context.Context, work func() error) error {
	defer func() { _ = os.RemoveAll(snapshotDir) }()
	if err := cmp.Or(os.RemoveAll(snapshotDir), account.MakeDir(snapshotDir)); err != nil {
		return err
	}
	// Until these have run, only the binary log has some of the GTIDs and some of the decisions to commit.
	if err := execute(ctx, e.db, "FLUSH LOCAL BINARY LOGS", "FLUSH LOCAL ENGINE LOGS"); err != nil {
		return err
	}
	if err := member.Systemctl(ctx, "start", snapshotUnit); err != nil {
		return fmt.Errorf("MySQL's files could not be copied within 30 seconds, or the volume is full: %w", err)
	}
	return work()
}
