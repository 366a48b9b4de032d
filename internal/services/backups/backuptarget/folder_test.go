package backuptarget

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v: %v", err, errors.Unwrap(err))
	}
}

func fails(t *testing.T, err error, reason string) {
	t.Helper()
	if e, is := errors.AsType[*hcp.Error](err); !is || e.Reason != reason || strings.Contains(e.Message, "/") {
		t.Fatalf("got %v (%v), want %s", err, errors.Unwrap(err), reason)
	}
}

// open returns a target, and the repository of the project p on it.
func open(t *testing.T, d backend.Driver, c backend.Config) (backend.Backend, resticRepository) {
	t.Helper()
	if testing.Short() {
		t.Skip("restic does not run with -short")
	}
	c.Clock = clock.Real()
	b, err := d.Open(c)
	must(t, err)
	return b, b.(target).repository("p", "secret").(resticRepository)
}

func checkError(t *testing.T, b backend.Backend) error {
	_, _, err := b.Check(t.Context())
	return err
}

func write(t *testing.T, path string, content []byte) {
	t.Helper()
	must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)))
}

func random(mib int) []byte {
	content := make([]byte, mib<<20)
	_, _ = rand.Read(content)
	return content
}

// save stores a disk of 1 GiB that begins with content.
func save(t *testing.T, r Repository, backup string, content []byte) (hcp.BackupDisk, error) {
	disk := diskcopy.Stream{Size: 1 << 30, Send: func(w io.Writer) error {
		_, err := w.Write(content)
		for left, zeros := 1<<30-len(content), make([]byte, 1<<20); err == nil && left > 0; left -= len(zeros) {
			_, err = w.Write(zeros[:min(left, len(zeros))])
		}
		return err
	}}
	return r.Save(t.Context(), hcp.Backup{ID: backup, Source: "a, b"}, hcp.BackupDisk{Name: "boot", SizeGiB: 1}, disk)
}

// head keeps as much as it has capacity for.
type head []byte

func (h *head) Write(p []byte) (int, error) {
	*h = append(*h, p[:min(len(p), cap(*h)-len(*h))]...)
	return len(p), nil
}

func holds(t *testing.T, r Repository, disk hcp.BackupDisk, content []byte) {
	t.Helper()
	read := make(head, 0, len(content))
	if must(t, r.Load(t.Context(), disk, &read)); !bytes.Equal(read, content) {
		t.Fatal("the disk has changed")
	}
}

func TestInvalidSettingsAreRefused(t *testing.T) {
	keys := map[string]hcp.Secret{"access_key": "a", "secret_key": "s"}
	const url = "https://s3.example.net/backups"
	for _, c := range []struct {
		driver backend.Driver
		config backend.Config
		word   string
	}{
		{FolderDriver(), backend.Config{Endpoint: "backups"}, "absolute"},
		{FolderDriver(), backend.Config{Endpoint: "s3:" + url}, "absolute"},
		{FolderDriver(), backend.Config{Endpoint: "/mnt", Options: map[string]string{"region": "a"}}, "unknown option"},
		{FolderDriver(), backend.Config{Endpoint: "/mnt", Credentials: keys}, "no credentials"},
		{S3Driver(), backend.Config{Endpoint: "https://backups.s3.example.net", Credentials: keys}, "path-style"},
		{S3Driver(), backend.Config{Endpoint: "https://a:s@s3.example.net/backups", Credentials: keys}, "path-style"},
		{S3Driver(), backend.Config{Endpoint: url + "/../other", Credentials: keys}, "path-style"},
		{S3Driver(), backend.Config{Endpoint: url}, "access_key"},
		{S3Driver(), backend.Config{Endpoint: url, Credentials: map[string]hcp.Secret{"access_key": "a", "secret_key": "s", "ca": "x"}}, "PEM"},
	} {
		if _, err := c.driver.Open(c.config); !hcp.IsCode(err, hcp.CodeInvalidRequest) || !strings.Contains(err.Error(), c.word) {
			t.Errorf("%+v gives %v, want %q", c.config, err, c.word)
		}
	}
}

func TestAMissingMountIsNotDamage(t *testing.T) {
	t.Parallel()
	root := filepath.Join(t.TempDir(), "mount")
	b, r := open(t, FolderDriver(), backend.Config{Endpoint: root})
	load := func() error { return r.Load(t.Context(), hcp.BackupDisk{}, io.Discard) }
	for _, err := range []error{checkError(t, b), r.Create(t.Context()), load()} {
		fails(t, err, "backup_target_unavailable")
	}
	must(t, os.Mkdir(root, 0o700)) // Nothing has created it.
	must(t, checkError(t, b))
	fails(t, load(), "backup_target_unavailable")
	write(t, filepath.Join(root, reserveFile), nil)
	fails(t, load(), ReasonDamaged)
}

// ST10: an unmounted target was healthy, and another project's first backup went to the node's own disk.
func TestNothingIsWrittenBelowAMountPoint(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	write(t, filepath.Join(root, "NOT_MOUNTED"), nil)
	b, r := open(t, FolderDriver(), backend.Config{Endpoint: root, HasData: func(context.Context) (bool, error) { return true, nil }})
	_, existsErr := r.Exists(t.Context())
	_, saveErr := save(t, r, "b", nil)
	lockErr := r.Ledger().Lock(t.Context(), "b", time.Unix(1, 0))
	for _, err := range []error{checkError(t, b), existsErr, r.Create(t.Context()), saveErr, lockErr} {
		fails(t, err, "backup_target_unavailable")
	}
	if files, _ := os.ReadDir(root); len(files) != 1 {
		t.Errorf("the mount point has %v", files)
	}
}

