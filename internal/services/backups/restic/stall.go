package restic

import (
	"cmp"
	"context"
	"io"
	"sync/atomic"

	"github.com/lotuscloud/hcp/internal/platform/liveness"
)

// bound returns the context of one try. For a transfer, it changes the call so that it counts the bytes.
func (c *call) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	if c.timeout > 0 || c.stdin == nil && c.stdout == nil {
		return context.WithTimeout(ctx, cmp.Or(c.timeout, longest))
	}
	ctx, live := liveness.Track(ctx)
	ctx, cancel := context.WithCancel(ctx)
	moved := &atomic.Int64{}
	if send := c.stdin; send != nil { // Its output is only a status, which restic also prints while it is stuck.
		c.stdin = func(w io.Writer) error { return send(meter{w, moved, live}) }
	} else {
		c.stdout = meter{c.stdout, moved, live}
	}
	go func() {
		defer cancel()
		for before := int64(-1); moved.Load() != before && ctx.Err() == nil; {
			before = moved.Load()
			period, stop := context.WithTimeout(ctx, stallTimeout)
			<-period.Done()
			stop()
		}
	}()
	return ctx, cancel
}

// meter counts the bytes of a transfer, and ends its wait for the lock.
type meter struct {
	to    io.Writer
	moved *atomic.Int64
	live  *liveness.Tracker
}

func (m meter) Write(p []byte) (int, error) {
	n, err := m.to.Write(p)
	if m.moved.Add(int64(n)) > pipeBytes {
		m.live.SetWait("")
	}
	return n, err
}
