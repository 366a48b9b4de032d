// Package atomicfile is how hcpctl and hcpd rewrite a file. A rewrite follows symbolic links, keeps the file's
// mode and owner, is atomic and flushed to disk, and excludes other writers of the same file. Readers need no lock.
//
// The package creates no directories. Start reading at Lock.
package atomicfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rogpeppe/go-internal/lockedfile"
	"github.com/rogpeppe/go-internal/robustio"
)

// Privacy is the set of permission bits that a file's content does not allow. A file that has one of them gets
// mode 0600 when it is rewritten, as does every new file. Private content is never handed to the owner of a
// foreign file (see IsForeign).
type Privacy fs.FileMode

// The levels of privacy. The zero value keeps every mode.
const (
	AnyMode          Privacy = 0
	NotWorldReadable Privacy = 0o007
	OwnerOnly        Privacy = 0o077
)

// File is the exclusive right to rewrite a file, which need not exist yet.
type File struct {
	path string
	lock *lockedfile.File
}

// Lock waits until no other writer, in any process, holds the file under any spelling of its path. Hold the lock
// from the read to the write of a read-modify-write, but never across a prompt or a network call.
func Lock(path string) (*File, error) {
	target, err := Resolve(path)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(target); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file; use the path of a file", path)
	}
	lock, err := acquire(sibling(target, "lock"))
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(target); err == nil {
		copyOwner(lock.File, info) // The file's owner must be able to wait for a lock that root holds.
	}
	f := &File{path: target, lock: lock}
	// A writer that was killed may have left its temporary file.
	if err := os.Remove(sibling(target, "tmp")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.Unlock()
		return nil, err
	}
	return f, nil
}

// acquire locks a lock file. Each holder removes that file, so a waiter starts again if the name has moved on.
func acquire(name string) (*lockedfile.File, error) {
	for {
		lock, err := lockedfile.OpenFile(name, os.O_RDWR|os.O_CREATE|noFollow, 0o600)
		if err != nil {
			return nil, err
		}
		held, err := lock.Stat()
		if err != nil {
			return nil, errors.Join(err, lock.Close())
		}
		current, err := os.Stat(name)
		if err == nil && os.SameFile(held, current) {
			return lock, nil
		}
		_ = lock.Close()
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
}

func sibling(path, extension string) string {
	return filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+"."+extension)
}

// Path returns the path of the file with all symbolic links resolved.
func (f *File) Path() string { return f.path }

// Unlock releases the lock.
func (f *File) Unlock() {
	_ = os.Remove(f.lock.Name()) // Windows does not remove an open file. The next writer reuses it there.
	_ = f.lock.Close()
}

// Write replaces the content of the file.
func (f *File) Write(content []byte, privacy Privacy) error {
	return f.Stream(privacy, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// Create writes a new file with mode 0600, or fails with fs.ErrExist. It never replaces a file, even one whose
// writer did not see the lock, such as an earlier release or another client of an NFS mount with local locks.
func (f *File) Create(content []byte) error {
	tmp, err := f.createTemp()
	if err != nil {
		return err
	}
	if err = writeAndClose(tmp, content); err == nil {
		err = os.Link(tmp.Name(), f.path)
	}
	_ = os.Remove(tmp.Name())
	if err != nil {
		return err
	}
	return syncDir(filepath.Dir(f.path))
}

func (f *File) createTemp() (*os.File, error) {
	return os.OpenFile(sibling(f.path, "tmp"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

// Stream replaces the content of the file with what fill writes. If fill fails, the file is unchanged.
func (f *File) Stream(privacy Privacy, fill func(io.Writer) error) error {
	tmp, err := f.createTemp()
	if err != nil {
		return err
	}
	if err = fill(tmp); err == nil {
		err = commit(tmp, f.path, privacy)
	}
	if err != nil {
		_, _ = tmp.Close(), os.Remove(tmp.Name())
	}
	return err
}

// commit flushes and closes the replacement, and renames it to the resolved path.
func commit(replacement *os.File, path string, privacy Privacy) error {
	err := copyAccess(replacement, path, privacy)
	if err = errors.Join(err, replacement.Sync(), replacement.Close()); err != nil {
		return err
	}
	if err := robustio.Rename(replacement.Name(), path); err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

// copyAccess gives a file the owner and mode of the file at path, if there is one.
func copyAccess(to *os.File, path string, privacy Privacy) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if privacy != AnyMode && IsForeign(path, info) {
		return nil
	}
	mode := info.Mode().Perm()
	if sameGroup := copyOwner(to, info); !sameGroup {
		mode = mode&^0o070 | mode&0o007<<3 // Another group gets no more access than everyone had.
	}
	if mode&fs.FileMode(privacy) != 0 {
		mode = 0o600
	}
	return to.Chmod(mode)
}

// WriteFile locks a file, replaces its content and unlocks it.
func WriteFile(path string, content []byte, privacy Privacy) error {
	f, err := Lock(path)
	if err != nil {
		return err
	}
	defer f.Unlock()
	return f.Write(content, privacy)
}

// CreateInPlace writes a new file with mode 0600, or fails with fs.ErrExist. Unlike File.Create, it needs neither locks nor hard
// links, which the file systems of many removable disks lack. In return, a crash can leave a part of the file.
func CreateInPlace(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := writeAndClose(f, content); err != nil {
		_ = os.Remove(path) // The first error is the cause.
		return err
	}
	return syncDir(filepath.Dir(path))
}

func writeAndClose(f *os.File, content []byte) error {
	_, err := f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}

// Replace moves a finished file over the one at path. Both must be on one file system.
func Replace(path, finished string) error {
	f, err := Lock(path)
	if err != nil {
		return err
	}
	defer f.Unlock()
	replacement, err := os.OpenFile(finished, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return commit(replacement, f.path, AnyMode)
}

// Rotate renames a file by adding a suffix, and leaves an empty file with the same mode and owner in its place.
func Rotate(path, suffix string) error {
	f, err := Lock(path)
	if err != nil {
		return err
	}
	defer f.Unlock()
	rotated, err := Resolve(f.path + suffix)
	if err != nil {
		return err
	}
	if err := robustio.Rename(f.path, rotated); err != nil {
		return err
	}
	empty, err := os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(copyAccess(empty, rotated, AnyMode), empty.Close(), syncDir(filepath.Dir(f.path)))
}

// RemoveLeftover removes the temporary file that a killed writer left. If there is none, it needs no write access.
func RemoveLeftover(path string) error {
	target, err := Resolve(path)
	if err != nil {
		return err
	}
	if _, err := os.Lstat(sibling(target, "tmp")); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	f, err := Lock(target)
	if err == nil {
		f.Unlock()
	}
	return err
}
