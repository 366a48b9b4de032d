package restic_test

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/liveness"
	"github.com/lotuscloud/hcp/internal/services/backups/restic"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newRepository(t *testing.T) restic.Repository {
	t.Parallel()
	if testing.Short() {
		t.Skip("restic does not run with -short")
	}
	r := restic.Repository{Location: filepath.Join(t.TempDir(), "repository"), Password: "secret", Clock: clock.Real()}
	must(t, r.Init(t.Context()))
	return r
}

func store(t *testing.T, r restic.Repository, content []byte, tag string) restic.Summary {
	t.Helper()
	send := func(w io.Writer) error { _, err := w.Write(content); return err }
	s, err := r.Backup(t.Context(), restic.File{Name: "-disk", Size: int64(len(content)), Send: send}, []string{tag})
	must(t, err)
	return s
}

func packs(t *testing.T, r restic.Repository) []string {
	files, err := filepath.Glob(filepath.Join(r.Location, "data", "*", "*"))
	must(t, err)
	return files
}

func TestBackupsShareDataAndDamageIsFound(t *testing.T) {
	r, content := newRepository(t), make([]byte, 1<<20)
	_, _ = rand.Read(content)
	first, second := store(t, r, content, "a"), store(t, r, content, "b")
	if first.AddedBytes < 1<<20 || second.AddedBytes > 1<<12 {
		t.Errorf("the backups added %d and %d bytes", first.AddedBytes, second.AddedBytes)
	}
	must(t, r.Forget(t.Context(), "a"))
	var read bytes.Buffer
	if _, err := r.Dump(t.Context(), second.Snapshot, "-disk", &read); err != nil || !bytes.Equal(read.Bytes(), content) {
		t.Errorf("the second backup differs after the first was removed: %v", err)
	}
	if _, err := r.Dump(t.Context(), first.Snapshot, "-disk", io.Discard); !errors.Is(err, restic.ErrDamaged) {
		t.Errorf("a snapshot that is gone gives %v", err)
	}
	other := r
	other.Password = "other"
	if _, err := other.Snapshots(t.Context(), "b"); !errors.Is(err, restic.ErrWrongKey) {
		t.Errorf("another key gives %v", err)
	}

	for _, pack := range packs(t, r) {
		if data, _ := os.ReadFile(pack); len(data) > 1<<16 {
			data[1000] ^= 1
			must(t, errors.Join(os.Remove(pack), os.WriteFile(pack, data, 0o600)))
		}
	}
	if _, err := r.Dump(t.Context(), second.Snapshot, "-disk", io.Discard); !errors.Is(err, restic.ErrDamaged) {
		t.Errorf("a flipped bit gives %v", err)
	}
	if must(t, r.Forget(t.Context(), "b")); len(packs(t, r)) > 0 {
		t.Errorf("the repository still has %v", packs(t, r))
	}
}

func TestAFileThatBreaksOffLeavesNoSnapshot(t *testing.T) {
	r, unreadable := newRepository(t), errors.New("unreadable")
	file := restic.File{Name: "disk", Size: 8 << 20, Send: func(w io.Writer) error {
		_, err := w.Write(make([]byte, 4<<20)) // It exceeds the pipe, so restic has begun to read.
		return cmp.Or(err, unreadable)
	}}
	if _, err := r.Backup(t.Context(), file, []string{"a"}); err != unreadable {
		t.Errorf("the backup returned %v", err)
	}
	if ids, err := r.Snapshots(t.Context(), "a"); err != nil || len(ids) > 0 {
		t.Errorf("the repository has the snapshots %v: %v", ids, err)
	}
	r.Password = "other"
	if _, err := r.Backup(t.Context(), file, nil); !errors.Is(err, restic.ErrWrongKey) {
		t.Errorf("a restic that ends without reading gives %v", err)
	}
}

func TestAPruneWaitsForABackupAndNotForAKilledOne(t *testing.T) {
	r := newRepository(t)
	backup := exec.CommandContext(t.Context(), "restic", "--no-cache", "backup", "--stdin")
	backup.Env = []string{"RESTIC_REPOSITORY=" + r.Location, "RESTIC_PASSWORD=" + r.Password}
	input, err := backup.StdinPipe()
	must(t, errors.Join(err, backup.Start()))
	_, err = input.Write(make([]byte, 1<<20)) // It reads only once it has its lock.
	must(t, err)

	waits := make(chan struct{}, 100)
	r.Clock = waiting{clock.Real(), waits}
	ended := make(chan error, 1)
	ctx, live := liveness.Track(t.Context())
	go func() { ended <- r.Forget(ctx, "none") }()
	select {
	case err := <-ended:
		t.Fatalf("the prune ended beside a backup: %v", err)
	case <-waits:
	}
	during := live.Wait()
	must(t, backup.Process.Kill())
	_ = backup.Wait()
	if must(t, <-ended); during != restic.LockWait || live.Wait() != "" { // ST7: nothing named the wait.
		t.Errorf("the wait is %q, and afterwards %q", during, live.Wait())
	}
}

// waiting reports each pause.
type waiting struct {
	clock.Clock
	waits chan struct{}
}

func (w waiting) AfterFunc(d time.Duration, f func()) func() bool {
	w.waits <- struct{}{}
	return w.Clock.AfterFunc(d, f)
}
