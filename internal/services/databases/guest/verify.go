package guest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

var errNoRoomForTrial = errors.New("a second copy of the data would fill more than three quarters of the volume")

// verify restores the newest backup beside the data and starts a server on it, unless that succeeded within maxAge.
func (r *role) verify(ctx context.Context, s *spec, maxAge time.Duration) error {
	r.recoveryMu.Lock()
	defer r.recoveryMu.Unlock()
	r.repositoryMu.Lock()
	newest, err := r.newestBackup(ctx, s)
	r.repositoryMu.Unlock()
	if err != nil || r.clk.Now().Sub(r.current().verifiedAt).Abs() < maxAge {
		return err
	}
	var verifiedAt time.Time // A failure voids the last success, also for the next primary.
	if err = r.checkArchive(ctx, newest); err == nil {
		verifiedAt = r.clk.Now()
	}
	r.repositoryMu.Lock()
	defer r.repositoryMu.Unlock()
	r.note(s, func(repo *repository) { repo.verifiedAt, repo.flaw = verifiedAt, err })
	return cmp.Or(err, execute(ctx, `UPDATE hcp.state SET verified_at = $1 WHERE bucket = $2`, verifiedAt, s.Bucket()))
}

func (r *role) checkArchive(ctx context.Context, newest backup) error {
	if newest.Label == "" {
		return errors.New("there is no backup yet")
	}
	// The trial replays only the log that the newest backup needs.
	if err := cmp.Or(newest.damage, r.checkLog(ctx, math.MaxInt)); err != nil {
		return err
	}
	if err := r.tryRestore(ctx, newest); !errors.Is(err, errNoRoomForTrial) {
		return err
	}
	return verifyChecksums(ctx)
}

// tryRestore gives up as soon as the database needs the space.
func (r *role) tryRestore(ctx context.Context, b backup) error {
	if err := checkRoom(b.restoredBytes); err != nil {
		return err
	}
	if err := account.MakeDir(trialDir); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		cancel(r.chores.Await(ctx, member.Forever, "the trial restore", func() (bool, error) { return false, checkRoom(0) }))
	}()
	err := recoverInto(ctx, trialDir+"/data", ownRepository, b, "--type=immediate", "--target-action=promote")
	if err != nil {
		err = fmt.Errorf("restore backup %s: %w", b.Label, cmp.Or(context.Cause(ctx), err))
	}
	return errors.Join(err, os.RemoveAll(trialDir))
}

// verifyChecksums reads every file of the repository, which needs no space.
func verifyChecksums(ctx context.Context) error {
	out, err := pgbackrest(ctx, ownRepository, "verify", "--output=text", "--verbose")
	if err == nil && !bytes.Contains(out, []byte("\nstatus: ok")) {
		return errors.New("files of the archive are missing or damaged; create a new archive")
	}
	return err
}

func checkRoom(needed int64) error {
	size, free, err := member.DiskSpace()
	if err == nil && free-needed < size/4 {
		return errNoRoomForTrial
	}
	return err
}
