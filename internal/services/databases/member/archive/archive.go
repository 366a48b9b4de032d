// Package archive keeps the base backups and the continuous log of a database in a bucket, encrypted. The keys of the objects
// are its only index, so a new primary continues from a listing. It knows no engine. Start reading at Source and Archive.
package archive

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
)

// ErrGap is what WriteLog returns if the server's log does not continue a position, because it has dropped that or never had it.
var ErrGap = errors.New("the server no longer has the log since the last archived commit")

// ErrUnsound is what Recover and Check return if they have finished, but have found damage.
var ErrUnsound = errors.New("the database has damaged data")

// Source is an engine's part in backups. All but Recover run on the primary.
type Source interface {
	// Position commits something, and returns a position of the log that is after every commit acknowledged before the call.
	// No failover may undo anything before that position, and every later primary must understand it.
	Position(ctx context.Context) (string, error)
	// WriteLog writes the commits after one position, up to and including another.
	WriteLog(ctx context.Context, after, until string, w io.Writer) error
	// Snapshot fixes a consistent state that has every earlier Position and nothing that a failover can undo, and then calls
	// store once. The reader must fail if the stream is incomplete.
	Snapshot(ctx context.Context, store func(io.Reader) error) error
	// Recover fills the empty folder dir with a stopped server's data that belongs to no group. It applies what WriteLog has
	// written, in order, except for the commits that the snapshot has, and those after until unless that is zero. It must not
	// disturb a server that is running on the member. An agent.Rejection says that another attempt would fail too.
	Recover(ctx context.Context, dir string, snapshot io.Reader, log iter.Seq[io.Reader], until time.Time) error
	// Check looks for the damage that Recover would find in a new snapshot. It needs no space for a second copy.
	Check(ctx context.Context) error
}

// Archive is one bucket as one primary sees it. It is safe for concurrent use.
type Archive struct {
	Store      Store
	Passphrase string
	Source     Source
	Clock      clock.Clock
	// MayExpire, if set, confirms a retention before each deletion, because an expiry can wait for hours behind a backup.
	MayExpire func(retention time.Duration) bool

	transferred atomic.Int64
	baseMu      sync.Mutex // admits one backup, expiry or verification.
	logMu       sync.Mutex // admits one writer of the log, or one listing.
	position    string     // at the end of the last segment

	mu      sync.Mutex
	index   index // is replaced or appended to, but never modified.
	summary Summary
}

// Summary is what a primary reports.
type Summary struct {
	Backups []contract.Backup
	// LastBackupAt is that of the newest base backup from which the log is whole, and RestorableUntil is zero without one.
	LastBackupAt, RestorableUntil, VerifiedAt time.Time
	// Gaps names the times that cannot be restored, if any.
	Gaps string
	Activity
}

// Activity is what one primary has done, which no listing shows.
type Activity struct {
	IsBackingUp, IsVerifying bool
	ExpiredAt                time.Time
	// VerifyErr is that of the last verification that has ended.
	VerifyErr error
}

// Summary does no I/O.
func (a *Archive) Summary() Summary {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.summary
}

// Progress counts the finished requests.
func (a *Archive) Progress() int64 { return a.transferred.Load() }

func (a *Archive) entries() index {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.index
}

func (a *Archive) change(edit func(index) index) {
	a.mu.Lock()
	defer a.mu.Unlock()
	x := edit(a.index)
	s := Summary{VerifiedAt: x.newest(verifiedFolder).at, Gaps: x.describeGaps(), Activity: a.summary.Activity}
	for _, e := range x.in(baseFolder) {
		s.Backups = append(s.Backups, contract.Backup{Label: e.at.Format(timeLayout), FinishedAt: roundUp(e.at), Bytes: e.bytes})
	}
	if plans := x.plansTo(x.newest(logFolder)); len(plans) > 0 {
		s.LastBackupAt, s.RestorableUntil = plans[0].base.at, x.newest(logFolder).at
	}
	a.index, a.summary = x, s
}

func (a *Archive) add(e entry) {
	a.change(func(x index) index {
		i := len(x)
		for i > 0 && x[i-1].at.After(e.at) {
			i--
		}
		if i > 0 && x[i-1].key() == e.key() { // A listing has found it.
			return x
		}
		return slices.Insert(slices.Clip(x), i, e)
	})
}

// now is never before the end of the log, which a member with a clock ahead may have written.
func (a *Archive) now() time.Time {
	now := a.Clock.Now().UTC().Truncate(time.Millisecond)
	if last := a.entries().newest(logFolder).at; !now.After(last) {
		return last.Add(time.Millisecond)
	}
	return now
}

