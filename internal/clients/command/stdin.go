package command

import (
	"context"
	"io"
)

// Interruptible is standard input that ends with the run: a person who is asked
// something can leave with one Ctrl-C.
type Interruptible struct {
	Context context.Context
	Reader  io.Reader
}

type readResult struct {
	data []byte
	err  error
}

// Read may leave its goroutine behind in a read that never returns; the process
// is about to end then.
func (i Interruptible) Read(p []byte) (int, error) {
	if i.Reader == nil {
		return 0, io.EOF
	}
	got := make(chan readResult, 1)
	buf := make([]byte, len(p))
	go func() {
		n, err := i.Reader.Read(buf)
		got <- readResult{buf[:n], err}
	}()
	select {
	case <-i.Context.Done():
		return 0, i.Context.Err()
	case r := <-got:
		return copy(p, r.data), r.err
	}
}
