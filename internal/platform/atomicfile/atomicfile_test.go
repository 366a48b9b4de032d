//go:build unix

package atomicfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// linkedTree returns a directory in which each of the spellings leads to real/sub/file, which does not exist yet.
func linkedTree(t *testing.T) (root string, spellings []string) {
	t.Helper()
	root, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	must(t, os.MkdirAll(root+"/real/sub", 0o700))
	for link, target := range map[string]string{
		"absolute": root + "/real/sub/file", "relative": "real/sub/file", "chain": "relative", "dir": "real/sub",
		"real/sub/up": "../sub/file", "loop": "loop", "hidden-loop": "missing/../hidden-loop",
	} {
		must(t, os.Symlink(target, filepath.Join(root, link)))
	}
	return root, []string{"real/sub/file", "absolute", "relative", "chain", "dir/file", "dir/up", "dir/../sub/file"}
}

func wantFile(t *testing.T, path, content string, mode fs.FileMode) {
	t.Helper()
	got, err := os.ReadFile(path)
	must(t, err)
	info, err := os.Lstat(path)
	must(t, err)
	if string(got) != content || info.Mode() != mode {
		t.Errorf("%s has %q and mode %v, want %q and %v", path, got, info.Mode(), content, mode)
	}
}

// S2: a rewrite replaced a symbolic link instead of its target.
func TestWriteFollowsLinks(t *testing.T) {
	t.Parallel()
	root, spellings := linkedTree(t)
	target := root + "/real/sub/file"
	for _, spelling := range spellings {
		must(t, WriteFile(root+"/"+spelling, []byte("new"), AnyMode))
		wantFile(t, target, "new", 0o600)
		must(t, os.Chmod(target, 0o664))
		must(t, WriteFile(root+"/"+spelling, []byte("changed"), AnyMode))
		wantFile(t, target, "changed", 0o664)
		must(t, os.Remove(target))
	}
	for name, want := range map[string]string{"loop": "loop of symbolic links", "hidden-loop": "loop of symbolic links", "dir": "not a regular file"} {
		if err := WriteFile(root+"/"+name, nil, AnyMode); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}

func TestResolveFromALinkedWorkingDirectory(t *testing.T) {
	root, _ := linkedTree(t)
	t.Chdir(root + "/dir")
	for _, path := range []string{"file", "up", "../sub/file", "../../chain"} {
		if got, err := Resolve(path); err != nil || got != root+"/real/sub/file" {
			t.Errorf("Resolve(%q) = %q, %v", path, got, err)
		}
	}
}

// S6: concurrent writers lost each other's changes.
func TestLockCoversEverySpelling(t *testing.T) {
	t.Parallel()
	root, spellings := linkedTree(t)
	var wg sync.WaitGroup
	for i := range 4 * len(spellings) {
		wg.Go(func() {
			f, err := Lock(root + "/" + spellings[i%len(spellings)])
			if err != nil {
				t.Error(err)
				return
			}
			defer f.Unlock()
			content, _ := os.ReadFile(f.Path())
			if err := f.Write(append(content, 'x'), AnyMode); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	wantFile(t, root+"/real/sub/file", strings.Repeat("x", 4*len(spellings)), 0o600)
}

func TestFailedWriteLeavesOnlyTheOldFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(sibling(path, "tmp"), []byte("left by a killed writer"), 0o600))
	must(t, WriteFile(path, []byte("old"), AnyMode))
	f, err := Lock(path)
	must(t, err)
	err = f.Stream(AnyMode, func(w io.Writer) error {
		_, _ = io.WriteString(w, "half")
		return syscall.ENOSPC
	})
	f.Unlock()
	if entries, _ := os.ReadDir(filepath.Dir(path)); !errors.Is(err, syscall.ENOSPC) || len(entries) != 1 {
		t.Errorf("got %v and the files %v", err, entries)
	}
	wantFile(t, path, "old", 0o600)
}

func TestPrivacyRestrictsOnlyAnExposedFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	must(t, WriteFile(path, nil, AnyMode))
	for _, c := range []struct {
		privacy       Privacy
		before, after fs.FileMode
	}{{NotWorldReadable, 0o640, 0o640}, {NotWorldReadable, 0o644, 0o600}, {OwnerOnly, 0o640, 0o600}, {OwnerOnly, 0o400, 0o400}} {
		must(t, os.Chmod(path, c.before))
		must(t, WriteFile(path, []byte("secret"), c.privacy))
		wantFile(t, path, "secret", c.after)
	}
}

func TestRootKeepsTheOwner(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	must(t, WriteFile(path, nil, AnyMode))
	if err := os.Chown(path, 1234, 5678); err != nil {
		t.Skipf("this test needs root: %v", err)
	}
	must(t, WriteFile(path, nil, AnyMode))
	must(t, Rotate(path, ".1"))
	info, err := os.Stat(path)
	must(t, err)
	if stat, ok := info.Sys().(*syscall.Stat_t); !ok || stat.Uid != 1234 || stat.Gid != 5678 {
		t.Errorf("the owner changed: %+v", stat)
	}
}

// A key file that appeared after the lock was taken was replaced, although its writer already used the key.
func TestCreateNeverReplacesAFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	f, err := Lock(path)
	must(t, err)
	must(t, f.Create([]byte("first")))
	err = f.Create([]byte("second"))
	f.Unlock()
	if entries, _ := os.ReadDir(filepath.Dir(path)); !errors.Is(err, fs.ErrExist) || len(entries) != 1 {
		t.Errorf("got %v and the files %v", err, entries)
	}
	wantFile(t, path, "first", 0o600)
}

// A user who created the file first in /tmp became the owner of the token that root wrote there.
func TestSecretIsNotGivenToTheOwnerOfAForeignFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	must(t, os.Chmod(dir, 0o777|fs.ModeSticky))
	must(t, os.WriteFile(path, nil, 0o640))
	if err := os.Chown(path, 1234, 5678); err != nil {
		t.Skipf("this test needs root: %v", err)
	}
	must(t, WriteFile(path, []byte("token"), NotWorldReadable))
	wantFile(t, path, "token", 0o600)
	info, err := os.Stat(path)
	must(t, err)
	if uid, _ := ownerOf(info); uid != os.Geteuid() {
		t.Errorf("user %d owns the token", uid)
	}
}
