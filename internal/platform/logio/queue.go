package logio

import (
	"bytes"
	"context"
	"io"
	"sync/atomic"
)

// queueLength is how many writes a Queue holds while its destination is stalled.
const queueLength = 8192

// Queue is a writer that never fails and never waits for a reader. It passes writes on in order, and
// drops and counts those that do not fit or that the destination rejects.
type Queue struct {
	direct    io.Writer // the destination, if writes bypass the buffer
	entries   chan entry
	dropped   atomic.Int64 // since the start
	reported  atomic.Int64 // the value of dropped at the last TakeDropped
	recovered chan struct{}
}

// entry is either data to write or a request to be told when everything before it was written.
type entry struct {
	data    []byte
	flushed chan struct{}
}

// NewQueue returns a Queue that writes to w until ctx ends. A regular file has no reader that could
// stall, so it is written directly and loses no lines to a burst or a crash.
func NewQueue(ctx context.Context, w io.Writer) *Queue {
	q := &Queue{entries: make(chan entry, queueLength), recovered: make(chan struct{}, 1)}
	if f, ok := w.(*File); ok && f.isRegular {
		q.direct = f
	}
	go func() {
		for {
			select {
			case e := <-q.entries:
				q.deliver(w, e)
			case <-ctx.Done():
				return
			}
		}
	}()
	return q
}

func (q *Queue) deliver(w io.Writer, e entry) {
	if e.flushed != nil {
		close(e.flushed)
	} else if _, err := w.Write(e.data); err != nil {
		q.dropped.Add(1)
	} else if q.dropped.Load() > q.reported.Load() && len(q.entries) < queueLength/2 {
		select {
		case q.recovered <- struct{}{}:
		default:
		}
	}
}

func (q *Queue) Write(p []byte) (int, error) {
	if q.direct != nil {
		q.deliver(q.direct, entry{data: p})
		return len(p), nil
	}
	select {
	case q.entries <- entry{data: bytes.Clone(p)}:
	default:
		q.dropped.Add(1)
	}
	return len(p), nil
}

// Recovered receives a value when writes were dropped and the destination accepts data again.
func (q *Queue) Recovered() <-chan struct{} { return q.recovered }

// TakeDropped returns the number of writes dropped since the previous call.
// Only one goroutine may call it.
func (q *Queue) TakeDropped() int64 {
	total := q.dropped.Load()
	return total - q.reported.Swap(total)
}

// Dropped returns the number of writes dropped since the queue was created.
func (q *Queue) Dropped() int64 { return q.dropped.Load() }

// Flush waits until the writes queued so far have been passed on, or until ctx ends.
func (q *Queue) Flush(ctx context.Context) {
	flushed := make(chan struct{})
	select {
	case q.entries <- entry{flushed: flushed}:
	case <-ctx.Done():
	}
	select {
	case <-flushed:
	case <-ctx.Done():
	}
}
