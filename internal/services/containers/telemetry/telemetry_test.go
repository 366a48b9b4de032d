package telemetry_test

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/containers/telemetry"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

var shared pgtest.Shared

func TestMain(m *testing.M) {
	code := m.Run()
	if err := shared.Close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = max(code, 1)
	}
	os.Exit(code)
}

func TestConcurrentWritersLeaveTheLastLinesWithoutAGap(t *testing.T) {
	t.Run("sqlite", func(t *testing.T) {
		store, err := sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Path(t), NoSync: true})
		node := nodeOn(t, store, err)
		checkLines(t, node, node)
	})
	t.Run("postgres", func(t *testing.T) {
		cfg := postgres.Config{URL: shared.Database(t)}
		open := func() telemetry.Store {
			store, err := postgres.Open(t.Context(), cfg)
			return nodeOn(t, store, err)
		}
		checkLines(t, open(), open())
	})
}

func nodeOn(t *testing.T, store persistence.Store, err error) telemetry.Store {
	if err != nil {
		t.Fatal(err)
	}
	node := telemetry.New(store, ident.Random())
	t.Cleanup(func() { _, _ = node.DB.Close(), store.Close() })
	return node
}

func checkLines(t *testing.T, first, second telemetry.Store) {
	const batches, batchSize = 6, 100
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	sent := workload.Telemetry{Lines: make([]workload.Line, batchSize), Metrics: map[string]int64{workload.MetricRequests: 7}}
	sent.Lines[batchSize-1] = workload.Line{Time: now, Replica: "r1", Text: "a\x00\xff" + strings.Repeat("é", workload.MaxLineBytes)}
	var writers sync.WaitGroup
	for _, node := range []telemetry.Store{first, second} {
		writers.Go(func() {
			for range batches {
				if err := node.Add(t.Context(), "project", now, map[string]workload.Telemetry{"shop": sent}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()

	lines, err := second.Lines(t.Context(), "shop")
	if err != nil || len(lines) != workload.KeptLines {
		t.Fatalf("%d lines are kept: %v", len(lines), err)
	}
	last := lines[len(lines)-1]
	if last.Sequence != 2*batches*batchSize || !last.Time.Equal(now) || !strings.HasPrefix(last.Text, "a\uFFFD\uFFFDé") {
		t.Errorf("the last line is %+v", last)
	}
	if metrics, at, err := first.Metrics(t.Context(), "shop"); err != nil || metrics[workload.MetricRequests] != 7 || !at.Equal(now) {
		t.Errorf("the metrics are %v at %v: %v", metrics, at, err)
	}
	if err := first.Forget(t.Context(), "project", "shop"); err != nil {
		t.Fatal(err)
	}
	if lines, err := second.Lines(t.Context(), "shop"); err != nil || len(lines) != 0 {
		t.Errorf("%d lines are left: %v", len(lines), err)
	}
}
