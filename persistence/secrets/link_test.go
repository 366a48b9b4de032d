package secrets_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// S2: a rotation replaced a linked key file with a regular file, and the link's target kept only the old key.
func TestLinkedKeyFileStaysALink(t *testing.T) {
	t.Parallel()
	target, link := filepath.Join(t.TempDir(), "key"), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	key := open(t, link, true)
	if err := key.Rotate(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Readlink(link); err != nil {
		t.Error(err)
	}
	leftover := filepath.Join(filepath.Dir(target), ".key.tmp")
	if err := os.WriteFile(leftover, []byte("keys of a killed rotation"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := open(t, link, false).ID(); got != key.ID() {
		t.Errorf("the file has the key %s, want %s", got, key.ID())
	}
	if _, err := os.Stat(leftover); err == nil {
		t.Error("the copy that a killed rotation left was not removed")
	}
}

// S6: of two nodes that share a key file, the second to rotate dropped the key that the first had added.
func TestNodesThatShareAKeyFileKeepEachOthersKeys(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "key")
	first, second := open(t, path, true), open(t, path, false)
	rotateErr := first.Rotate(t.Context())
	sealed, sealErr := first.Seal([]byte("x"), "test")
	if err := errors.Join(rotateErr, sealErr, second.Rotate(t.Context())); err != nil {
		t.Fatal(err)
	}
	if _, err := open(t, path, false).Open(sealed, "test"); err != nil {
		t.Error(err)
	}
	third := open(t, path, false)
	if err := errors.Join(second.Forget(t.Context()), third.Forget(t.Context())); err != nil {
		t.Errorf("dropping keys that another node has dropped: %v", err)
	}
	if err := first.Rotate(t.Context()); err == nil {
		t.Error("a node whose key is no longer in the file rewrote the file")
	}
}
