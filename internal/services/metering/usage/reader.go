package usage

import (
	"context"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/metering"
	"github.com/lotuscloud/hcp/persistence"
)

// batchSize is about how many intervals of each month are read in one transaction.
const batchSize = 2000

// Query selects usage. An empty Org or Project does not filter.
type Query struct {
	Range
	Org     hcp.OrgID
	Project hcp.ProjectID
	Limit   int     // items on a page
	After   *Cursor // nil for the first page
}

// Cursor is where a page ended.
type Cursor struct {
	// Through and Settled are the meter's progress at the first page. Later pages keep it, so that all pages add up.
	Through, Settled time.Time

	Key string    // the sort key of a group, or the resource of an interval
	End time.Time // of an interval
}

// Reader reads usage from a store.
type Reader struct {
	Usage    persistence.UsageReports
	Progress func(context.Context) (metering.Coverage, error)
	// TakeTurn is called before each batch of a report, so that a long report delays other requests by one batch only.
	TakeTurn func() (release func(), err error)
}

// begin returns the progress that applies to a query, and the filter for the metered part of its range.
// The progress is read before the intervals, so they account for all time up to it.
func (r Reader) begin(ctx context.Context, q Query) (metering.Coverage, persistence.UsageFilter, error) {
	c, err := r.Progress(ctx)
	if q.After != nil && !q.After.Through.After(c.Through) { // The meter is behind the cursor only after a restore.
		c.Through, c.Settled = q.After.Through, q.After.Settled
	}
	span := q.metered(c)
	return c, persistence.UsageFilter{Org: q.Org, Project: q.Project, From: span.From, To: span.To}, err
}

// Report returns one page of groups, and the cursor of the next page if there is one.
//
// It reads the resources in batches, in the order of their IDs. Each batch is one snapshot, so an interval that the
// meter closes meanwhile is counted once. A page of resources reads only its own batches; other pages read them all.
func (r Reader) Report(ctx context.Context, q Query, by Grouping) (v1.UsageReport, *Cursor, error) {
	coverage, f, err := r.begin(ctx, q)
	if err != nil {
		return v1.UsageReport{}, nil, err
	}
	t := &totals{span: Range{f.From, f.To}, by: by, limit: q.Limit, groups: map[string]*group{}}
	if q.After != nil {
		t.after = q.After.Key
	}
	if by == ByResource {
		f.AfterResource = t.after
	}
	for more := f.From.Before(f.To); more; {
		if f.AfterResource, err = r.addBatch(ctx, f, t); err != nil {
			return v1.UsageReport{}, nil, err
		}
		more = f.AfterResource != "" && (by != ByResource || !t.hasMore())
	}
	groups, last := t.page()
	report := v1.UsageReport{UsageRange: q.view(coverage), GroupBy: string(by), Items: groups}
	if last == "" {
		return report, nil, nil
	}
	return report, &Cursor{Through: coverage.Through, Settled: coverage.Settled, Key: last}, nil
}

// addBatch adds the next batch to t. It returns the batch's last resource, which is empty for the last batch.
func (r Reader) addBatch(ctx context.Context, f persistence.UsageFilter, t *totals) (string, error) {
	release, err := r.TakeTurn()
	if err != nil {
		return "", err
	}
	defer release()
	if f.LastResource, err = r.Usage.UsageBatchEnd(ctx, f, batchSize); err != nil {
		return "", err
	}
	return f.LastResource, r.Usage.ScanUsage(ctx, f, func(u hcp.UsageInterval) error {
		t.add(&u)
		return nil
	})
}

// Intervals returns one page of the closed intervals that end in the range, and the cursor of the next page if there
// is one. The intervals are not clipped, so each belongs to exactly one of adjacent ranges.
func (r Reader) Intervals(ctx context.Context, q Query) (v1.UsageIntervals, *Cursor, error) {
	coverage, f, err := r.begin(ctx, q)
	if err != nil {
		return v1.UsageIntervals{}, nil, err
	}
	page := persistence.Page{Limit: q.Limit + 1}
	if q.After != nil {
		page.After = &persistence.Position{CreatedAt: q.After.End, ID: q.After.Key}
	}
	found, err := r.Usage.ListUsage(ctx, f, page)
	list := v1.UsageIntervals{UsageRange: q.view(coverage), Items: append([]hcp.UsageInterval{}, found[:min(len(found), q.Limit)]...)}
	if err != nil || len(found) <= q.Limit {
		return list, nil, err
	}
	last := found[q.Limit-1]
	return list, &Cursor{Through: coverage.Through, Settled: coverage.Settled, Key: last.Resource, End: last.End}, nil
}
