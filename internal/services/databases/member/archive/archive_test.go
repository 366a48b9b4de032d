package archive

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/bucket"
)

const day = 24 * time.Hour

var errCrash = errors.New("the server has crashed")

// world is a bucket, and a database whose commits are the times at which they happened.
type world struct {
	clock.Clock
	t       *testing.T
	now     time.Time
	objects map[string][]byte
	putErr  error
	busyFor int // the next puts

	commits     []time.Time
	dropped     int    // the commits that the log no longer has
	ballast     []byte // is at the end of each snapshot.
	unsoundFrom int    // commits, after which snapshots have damaged data
	crashFrom   int    // commits, after which snapshots crash a recovery
	base        int    // commits of the snapshot that was recovered last
	restored    int    // commits
}

func newWorld(t *testing.T) (*world, *Archive) {
	w := &world{t: t, now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), objects: map[string][]byte{}}
	return w, w.open()
}

func (w *world) open() *Archive { return &Archive{Store: w, Passphrase: "key", Source: w, Clock: w} }

func (w *world) Now() time.Time { return w.now }

func (w *world) AfterFunc(_ time.Duration, f func()) func() bool {
	f()
	return nil
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) Put(_ context.Context, key string, content *io.SectionReader) (err error) {
	if w.busyFor > 0 {
		w.busyFor--
		return bucket.Refusal("SlowDown")
	}
	if w.putErr == nil {
		w.objects[key], err = io.ReadAll(content)
	}
	return errors.Join(w.putErr, err)
}

func (w *world) Get(_ context.Context, key string, read func(io.Reader) error) error {
	if content, exists := w.objects[key]; exists {
		return read(bytes.NewReader(content))
	}
	return bucket.Refusal("NoSuchKey")
}

func (w *world) Delete(_ context.Context, key string) error {
	delete(w.objects, key)
	return nil
}

func (w *world) List(context.Context, string) (all []bucket.Object, _ error) {
	for _, key := range w.keys("") {
		all = append(all, bucket.Object{Key: key, Size: int64(len(w.objects[key]))})
	}
	return all, nil
}

func (w *world) keys(prefix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.objects)), func(key string) bool { return !strings.HasPrefix(key, prefix) })
}

func (w *world) Position(context.Context) (string, error) {
	w.commits = append(w.commits, w.now)
	return strconv.Itoa(len(w.commits)), nil
}

func (w *world) WriteLog(_ context.Context, after, until string, out io.Writer) error {
	from, _ := strconv.Atoi(after)
	to, _ := strconv.Atoi(until)
	if from < w.dropped {
		return ErrGap
	}
	for i := from; i < to; i++ {
		_, _ = fmt.Fprintln(out, i)
	}
	return nil
}

func (w *world) Snapshot(_ context.Context, store func(io.Reader) error) error {
	return store(io.MultiReader(strings.NewReader(fmt.Sprintln(len(w.commits))), bytes.NewReader(w.ballast)))
}

// Recover hides the errors of its input, as a program behind a pipe does.
func (w *world) Recover(ctx context.Context, _ string, snapshot io.Reader, log iter.Seq[io.Reader], until time.Time) error {
	if _, err := fmt.Fscanln(snapshot, &w.restored); err != nil {
		return errors.New("the program has failed")
	}
	w.base = w.restored
	if w.crashFrom > 0 && w.base >= w.crashFrom {
		return errCrash
	}
	for segment := range log {
		for i := 0; ; w.restored = max(w.restored, i+1) {
			if _, err := fmt.Fscanln(segment, &i); err != nil {
				break
			}
			if i > w.restored {
				w.t.Errorf("commit %d follows %d", i, w.restored)
			}
			if !until.IsZero() && w.commits[i].After(until) {
				return nil
			}
		}
	}
	if w.unsoundFrom > 0 && w.base >= w.unsoundFrom {
		return ErrUnsound
	}
	return ctx.Err()
}

func (w *world) Check(context.Context) error {
	if w.unsoundFrom > 0 {
		return ErrUnsound
	}
	return nil
}

// live commits and archives once an hour, and backs up when that is due.
func (w *world) live(a *Archive, hours int) {
	for range hours {
		w.now = w.now.Add(time.Hour)
		w.must(a.BackUp(w.t.Context(), day))
	}
}

