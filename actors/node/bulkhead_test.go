package node

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// counting counts the rows that come out of the database, whoever asks.
type counting struct {
	sqlstore.Snapshotter
	rows *atomic.Int64
}

type countingQuerier struct {
	sqlstore.Querier
	rows *atomic.Int64
}

type countedRows struct {
	sqlstore.Rows
	rows *atomic.Int64
}

type countedRow struct {
	sqlstore.Row
	rows *atomic.Int64
}

func (c counting) Query(ctx context.Context, query string, args ...any) (sqlstore.Rows, error) {
	return countingQuerier{c.Snapshotter, c.rows}.Query(ctx, query, args...)
}

func (c counting) QueryRow(ctx context.Context, query string, args ...any) sqlstore.Row {
	return countingQuerier{c.Snapshotter, c.rows}.QueryRow(ctx, query, args...)
}

func (c counting) Snapshot(ctx context.Context, fn func(sqlstore.Querier) error) error {
	return c.Snapshotter.Snapshot(ctx, func(q sqlstore.Querier) error { return fn(countingQuerier{q, c.rows}) })
}

func (c countingQuerier) Query(ctx context.Context, query string, args ...any) (sqlstore.Rows, error) {
	rows, err := c.Querier.Query(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	return countedRows{rows, c.rows}, nil
}

func (c countingQuerier) QueryRow(ctx context.Context, query string, args ...any) sqlstore.Row {
	return countedRow{c.Querier.QueryRow(ctx, query, args...), c.rows}
}

func (r countedRows) Next() bool {
	if !r.Rows.Next() {
		return false
	}
	r.rows.Add(1)
	return true
}

func (r countedRow) Scan(dest ...any) error {
	err := r.Row.Scan(dest...)
	if err == nil {
		r.rows.Add(1)
	}
	return err
}

func TestCreatesBesideAHungHypervisorReadNoMoreRows(t *testing.T) {
	// That a hypervisor which hangs, with 100 jobs waiting for it, slows nobody else was shown
	// in calls and places only: what is read for another's create might have grown with them.
	var rows atomic.Int64
	b := newGround(t)
	plain := b.store.Reads // the test's own looks do not count
	b.store.Reads.DB = counting{plain.DB, &rows}
	b.scan, b.sweep = time.Hour, time.Hour // what comes by the clock is no create's
	b.start()
	t.Cleanup(b.stop)
	b.register()
	quiet := b.id
	hung := newGround(t) // for its hypervisor alone
	b.simURL, hung.simURL = hung.simURL, b.simURL
	b.register()
	stuck := b.id

	const creates = 10
	read := func(cluster hcp.ClusterID) int64 {
		b.id = cluster
		before := rows.Load()
		for range creates {
			a := b.create("vm-" + b.ids.New(hcp.KindVM)[20:])
			b.eventually("the create succeeds", func() bool {
				job, err := plain.GetJob(context.Background(), "", a.Job)
				return err == nil && job.State == hcp.JobSucceeded
			})
		}
		return rows.Load() - before
	}
	read(quiet) // first uses of everything
	alone := read(quiet)
	b.must(hung.sim.Hang(context.Background(), simapi.OpClone, 0))
	t.Cleanup(func() { _, _ = hung.sim.Release(context.Background(), "") })
	b.id = stuck
	for range 100 {
		b.create("stuck-" + b.ids.New(hcp.KindVM)[20:])
	}
	b.eventually("all places of the hung one are taken", func() bool {
		c, err := hung.sim.Count(context.Background(), simapi.OpClone)
		return err == nil && c.Calls >= 8
	})
	b.eventually("their events are published", func() bool {
		since, err := plain.UnpublishedSince(context.Background())
		return err == nil && since.IsZero()
	})
	beside := read(quiet)
	t.Logf("%d creates read %d rows alone and %d beside the hung hypervisor", creates, alone, beside)
	// The publisher looks by the clock, too: some rows more or less. What grew with the 100
	// jobs would be hundreds.
	if beside > 2*alone {
		t.Errorf("%d creates read %d rows beside a hung hypervisor, alone %d", creates, beside, alone)
	}
}
