//go:build unix

package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

const noFollow = syscall.O_NOFOLLOW

// copyOwner gives a file the owner and group of another, as far as this user may, and reports whether the
// group was kept.
func copyOwner(to *os.File, from fs.FileInfo) bool {
	current, err := to.Stat()
	if err != nil {
		return false
	}
	oldUID, oldGID := ownerOf(current)
	uid, gid := ownerOf(from)
	// The packaged systemd unit denies chown even if it would change nothing.
	return uid != oldUID && to.Chown(uid, gid) == nil || gid == oldGID || to.Chown(-1, gid) == nil
}

func ownerOf(info fs.FileInfo) (uid, gid int) {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(stat.Uid), int(stat.Gid)
	}
	return -1, -1
}

// IsForeign reports whether another user owns the file at path in a directory where anyone can create files,
// such as /tmp. Whoever takes a name there first must not receive what is later written under it.
func IsForeign(path string, info fs.FileInfo) bool {
	dir, err := os.Stat(filepath.Dir(path))
	if err != nil || dir.Mode()&fs.ModeSticky == 0 || dir.Mode().Perm()&0o002 == 0 {
		return err != nil
	}
	uid, _ := ownerOf(info)
	dirUID, _ := ownerOf(dir)
	return uid != os.Geteuid() && uid != dirUID
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if errors.Is(err, fs.ErrPermission) {
		return nil // Flushing a directory needs read access, which writing a file in it does not.
	}
	if err != nil {
		return err
	}
	if err = dir.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		err = nil // Some network file systems cannot flush a directory.
	}
	return errors.Join(err, dir.Close())
}