func (w *world) restore(until time.Time) error {
	w.restored = 0
	return w.open().Restore(w.t.Context(), w.t.TempDir(), until)
}

func (w *world) wantRestored(until time.Time) {
	w.t.Helper()
	w.must(w.restore(until))
	want := len(w.commits)
	if i := slices.IndexFunc(w.commits, until.Before); i >= 0 && !until.IsZero() {
		want = i
	}
	if w.restored != want {
		w.t.Errorf("a restore to %v has %d commits, want %d", until, w.restored, want)
	}
}

func (w *world) wantRejected(until time.Time, cause string) {
	w.t.Helper()
	if err, _ := errors.AsType[agent.Rejection](w.restore(until)); !strings.Contains(string(err), cause) {
		w.t.Errorf("a restore to %v: got %q, want a rejection with %q", until, err, cause)
	}
}

func (w *world) verify(a *Archive) error {
	return a.Verify(w.t.Context(), w.t.Context(), w.t.TempDir())
}

var end time.Time

func TestEveryTimeOfTheRetentionStaysRestorable(t *testing.T) {
	w, a := newWorld(t)
	w.wantRejected(end, "no base backup")
	w.objects["notes.txt"] = nil
	for range 10 {
		a = w.open() // a new primary
		w.live(a, 24)
		w.must(w.verify(a))
		w.must(a.Expire(t.Context(), 3*day))
	}
	if got := w.keys("base"); len(got) != 4 || len(w.keys("log")) > 4*24 || len(w.keys("verified")) != 1 || len(w.keys("notes")) != 1 {
		t.Errorf("the archive has %v", w.keys(""))
	}
	for ago := 3 * day; ago > 0; ago -= 90 * time.Minute {
		w.wantRestored(w.now.Add(-ago))
	}
	w.wantRestored(end)
	w.wantRejected(w.now.Add(-5*day), "before the oldest backup")
	w.wantRejected(w.now.Add(time.Second), "ends before")
	if s := a.Summary(); s.Gaps != "" || !s.RestorableUntil.Equal(w.now) {
		t.Errorf("the summary is %+v", s)
	}
}

func TestNothingExpiresForBackupsThatAreNotVerified(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 72)
	w.must(w.verify(a))
	w.objects[w.keys("base")[2]][40]++
	if err := w.verify(a); !errors.Is(err, errDamaged) || !a.Summary().VerifiedAt.IsZero() {
		t.Errorf("got %v and %+v", err, a.Summary())
	}
	w.must(a.Expire(t.Context(), time.Hour))
	if len(w.keys("base")) != 3 {
		t.Errorf("the archive has only %v", w.keys("base"))
	}
	w.wantRestored(end) // from the one before
}

func TestARestorePrefersASoundBackupButNeedsNone(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 72)
	w.unsoundFrom = 30
	if err := w.verify(a); !errors.Is(err, ErrUnsound) {
		t.Errorf("the trial gives %v", err)
	}
	if w.wantRestored(end); w.base != 26 {
		t.Errorf("the restore began at commit %d, want the second backup", w.base)
	}
	w.unsoundFrom = 1
	if err := w.restore(end); !errors.Is(err, ErrUnsound) || w.base != 51 || w.restored != len(w.commits) {
		t.Errorf("without a sound backup, a restore from commit %d to %d gives %v", w.base, w.restored, err)
	}
}

func TestABackupThatCrashesTheServerIsPassedOver(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 72)
	w.crashFrom = 30
	w.wantRestored(end)

	w.objects[w.keys("base")[0]][40]++
	w.crashFrom = 10
	err := w.restore(end)
	if _, isFinal := errors.AsType[agent.Rejection](err); err == nil || isFinal || err.Error() != errCrash.Error() {
		t.Errorf("got %v, want the crash, which may not recur", err)
	}
}

func TestDamageIsFoundWithoutSpaceForATrial(t *testing.T) {
	w, a := newWorld(t)
	w.live(a, 24)
	w.must(w.verify(a))
	w.unsoundFrom = len(w.commits)
	w.live(a, 72)
	noRoom, cancel := context.WithCancelCause(t.Context())
	cancel(ErrNoRoom)
	if err := a.Verify(t.Context(), noRoom, t.TempDir()); !errors.Is(err, ErrUnsound) {
		t.Errorf("the verification gives %v", err)
	}
	w.live(a, 24)
	w.must(a.Expire(t.Context(), day))
	w.wantRestored(end)
	if s := a.Summary(); !errors.Is(s.VerifyErr, ErrUnsound) {
		t.Errorf("a later backup has hidden the failure: %+v", s)
	}
}

