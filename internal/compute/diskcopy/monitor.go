package diskcopy

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/platform/liveness"
)

const (
	// stallTimeout is how long a stream that has begun may carry nothing.
	stallTimeout = 5 * time.Minute
	// reservedBytes stay free in the scratch directory, because the store may be on the same file system.
	reservedBytes = 1 << 30
	checkInterval = 250 * time.Millisecond
)

// phase is a range of the whole copy's percentages.
type phase struct{ from, to int }

var converting, sending = phase{40, 60}, phase{60, 100}

// whole is the only phase of a copy that streams.
var whole = phase{0, 100}

// receiving gives the first layer and the later ones a half each, because their number is not known in advance.
func receiving(layer int) phase {
	if layer == 0 {
		return phase{0, 20}
	}
	return phase{20, 40}
}

// monitor reports the progress of a copy, and cancels one that stalls or runs out of space.
type monitor struct {
	*Copier
	progress func(percent int)
	close    func()
	live     *liveness.Tracker
	workDir  string
	blocks   int64 // that the files in workDir had at the last check

	mu          sync.Mutex
	percent     int
	isStreaming bool
	activeAt    time.Duration
}

func (c *Copier) monitor(ctx context.Context, workDir string, progress func(percent int)) (context.Context, *monitor) {
	ctx, live := liveness.Track(ctx)
	ctx, cancel := context.WithCancelCause(drivers.WithProgress(ctx, live.Moved))
	m := &monitor{Copier: c, progress: progress, live: live, workDir: workDir}
	var watching sync.WaitGroup
	m.close = func() { cancel(nil); watching.Wait() }
	watching.Go(func() {
		ticks, stop := c.clock.NewTicker(checkInterval)
		defer stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticks:
				if err := m.check(); err != nil {
					cancel(err)
				}
			}
		}
	})
	return ctx, m
}

func (m *monitor) check() *hcp.Error {
	if free, err := m.free(m.dir); err == nil && free < reservedBytes {
		return scratchError(fmt.Errorf("%s has less than 1 GiB free: %w", m.dir, syscall.ENOSPC))
	}
	if blocks := blocksIn(m.workDir); blocks != m.blocks { // A tool reports only whole percents, or nothing.
		m.blocks = blocks
		m.live.Moved()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.live.Wait() != "" {
		m.activeAt = m.clock.Mono()
	}
	if m.isStreaming && m.clock.Mono()-m.activeAt > stallTimeout {
		return hcp.Errorf(hcp.CodeUnavailable, "transfer_stalled", "the transfer of a disk made no progress for %s", stallTimeout)
	}
	return nil
}

// streaming says that more bytes are expected, and idle that a hypervisor or a tool may now take its time.
func (m *monitor) streaming() { m.setStreaming(true) }
func (m *monitor) idle()      { m.setStreaming(false) }

func (m *monitor) setStreaming(is bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.isStreaming, m.activeAt = is, m.clock.Mono()
}

func (m *monitor) report(p phase, done, total int64) {
	m.live.Moved()
	m.mu.Lock()
	defer m.mu.Unlock()
	if percent := p.from + int(int64(p.to-p.from)*min(done, total)/max(total, 1)); percent > m.percent {
		m.percent = percent
		m.progress(percent)
	}
}

// cancelableFile fails once its context has ended.
type cancelableFile struct {
	ctx  context.Context
	file io.ReaderAt
}

func (c cancelableFile) ReadAt(p []byte, offset int64) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.file.ReadAt(p, offset)
}

// watchedFile tells the monitor how far a file has been sent.
type watchedFile struct {
	file    io.ReaderAt
	size    int64
	monitor *monitor
	phase   phase
}

func (w watchedFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := w.file.ReadAt(p, offset)
	end := offset + int64(n)
	w.monitor.setStreaming(end < w.size)
	if len(p) > 4096 { // A driver may look at a footer first.
		w.monitor.report(w.phase, end, w.size)
	}
	return n, err
}

// blocksIn adds up the allocated blocks of a directory's files. It skips what it cannot read.
func blocksIn(dir string) (sum int64) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		var stat syscall.Stat_t
		if syscall.Stat(filepath.Join(dir, entry.Name()), &stat) == nil {
			sum += stat.Blocks
		}
	}
	return sum
}

func freeBytes(dir string) (int64, error) {
	var fs syscall.Statfs_t
	err := syscall.Statfs(dir, &fs)
	return int64(fs.Bavail) * int64(fs.Bsize), err
}
