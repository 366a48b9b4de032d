package postgres_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/flushrate"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// BenchmarkCommit commits whole creates (VM, job, three events, holds, claim, key,
// audit row) and small turns (head, VM and job), flushed to disk, and prints them
// beside the machine's own flush rates. PostgreSQL shares the machine; cpu is ours.
// orgs is how many tenants the creates are of: those of one share its counters.
func BenchmarkCommit(b *testing.B) {
	for _, kind := range []string{"create", "createManyOrgs", "turn"} {
		for _, submitters := range []int{1, 16, 64} {
			b.Run(fmt.Sprintf("%s/%d", kind, submitters), func(b *testing.B) { benchCommit(b, kind, submitters) })
		}
	}
}

func benchCommit(b *testing.B, kind string, submitters int) {
	s := open(b, durable.Database(b))
	ids := ident.Random()
	must(b, s.Commit(b.Context(), storetest.LoadRoom()))
	turns := make([]persistence.Commit, submitters)
	for i := range turns {
		turns[i] = storetest.CreateCommit(ids)
		must(b, s.Commit(b.Context(), turns[i]))
	}
	before, cpu := s.Stats(), cpuTime(b)
	var left atomic.Int64
	left.Store(int64(b.N))
	done := make(chan error, submitters)
	b.ResetTimer()
	for i := range submitters {
		go func() { done <- work(s, ids, kind, i, turns[i], &left) }()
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

func work(s *postgres.Store, ids ident.Source, kind string, submitter int, turn persistence.Commit, left *atomic.Int64) error {
	for seq := int64(1); left.Add(-1) >= 0; seq++ {
		c := turn
		switch kind {
		case "turn":
			c.Epoch, c.Seq, c.Holds, c.Claims, c.Key, c.Audit = 1, seq, nil, nil, nil, nil
			c.Events = c.Events[:1]
		case "createManyOrgs":
			c = storetest.CreateCommit(ids)
			org := fmt.Sprint("org_", submitter)
			c.Holds[0].Subjects = hcp.SubjectsOf(hcp.OrgID(org), hcp.ProjectID("prj"+org), "alice")
			c.Claims = nil
		default:
			c = storetest.CreateCommit(ids)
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
