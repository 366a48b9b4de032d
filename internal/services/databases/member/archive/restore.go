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
// After ErrUnsound, dir has the best data that there is.
func (a *Archive) Restore(ctx context.Context, dir string, until time.Time) error {
	if err := a.list(ctx); err != nil {
		return explain(err)
	}
	plans, err := a.entries().plans(until)
	var unsound []plan
	var crash error
	// An older backup leads to the same data. A crash may not recur, so its backup gets a second attempt.
	for i, firstAttempts := 0, len(plans); i < len(plans); i++ {
		p := plans[i]
		err = a.recover(ctx, dir, p, until)
		_, hasCrashed := errors.AsType[engineFailure](err)
		switch {
		case errors.Is(err, ErrUnsound):
			unsound = append(unsound, p)
		case hasCrashed:
			crash = cmp.Or(crash, err)
			if i < firstAttempts {
				plans = append(plans, p)
			}
		case !errors.Is(err, errDamaged):
			return explain(err)
		}
	}
	if len(unsound) > 0 {
		return explain(a.recover(ctx, dir, unsound[0], until))
	}
	return explain(cmp.Or(crash, err))
}

// engineFailure is an error of Recover with intact input. A damaged page can cause it, and so can a lack of memory.
type engineFailure struct{ error }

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
	_, isFinal := errors.AsType[agent.Rejection](err)
	if err == nil || errors.Is(err, ErrUnsound) {
		err = cmp.Or(snapshot.drain(), err)
	} else if !isFinal && ctx.Err() == nil {
		err = engineFailure{err}
	}
	return cmp.Or(snapshot.err, logErr, err)
}

// ErrNoRoom ends a trial restore, in place of which Verify reads the files, checks their source and backs it up.
var ErrNoRoom = errors.New("a second copy of the data does not fit on the volume")

// Verify restores the end of the archive into dir, which it removes again. The context of that trial may end with ErrNoRoom.
func (a *Archive) Verify(ctx, trial context.Context, dir string) error {
	a.baseMu.Lock()
	defer a.baseMu.Unlock()
	a.note(func(s *Activity) { s.IsVerifying = true })
	err := a.verify(ctx, trial, dir)
	a.note(func(s *Activity) { s.IsVerifying, s.VerifyErr = false, err })
	return err
}

func (a *Archive) verify(ctx, trial context.Context, dir string) error {
	if err := a.Refresh(ctx); err != nil {
		return err
	}
	plans, err := a.entries().plans(time.Time{})
	if err != nil {
		return err
	}
	err = errors.Join(a.recover(trial, dir, plans[0], time.Time{}), os.RemoveAll(dir))
	if err != nil && errors.Is(context.Cause(trial), ErrNoRoom) {
		err = a.checkInPlace(ctx, plans[0])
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

// checkInPlace proves that the files are as they were written, and that the primary's data is sound. It then backs that up,
// because the last backup may have damage that a repair or a switchover has since removed.
func (a *Archive) checkInPlace(ctx context.Context, p plan) error {
	for _, e := range append([]entry{p.base}, p.log...) {
		if err := a.read(ctx, e).drain(); err != nil {
			return err
		}
	}
	if err := a.Source.Check(ctx); err != nil {
		return err
	}
	return a.backUp(ctx, 0)
}
