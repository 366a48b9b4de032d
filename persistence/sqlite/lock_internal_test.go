package sqlite

import (
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// A process that was being started kept a released lock until its exec, so the next open was refused.
func TestAReleasedLockIsFreeWhileACopyOfItsDescriptorIsOpen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "hcp.db.lock")
	l, err := lockFile(path)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := unix.Dup(int(l.f.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Close(inherited) }()
	l.release()
	if l, err = lockFile(path); err != nil {
		t.Fatal(err)
	}
	l.release()
}