// keepsALedger requires a repository that exists.
func keepsALedger(t *testing.T, r resticRepository) {
	ctx, ledger, until := t.Context(), r.Ledger(), time.Unix(2e9, 0)
	must(t, errors.Join(ledger.Lock(ctx, "a", until), ledger.Lock(ctx, "a", until.Add(-time.Hour)), ledger.Lock(ctx, "ab", until)))
	must(t, errors.Join(ledger.PutManifest(ctx, "a", []byte("first")), ledger.PutManifest(ctx, "a", []byte("second"))))
	entries, err := ledger.Entries(ctx)
	manifest, readErr := ledger.Manifest(ctx, "a")
	foreign, foreignErr := ledgerOf(r.storage, r.folder, "other").Manifest(ctx, "a")
	must(t, errors.Join(err, readErr, foreignErr))
	if e := entries["a"]; !e.HasManifest || !e.LockedUntil.Equal(until) || string(manifest) != "first" || foreign != nil {
		t.Errorf("the ledger has %+v and %q, and another key reads %q", entries, manifest, foreign)
	}
	must(t, ledger.forget(ctx, "a"))
	if entries, err = ledger.Entries(ctx); len(entries) != 1 || entries["ab"].HasManifest {
		t.Errorf("the ledger has %+v: %v", entries, err)
	}
	if folders, err := r.storage.children(ctx, ""); !slices.Contains(folders, "p") {
		t.Errorf("the target has %v: %v", folders, err)
	}
}

func TestALedgerKeepsTheFirstManifestAndTheLongestLock(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	_, r := open(t, FolderDriver(), backend.Config{Endpoint: root})
	must(t, os.Mkdir(filepath.Join(root, "p"), 0o700))
	keepsALedger(t, r)
}

// restic only warns about a snapshot that it cannot load, which must not look like one that was deleted.
func TestASnapshotThatCannotBeLoadedIsListed(t *testing.T) {
	t.Parallel()
	root, id := t.TempDir(), strings.Repeat("a", 64)
	_, r := open(t, FolderDriver(), backend.Config{Endpoint: root})
	must(t, r.Create(t.Context()))
	write(t, filepath.Join(root, "p", "snapshots", id), random(1))
	if all, err := r.Snapshots(t.Context()); err != nil || len(all) != 1 || all[0].ID != id {
		t.Errorf("the snapshots are %+v: %v", all, err)
	}
}

func TestCreateReplacesOnlyAnInterruptedRepository(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	_, r := open(t, FolderDriver(), backend.Config{Endpoint: root})
	key, pack := filepath.Join(root, "p", "keys", strings.Repeat("0", 64)), filepath.Join(root, "p", "data", "00", "pack")
	for _, file := range []string{key, pack, filepath.Join(root, "p", "config-tmp-1")} {
		write(t, file, []byte("old"))
	}
	fails(t, r.Create(t.Context()), ReasonDamaged)
	_, err := os.Stat(key)
	must(t, cmp.Or(err, os.Remove(pack)))

	must(t, r.Create(t.Context()))
	must(t, r.Create(t.Context()))
	if keys, _ := filepath.Glob(filepath.Join(root, "p", "keys", "*")); len(keys) != 1 || keys[0] == key {
		t.Errorf("the repository has the keys %v", keys)
	}
	_, err = r.restic.Snapshots(t.Context(), "any")
	must(t, err)
}

// inMountNamespace reports whether the test runs in a private mount namespace. Otherwise it has run the test in one.
func inMountNamespace(t *testing.T) bool {
	const marker = "HCPTEST_OWN_MOUNTS"
	if os.Getenv(marker) != "" {
		return true
	}
	if testing.Short() || exec.Command("unshare", "--mount", "true").Run() != nil {
		t.Skip("a private mount namespace needs root, and is not used with -short")
	}
	cmd := exec.CommandContext(t.Context(), "unshare", "--mount", os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), marker+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return false
}

func TestAFullFolderCanBeReadAndCleanedUp(t *testing.T) {
	if !inMountNamespace(t) {
		return
	}
	root := t.TempDir()
	run := func(command ...string) {
		if out, err := exec.Command(command[0], append(command[1:], root)...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v: %s", command, err, out)
		}
	}
	run("mount", "-t", "tmpfs", "-o", "size=48m", "none")
	defer run("umount")
	b, r := open(t, FolderDriver(), backend.Config{Endpoint: root})
	must(t, r.Create(t.Context()))
	content := random(2)
	kept, err := save(t, r, "kept", content)
	must(t, err)
	_, err = save(t, r, "old", random(10))
	must(t, err)
	_, err = save(t, r, "large", random(30))
	fails(t, err, "backup_target_full")

	// Another program takes the rest, so that not even a lock fits.
	if os.WriteFile(filepath.Join(root, "other"), random(48), 0o600) == nil {
		t.Fatal("the folder is not full")
	}
	if _, warnings, err := b.Check(t.Context()); err != nil || len(warnings) != 1 {
		t.Errorf("the check gives %v and %v", warnings, err)
	}
	holds(t, r, kept, content)
	must(t, r.Forget(t.Context(), "old"))
	_, err = save(t, r, "next", random(6))
	must(t, err)
	if size, err := r.storage.size(t.Context(), reserveFile); size != reserveBytes {
		t.Errorf("the reserve has %d bytes: %v", size, err)
	}

	run("mount", "-o", "remount,ro")
	holds(t, r, kept, content)
	fails(t, r.Forget(t.Context(), "kept"), "backup_target_unavailable")
}
