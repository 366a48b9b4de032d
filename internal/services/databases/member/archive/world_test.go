package archive

import (
	"bytes"
	"context"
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
	repairedAt  int    // commits, after which they are sound again
	crashesLeft int    // of the next recoveries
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
	w.crashesLeft--
	if w.crashesLeft >= 0 || w.crashFrom > 0 && w.base >= w.crashFrom {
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
	if w.isUnsoundAt(w.base) {
		return ErrUnsound
	}
	return ctx.Err()
}

func (w *world) isUnsoundAt(commits int) bool {
	return w.unsoundFrom > 0 && commits >= w.unsoundFrom && (w.repairedAt == 0 || commits < w.repairedAt)
}

func (w *world) Check(context.Context) error {
	if w.isUnsoundAt(len(w.commits)) {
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

func (w *world) verifyWithoutRoom(a *Archive) error {
	trial, cancel := context.WithCancelCause(w.t.Context())
	cancel(ErrNoRoom)
	return a.Verify(w.t.Context(), trial, w.t.TempDir())
}
