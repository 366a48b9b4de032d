package sqlite_test

import (
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/flushrate"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// BenchmarkCommit commits whole creates (VM, job, three events, holds, claim, key,
// audit row) and small turns (head, VM and job), flushed to disk, and prints them
// beside the machine's own flush rates.
func BenchmarkCommit(b *testing.B) {
	for _, kind := range []string{"create", "turn"} {
		for _, submitters := range []int{1, 16, 64} {
			b.Run(fmt.Sprintf("%s/%d", kind, submitters), func(b *testing.B) { benchCommit(b, kind, submitters) })
		}
	}
}

func benchCommit(b *testing.B, kind string, submitters int) {
	s := open(b, filepath.Join(b.TempDir(), "hcp.db"), false)
	ids := ident.Random()
	limit := hcp.Sizes{VCPUs: 1 << 40, MemoryMiB: 1 << 40, DiskGiB: 1 << 40}
	must(b, s.Commit(b.Context(), persistence.Commit{Capacity: []persistence.CapacityLimit{{Cluster: "cl_1", Limit: limit}}}))
	turns := make([]persistence.Commit, submitters)
	for i := range turns {
		turns[i] = createCommit(ids)
		must(b, s.Commit(b.Context(), turns[i]))
	}
	before, cpu := s.Stats(), cpuTime(b)
	var left atomic.Int64
	left.Store(int64(b.N))
	done := make(chan error, submitters)
	b.ResetTimer()
	for i := range submitters {
		go func() { done <- work(s, ids, kind, turns[i], &left) }()
	}
	for range submitters {
		must(b, <-done)
	}
	b.StopTimer()
	after := s.Stats()
	n := float64(b.N)
	b.ReportMetric(n/b.Elapsed().Seconds(), "commits/s")
	b.ReportMetric(float64((cpuTime(b)-cpu).Microseconds())/n, "cpu-µs/op")
	b.ReportMetric(n/float64(after.Groups-before.Groups), "commits/flush")
}

func work(s *sqlite.Store, ids ident.Source, kind string, turn persistence.Commit, left *atomic.Int64) error {
	for seq := int64(1); left.Add(-1) >= 0; seq++ {
		c := turn
		if kind == "create" {
			c = createCommit(ids)
		} else {
			c.Epoch, c.Seq, c.Holds, c.Claims, c.Key, c.Audit = 1, seq, nil, nil, nil, nil
			c.Events = c.Events[:1]
		}
		if err := s.Commit(context.Background(), c); err != nil {
			return err
		}
	}
	return nil
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func cpuTime(tb testing.TB) time.Duration {
	var u syscall.Rusage
	must(tb, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func createCommit(ids ident.Source) persistence.Commit { return storetest.CreateCommit(ids) }

// BenchmarkFlush is what the machine itself can do.
func BenchmarkFlush(b *testing.B) {
	for b.Loop() {
		single, err := flushrate.Single(b.TempDir(), 500*time.Millisecond)
		must(b, err)
		grouped, err := flushrate.Grouped(b.TempDir(), 16, 500*time.Millisecond)
		must(b, err)
		b.ReportMetric(single, "single/s")
		b.ReportMetric(grouped, "grouped16/s")
	}
}
