package archive

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/bucket"
)

// Restore creates dir with the data of a time, or of the archive's end if that is zero. It needs no right to write.
func (a *Archive) Restore(ctx context.Context, dir string, until time.Time) error {
	if err := a.list(ctx); err != nil {
		return explain(err)
	}
	plans, err := a.entries().plans(until)
	var unsound []plan
	for _, p := range plans {
		// An older backup leads to the same data.
		if err = a.recover(ctx, dir, p, until); errors.Is(err, ErrUnsound) {
			unsound = append(unsound, p)
		} else if !errors.Is(err, errDamaged) {
			return explain(err)
		}
	}
	if len(unsound) > 0 { // It is the best that there is.
		if err = a.recover(ctx, dir, unsound[0], until); errors.Is(err, ErrUnsound) {
			return nil
		}
	}
	return explain(err)
}

// explain turns the errors that another attempt would repeat into rejections.
func explain(err error) error {
	refusal, _ := errors.AsType[bucket.Refusal](err)
	switch {
	case slices.Contains([]bucket.Refusal{"AccessDenied", "InvalidAccessKeyId", "SignatureDoesNotMatch", "NoSuchBucket"}, refusal):
		return agent.Rejection("the archive's bucket does not exist, or object storage refuses its key")
	case errors.Is(err, errDamaged):
		return agent.Rejection("the archive's " + err.Error() + "; try an earlier restore time")
	}
	return err
}

func (a *Archive) recover(ctx context.Context, dir string, p plan, until time.Time) error {
	if err := cmp.Or(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	snapshot := a.read(ctx, p.base)
	var logErr error
	err := a.Source.Recover(ctx, dir, snapshot, func(yield func(io.Reader) bool) {
		for _, e := range p.log {
			segment := a.read(ctx, e)
			commits := bufio.NewReader(segment)
			if _, logErr = commits.ReadString('\n'); logErr != nil {
				return
			}
			wantsMore := yield(commits)
			if logErr = segment.err; wantsMore {
				logErr = segment.drain()
			}
			if !wantsMore || logErr != nil {
				return
			}
		}
	}, until)
	if err == nil || errors.Is(err, ErrUnsound) {
		err = cmp.Or(snapshot.drain(), err)
	}
	return cmp.Or(snapshot.err, logErr, err)
}

// ErrNoRoom ends a trial restore, in place of which Verify reads the files.
var ErrNoRoom = errors.New("a second copy of the data does not fit on the volume")

// Verify restores the end of the archive into dir, which it removes again. The context of that trial may end with ErrNoRoom.
func (a *Archive) Verify(ctx, trial context.Context, dir string) error {
	a.baseMu.Lock()
	defer a.baseMu.Unlock()
	if err := a.Refresh(ctx); err != nil {
		return err
	}
	plans, err := a.entries().plans(time.Time{})
	if err != nil {
		return err
	}
	err = errors.Join(a.recover(trial, dir, plans[0], time.Time{}), os.RemoveAll(dir))
	if err != nil && errors.Is(context.Cause(trial), ErrNoRoom) {
		err = a.readAll(ctx, plans[0])
	}
	if err != nil {
		for _, e := range a.entries().in(verifiedFolder) { // A failure voids the last success, also for the next primary.
			err = errors.Join(err, a.remove(ctx, e))
		}
		return errors.Join(err, a.Refresh(ctx))
	}
	verified, err := a.write(ctx, entry{folder: verifiedFolder, at: a.now()}, func(io.Writer) error { return nil })
	if err == nil {
		a.add(verified)
	}
	return err
}

func (a *Archive) readAll(ctx context.Context, p plan) error {
	for _, e := range append([]entry{p.base}, p.log...) {
		if err := a.read(ctx, e).drain(); err != nil {
			return err
		}
	}
	return nil
}
