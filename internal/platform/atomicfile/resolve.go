package atomicfile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// maxLinks bounds the dangling links that Resolve follows, because a loop may pass through a missing directory.
const maxLinks = 40

// Resolve returns the absolute path, without symbolic links, of the file that a write to path would reach.
// Neither the file nor its directory needs to exist.
func Resolve(path string) (string, error) {
	// The kernel reports loops, and refuses links that it does not trust, such as another user's link in /tmp.
	_, err := os.Stat(path)
	target := ""
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		target, err = follow(path, maxLinks)
	}
	if errors.Is(err, syscall.ELOOP) {
		return "", fmt.Errorf("%s leads into a loop of symbolic links; point the link at a file", path)
	}
	if err != nil || filepath.IsAbs(target) {
		return target, err
	}
	// The path of the working directory may contain links too.
	dir, err := os.Getwd()
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil || filepath.VolumeName(target) != "" || os.IsPathSeparator(target[0]) {
		return filepath.Abs(target) // On Windows, a path may be relative to a drive.
	}
	return filepath.Join(dir, target), nil
}

// follow does not clean a path before it has resolved it, because ".." after a link is the parent of its target.
func follow(path string, links int) (string, error) {
	target, err := filepath.EvalSymlinks(path)
	dir, name := filepath.Split(strings.TrimRight(filepath.FromSlash(path), string(filepath.Separator)))
	if !errors.Is(err, fs.ErrNotExist) || name == "" {
		return target, err
	}
	if dir, err = follow(cmp.Or(dir, "."), links); err != nil {
		return "", err
	}
	path = filepath.Join(dir, name)
	if target, _ = os.Readlink(path); target == "" {
		return path, nil
	}
	if links == 0 {
		return "", syscall.ELOOP
	}
	if !filepath.IsAbs(target) {
		target = dir + string(filepath.Separator) + target
	}
	return follow(target, links-1)
}