func TestABackupOfAFormerPrimaryDisplacesNoOther(t *testing.T) {
	w, former := newWorld(t)
	w.live(former, 2)
	successor := w.open()
	w.must(successor.Refresh(t.Context()))
	w.now = w.now.Add(time.Minute)
	w.must(former.BackUp(t.Context(), 0))
	w.live(successor, 3)
	w.must(errors.Join(w.verify(successor), successor.Expire(t.Context(), time.Hour)))
	w.wantRestored(end)
}

func TestAGapIsNamedAndNeverSkipped(t *testing.T) {
	for name, lose := range map[string]func(*world){
		"the server has dropped its log": func(w *world) { w.dropped = len(w.commits) + 1 },
		"an object is lost":              func(w *world) { delete(w.objects, w.keys("log")[3]) },
	} {
		t.Run(name, func(t *testing.T) {
			w, a := newWorld(t)
			w.live(a, 5)
			before := w.now.Add(-3 * time.Hour)
			lose(w)
			w.now = w.now.Add(time.Hour)
			w.must(errors.Join(a.Flush(t.Context()), a.Refresh(t.Context())))
			if s := a.Summary(); !s.RestorableUntil.IsZero() || !strings.Contains(s.Gaps, "after") {
				t.Errorf("the summary is %+v", s)
			}
			w.wantRejected(end, "log is missing")
			inGap := w.now.Add(-time.Minute)

			w.live(a, 2)
			w.wantRestored(before)
			w.wantRestored(end)
			w.wantRejected(inGap, "between")
			w.live(a, 48)
			w.must(errors.Join(w.verify(a), a.Expire(t.Context(), day)))
			if gaps := a.Summary().Gaps; gaps != "" {
				t.Errorf("an expired gap is still reported: %s", gaps)
			}
		})
	}
}

func TestAFormerPrimaryAndAWrongClockBreakNothing(t *testing.T) {
	w, former := newWorld(t)
	w.live(former, 2)
	successor := w.open()
	w.must(successor.Refresh(t.Context()))
	w.live(former, 1)
	w.live(successor, 2)
	w.now = w.now.Add(-10 * time.Hour)
	w.live(w.open(), 1)
	w.wantRestored(end)
	if w.must(successor.Refresh(t.Context())); successor.Summary().Gaps != "" {
		t.Error(successor.Summary().Gaps)
	}
}

func TestABackupOfSeveralObjectsIsWholeOrAbsent(t *testing.T) {
	w, a := newWorld(t)
	w.ballast = make([]byte, partBytes+1)
	_, _ = rand.Read(w.ballast)
	w.live(a, 1)
	w.wantRestored(end)
	parts := w.keys("base")
	if len(parts) != 2 || a.Summary().Backups[0].Bytes < partBytes {
		t.Fatalf("the backup has the objects %v, and the summary is %+v", parts, a.Summary())
	}

	w.putErr = bucket.Refusal("QuotaExceeded")
	if err := a.BackUp(t.Context(), 0); !errors.Is(err, w.putErr) || len(a.Summary().Backups) != 1 {
		t.Errorf("got %v and %+v", err, a.Summary())
	}
	w.putErr = nil
	w.live(a, 1)

	noRoom, cancel := context.WithCancelCause(t.Context())
	cancel(ErrNoRoom)
	w.must(a.Verify(t.Context(), noRoom, t.TempDir()))
	w.objects[parts[0]] = w.objects[parts[0]][:100]
	if err := a.Verify(t.Context(), noRoom, t.TempDir()); !errors.Is(err, errDamaged) {
		t.Errorf("without room for a trial, a cut backup gives %v", err)
	}
	w.wantRejected(end, "damaged")
}

func TestABusyStoreAndAnInterruptedDeleteLeaveNothingBehind(t *testing.T) {
	w, a := newWorld(t)
	const remains = "base/20260101-000000.000_00__0000005"
	w.objects[remains], w.busyFor = nil, 2
	w.live(a, 1)
	w.must(a.Expire(t.Context(), day))
	if got := w.keys("base"); len(got) != 1 || got[0] == remains {
		t.Errorf("the archive has %v", got)
	}
}