// Refresh lists the bucket, which also finds objects that have been lost.
func (a *Archive) Refresh(ctx context.Context) error {
	a.logMu.Lock()
	defer a.logMu.Unlock()
	return a.refresh(ctx)
}

func (a *Archive) refresh(ctx context.Context) error {
	if err := a.list(ctx); err != nil {
		return err
	}
	head := a.entries().newest(logFolder)
	a.position = ""
	if !head.isComplete {
		return nil
	}
	line, err := bufio.NewReader(a.read(ctx, head)).ReadString('\n')
	if errors.Is(err, errDamaged) { // A new chain begins.
		return nil
	}
	if err == nil {
		a.position, err = strconv.Unquote(strings.TrimSpace(line))
	}
	return err
}

func (a *Archive) list(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	objects, err := a.Store.List(ctx, "")
	if err == nil {
		a.change(func(index) index { return parseIndex(objects) })
	}
	return err
}

// Flush archives every commit so far. After a gap, they can be restored only once there is a new base backup.
func (a *Archive) Flush(ctx context.Context) error {
	_, err := a.flush(ctx)
	return err
}

func (a *Archive) flush(ctx context.Context) (entry, error) {
	a.logMu.Lock()
	defer a.logMu.Unlock()
	if a.position == "" {
		if err := a.refresh(ctx); err != nil {
			return entry{}, err
		}
	}
	at := a.now()
	until, err := a.Source.Position(ctx)
	if err != nil {
		return entry{}, err
	}
	segment, err := a.writeSegment(ctx, at, a.position, until)
	if errors.Is(err, ErrGap) {
		segment, err = a.writeSegment(ctx, at, "", until)
	}
	if err == nil {
		a.position = until
		a.add(segment)
	}
	return segment, err
}

// writeSegment begins with a line that has the position at its end.
func (a *Archive) writeSegment(ctx context.Context, at time.Time, after, until string) (entry, error) {
	return a.write(ctx, entry{folder: logFolder, at: at, from: mark(after), to: mark(until)}, func(w io.Writer) error {
		if _, err := fmt.Fprintf(w, "%q\n", until); err != nil || after == "" {
			return err
		}
		return a.Source.WriteLog(ctx, after, until, w)
	})
}

// BackUp adds a base backup and reads it back, unless one that the log continues is younger than maxAge.
func (a *Archive) BackUp(ctx context.Context, maxAge time.Duration) error {
	a.baseMu.Lock()
	defer a.baseMu.Unlock()
	return a.backUp(ctx, maxAge)
}

func (a *Archive) backUp(ctx context.Context, maxAge time.Duration) error {
	anchor, err := a.flush(ctx)
	if last := a.Summary().LastBackupAt; err != nil || !last.IsZero() && a.Clock.Now().Sub(last).Abs() < maxAge {
		return err
	}
	a.note(func(s *Activity) { s.IsBackingUp = true })
	defer a.note(func(s *Activity) { s.IsBackingUp = false })
	var base entry
	err = a.Source.Snapshot(ctx, func(snapshot io.Reader) (err error) {
		base, err = a.write(ctx, entry{folder: baseFolder, at: a.now(), from: anchor.to}, func(w io.Writer) error {
			_, err := io.Copy(w, snapshot)
			return err
		})
		return err
	})
	if err == nil {
		err = a.read(ctx, base).drain()
	}
	if err != nil && base.isComplete {
		return cmp.Or(err, a.remove(ctx, base))
	}
	if err == nil {
		a.add(base)
	}
	return err
}

func (a *Archive) note(edit func(*Activity)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	edit(&a.summary.Activity)
}

// Expire deletes what no restore within the retention needs.
func (a *Archive) Expire(ctx context.Context, retention time.Duration) error {
	a.baseMu.Lock()
	defer a.baseMu.Unlock()
	if err := a.Refresh(ctx); err != nil {
		return err
	}
	s := a.Summary()
	if s.LastBackupAt.IsZero() {
		return nil
	}
	// Only what is older than a verified backup goes, so neither bad backups nor a wrong clock can displace the good ones.
	cutoff := slices.MinFunc([]time.Time{a.Clock.Now().Add(-retention), s.VerifiedAt}, time.Time.Compare)
	expired := a.entries().expired(cutoff)
	for _, e := range expired {
		if a.MayExpire != nil && !a.MayExpire(retention) {
			break
		}
		if err := a.remove(ctx, e); err != nil {
			return err
		}
	}
	if len(expired) > 0 {
		if err := a.Refresh(ctx); err != nil {
			return err
		}
	}
	a.note(func(s *Activity) { s.ExpiredAt = a.Clock.Now() })
	return nil
}
