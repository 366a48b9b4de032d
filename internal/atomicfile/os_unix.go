//go:build unix

package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

const noFollow = syscall.O_NOFOLLOW

// copyOwner gives a file the owner and group of another, as far as this user may, and reports whether the
// group was kept.
func copyOwner(to *os.File, from fs.FileInfo) bool {
	stat, ok := from.Sys().(*syscall.Stat_t)
	return ok && (to.Chown(int(stat.Uid), int(stat.Gid)) == nil || to.Chown(-1, int(stat.Gid)) == nil)
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	if err = dir.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		err = nil // Some network file systems cannot flush a directory.
	}
	return errors.Join(err, dir.Close())
}
