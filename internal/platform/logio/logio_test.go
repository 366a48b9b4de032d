package logio

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// S8: a collector that stopped reading blocked every goroutine that logged.
func TestQueueDropsAndCountsWhileTheReaderStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resume, written := make(chan struct{}), int64(0)
		q := NewQueue(t.Context(), writerFunc(func(p []byte) (int, error) {
			<-resume
			written++
			return len(p), nil
		}))
		const lines = 2 * queueLength
		for range lines {
			_, _ = q.Write([]byte("line\n"))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		q.Flush(ctx)
		close(resume)
		q.Flush(t.Context())
		<-q.Recovered()
		if dropped := q.TakeDropped(); written < queueLength || written+dropped != lines {
			t.Errorf("%d lines were written and %d dropped, of %d", written, dropped, lines)
		}
	})
}

// S8: lines that are lost to a full disk are reported once it has space again.
func TestQueueCountsFailedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewQueue(t.Context(), writerFunc(func(p []byte) (int, error) {
			if string(p) == "full" {
				return 0, syscall.ENOSPC
			}
			return len(p), nil
		}))
		for _, line := range []string{"full", "full", "free"} {
			_, _ = q.Write([]byte(line))
		}
		<-q.Recovered()
		if dropped := q.TakeDropped(); dropped != 2 {
			t.Errorf("%d lines were dropped, want 2", dropped)
		}
		if again, total := q.TakeDropped(), q.Dropped(); again != 0 || total != 2 {
			t.Errorf("after the report, %d lines are new and the total is %d, want 0 and 2", again, total)
		}
	})
}

// S8: a rotation that leaves the name unusable must not cost the output.
func TestFailedReopenKeepsTheCurrentFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "log")
	f, err := Open(path, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if os.Rename(path, path+".1") != nil || os.Mkdir(path, 0o700) != nil || f.Reopen() == nil {
		t.Fatal("reopening a directory did not fail")
	}
	_, _ = f.Write([]byte("line\n"))
	if got, _ := os.ReadFile(path + ".1"); string(got) != "line\n" {
		t.Errorf("the rotated file contains %q", got)
	}
}

// A burst overflowed the queue although the file was healthy, and a crash lost the queued lines.
func TestRegularFileHasEveryLineWithoutAFlush(t *testing.T) {
	t.Parallel()
	stream, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stream.Close() }()
	q := NewQueue(t.Context(), Inherit(stream))
	const line, lines = "line\n", 4 * queueLength
	for range lines {
		_, _ = q.Write([]byte(line))
	}
	if got, _ := os.ReadFile(stream.Name()); len(got) != lines*len(line) {
		t.Errorf("the file has %d of %d lines", len(got)/len(line), lines)
	}
}
