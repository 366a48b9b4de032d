package sqlite

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// fileLock keeps a second process off the database. SQLite would let it in, and
// then two lanes would each believe that theirs are the only counters. The file
// holds the holder's pid and, apart, the last event position: by that a database
// that was overwritten with an older copy is recognised.
type fileLock struct {
	f    *os.File
	mark atomic.Int64
	// link is the lock beside a symbolic link to the database, if it was opened through one.
	link *fileLock

	raising sync.Mutex
}

const (
	pidWidth = 32 // bytes at the start of the file, padded with spaces
	markAt   = pidWidth
)

// resolveDatabase returns the file that path stands for.
func resolveDatabase(path string) (string, error) {
	target, err := atomicfile.Resolve(path)
	if err != nil {
		return "", unavailable("unwritable", fmt.Sprintf("the database %s cannot be accessed", path), err).
			WithHint("check the path's symbolic links and permissions")
	}
	return target, nil
}

// lockDatabase locks the database at target, which is what path resolves to. If path is a symbolic link, the
// lock beside the link is taken too: earlier releases take only that one, and keep their watermark in it.
func lockDatabase(path, target string) (*fileLock, error) {
	l, err := lockFile(target + ".lock")
	if err != nil {
		return nil, err
	}
	beside, _ := os.Stat(path + ".lock")
	if held, err := l.f.Stat(); err == nil && os.SameFile(held, beside) {
		return l, nil
	}
	if l.link, err = lockFile(path + ".lock"); err != nil {
		l.release()
		return nil, err
	}
	l.mark.Store(max(l.watermark(), l.link.watermark()))
	return l, nil
}

func lockFile(path string) (*fileLock, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, unavailable("unwritable", fmt.Sprintf("the database directory is not writable: %s cannot be created", path), err).
			WithHint("give the user that runs hcpd write permission on the directory, or choose another with --data")
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		defer f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, inUse(f, path)
		}
		return nil, unavailable("unwritable", fmt.Sprintf("the lock %s cannot be acquired", path), err).
			WithHint("the data directory must be on a file system that supports locks")
	}
	l := &fileLock{f: f}
	l.mark.Store(readMark(f))
	if _, err := f.WriteAt([]byte(fmt.Sprintf("%-*d\n", pidWidth-1, os.Getpid())), 0); err != nil {
		l.release()
		return nil, unavailable("unwritable", fmt.Sprintf("the lock %s cannot be written", path), err)
	}
	return l, nil
}

func inUse(f *os.File, path string) error {
	holder := "another process"
	head := make([]byte, pidWidth)
	if n, _ := f.ReadAt(head, 0); n > 0 {
		if pid, err := strconv.Atoi(strings.TrimSpace(string(head[:n]))); err == nil {
			holder = "process " + strconv.Itoa(pid)
		}
	}
	return unavailable("database_in_use", fmt.Sprintf("the database %s is in use by %s", strings.TrimSuffix(path, ".lock"), holder), nil).
		WithHint("stop the other hcpd, or choose another directory with --data")
}

func readMark(f *os.File) int64 {
	var b [8]byte
	if n, _ := f.ReadAt(b[:], markAt); n != len(b) {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(b[:]))
}

// watermark is the last position that this folder's database was known to have.
func (l *fileLock) watermark() int64 { return l.mark.Load() }

// raise advances the mark unless it is higher already. Publish can report its position after a later commit has.
func (l *fileLock) raise(pos int64) {
	l.raising.Lock()
	defer l.raising.Unlock()
	if pos > l.watermark() {
		l.advance(pos)
	}
}

// advance notes a position whose commit is on disk; it may be lost, never early.
func (l *fileLock) advance(pos int64) {
	l.mark.Store(pos)
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], uint64(pos))
	_, _ = l.f.WriteAt(b[:], markAt) // a lost note only makes a restore harder to notice
	if l.link != nil {
		l.link.advance(pos)
	}
}

// release gives the lock back; the file stays, or a third process could lock a
// file that is no longer there.
func (l *fileLock) release() {
	// Closing is not enough: a child process shares the lock between its fork and its exec.
	_ = unix.Flock(int(l.f.Fd()), unix.LOCK_UN)
	_ = l.f.Close()
	if l.link != nil {
		l.link.release()
	}
}

// identityOf tells a file from its copy.
func identityOf(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return "", fs.ErrInvalid
	}
	return strconv.FormatUint(uint64(st.Dev), 16) + ":" + strconv.FormatUint(st.Ino, 16), nil
}
