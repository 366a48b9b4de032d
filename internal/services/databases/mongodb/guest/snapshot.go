package guest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

// cloneDir shares its blocks with the data until the server changes them.
const cloneDir = member.SnapshotDir

// Snapshot implements archive.Source. It is a tar file of the data. Writes wait only while the files are cloned.
func (e *engine) Snapshot(ctx context.Context, store func(io.Reader) error) error {
	before, err := commit(ctx, e.server())
	if err != nil {
		return err
	}
	return e.withClone(ctx, func() error {
		after, err := commit(ctx, e.server())
		if err != nil || after.Term != before.Term {
			return cmp.Or(err, errors.New("there was an election during the backup"))
		}
		return account.Stream(ctx, store, "tar", "--create", "--directory="+cloneDir,
			"--exclude=./rollback", "--exclude=WiredTigerPreplog.*", ".")
	})
}

// withClone runs work while cloneDir has the data, in blocks that it shares with the server.
func (e *engine) withClone(ctx context.Context, work func() error) error {
	e.snapshotMu.Lock()
	defer e.snapshotMu.Unlock()
	defer func() { _ = os.RemoveAll(cloneDir) }() // So does the next one.
	if err := cmp.Or(os.RemoveAll(cloneDir), e.clone(ctx)); err != nil {
		return err
	}
	return work()
}

func (e *engine) clone(ctx context.Context) error {
	// This leaves little to write under the lock.
	if err := e.run(ctx, command("fsync", 1), nil); err != nil {
		return err
	}
	// A lock whose answer is lost would stay, so the request cannot be canceled.
	ctx = context.WithoutCancel(ctx)
	e.isUnlocked.Store(false)
	defer e.unlock(ctx)
	// New writes queue behind a lock that waits for an open transaction.
	if err := e.run(ctx, command("fsync", 1, "lock", true, "forBackup", true, "fsyncLockAcquisitionTimeoutMillis", 2000), nil); err != nil {
		return fmt.Errorf("writes could not be paused, which a long transaction prevents: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	return cloneFiles(ctx, member.DataDir, cloneDir)
}

// cloneFiles leaves out what a locked server still changes. The new folder may be in the old one.
func cloneFiles(ctx context.Context, from, to string) error {
	const script = `mkdir "$2" && cd "$1" && find . -ignore_readdir_race ` +
		`\( -name diagnostic.data -o -name _tmp -o -name 'watchdog_probe*' -o -samefile "$2" \) -prune ` +
		`-o -type f -exec cp --archive --parents --reflink=always --target-directory="$2" {} +`
	_, err := account.Run(ctx, "sh", "-c", script, "-", from, to)
	return err
}

// unlock ends when the server says that it is not locked, or is down.
func (e *engine) unlock(ctx context.Context) {
	var err error
	for err == nil {
		err = e.run(ctx, command("fsyncUnlock", 1), nil)
	}
	e.isUnlocked.Store(hasCode(err, codeIllegalOperation))
}

// releaseForgottenLock cleans up after an unlock that has failed, or an agent that has ended during a snapshot.
func (e *engine) releaseForgottenLock(ctx context.Context) error {
	if !e.snapshotMu.TryLock() {
		return nil
	}
	defer e.snapshotMu.Unlock()
	e.unlock(ctx)
	return os.RemoveAll(cloneDir)
}
