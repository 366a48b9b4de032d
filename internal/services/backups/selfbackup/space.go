package selfbackup

import (
	"context"
	"os"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Space describes a file system, in bytes.
type Space struct{ Free, Total uint64 }

// The reserve is a twentieth of a file system, within these bounds. The lower one is above the limit at which queues
// refuse messages.
const (
	minReserve = 512 << 20
	maxReserve = 2 << 30
)

func (s Space) reserve() uint64 { return min(max(s.Total/20, minReserve), maxReserve) }

// IsLow reports whether only the space is left that backups leave to the store.
func (s Space) IsLow() bool { return s.Free < s.reserve() }

// FreeSpace measures the file system of a directory.
func FreeSpace(dir string) (Space, error) {
	var disk syscall.Statfs_t
	err := syscall.Statfs(dir, &disk)
	return Space{Free: disk.Bavail * uint64(disk.Bsize), Total: disk.Blocks * uint64(disk.Bsize)}, err
}

const reasonDiskFull = "disk_full"

// measureEvery is too short for a disk to fill the reserve meanwhile.
const measureEvery = 100 * time.Millisecond

// Guard keeps a backup from filling a disk. It watches the disk, because the size of a backup and of its test restore
// cannot be known in advance, and others write too.
type Guard struct {
	Dir       string
	Clock     clock.Clock
	FreeSpace func(dir string) (Space, error)
}

// Run creates the directory, and cancels the work as soon as its disk is low. The work removes what it has written.
func (g Guard) Run(ctx context.Context, work func(context.Context) error) error {
	if err := os.MkdirAll(g.Dir, 0o700); err != nil {
		return hcp.Errorf(hcp.CodeUnavailable, "unwritable", "the directory %s cannot be created", g.Dir).
			WithHint("let hcpd write to it, or set backup.dir").WithCause(err)
	}
	if err := g.check(); err != nil {
		return err
	}
	watched, cancel := context.WithCancel(ctx)
	found := make(chan error, 1)
	go func() {
		defer cancel()
		found <- g.watch(watched)
	}()
	err := work(watched)
	cancel()
	if low := <-found; low != nil && err != nil {
		return low
	}
	return err
}

func (g Guard) watch(ctx context.Context) error {
	ticks, stop := g.Clock.NewTicker(measureEvery)
	defer stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
			if err := g.check(); err != nil {
				return err
			}
		}
	}
}

func (g Guard) check() error {
	space, err := g.FreeSpace(g.Dir)
	if err != nil || !space.IsLow() {
		return err
	}
	return hcp.Errorf(hcp.CodeUnavailable, reasonDiskFull, "a backup would leave less than %d MiB free in %s", space.reserve()>>20, g.Dir).
		WithHint("free up space, or set backup.dir to a directory on another disk")
}

// isSameDisk reports whether two directories are on one file system.
func isSameDisk(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(a, &first) == nil && syscall.Stat(b, &second) == nil && first.Dev == second.Dev
}
