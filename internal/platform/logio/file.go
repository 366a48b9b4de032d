// Package logio keeps a daemon's output independent of whatever collects it: files can be rotated,
// and a reader that stalls or exits costs lines but never blocks the writer. It does not format log
// records or handle signals. Start with Queue and File.
package logio

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// File is an output that can be reopened by name after log rotation. Each Write should be whole lines.
type File struct {
	file *os.File
	path string // empty if the output is not a regular file with a known name
	perm fs.FileMode

	isRegular bool

	mu     sync.Mutex
	isTorn bool // a failed write left an incomplete line
}

// Open opens the file at path for appending, and creates it with perm if necessary.
func Open(path string, perm fs.FileMode) (*File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, perm)
	if err != nil {
		return nil, err
	}
	f := &File{file: file, perm: perm}
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
		f.path, f.isRegular = path, true
	}
	return f, nil
}

// Inherit wraps stdout or stderr. If the stream is redirected to a regular file, Inherit switches it to
// append mode, so that truncating the file leaves no hole, and looks up its name, which needs Linux.
func Inherit(stream *os.File) *File {
	f := &File{file: stream}
	info, err := stream.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return f
	}
	f.isRegular = true
	if flags, err := unix.FcntlInt(stream.Fd(), unix.F_GETFL, 0); err == nil {
		_, _ = unix.FcntlInt(stream.Fd(), unix.F_SETFL, flags|unix.O_APPEND)
	}
	path, _ := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", stream.Fd()))
	if f.isAt(path) {
		f.path, f.perm = path, info.Mode().Perm()
	}
	return f
}

func (f *File) isAt(path string) bool {
	open, openErr := f.file.Stat()
	named, namedErr := os.Stat(path)
	return openErr == nil && namedErr == nil && os.SameFile(open, named)
}

// Write appends p. After a partial write, as on a full disk, it first ends the incomplete line.
func (f *File) Write(p []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isTorn {
		if _, err := f.file.WriteString("\n"); err != nil {
			return 0, err
		}
	}
	n, err := f.file.Write(p)
	f.isTorn = err != nil && n > 0
	return n, err
}

// Reopen switches to the file that now has the original name. If that fails, the current file stays in
// use. The descriptor keeps its number, so the Go runtime's crash reports follow a rotated stderr.
func (f *File) Reopen() error {
	if f.path == "" || f.isAt(f.path) {
		return nil
	}
	next, err := os.OpenFile(f.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, f.perm)
	if err != nil {
		return err
	}
	defer func() { _ = next.Close() }()
	conn, err := f.file.SyscallConn()
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	controlErr := conn.Control(func(fd uintptr) {
		if err = unix.Dup2(int(next.Fd()), int(fd)); err == nil && int(fd) > unix.Stderr {
			unix.CloseOnExec(int(fd))
		}
	})
	f.isTorn = f.isTorn && err != nil
	return errors.Join(controlErr, err)
}

// Close closes the file.
func (f *File) Close() error { return f.file.Close() }
