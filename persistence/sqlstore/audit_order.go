package sqlstore

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// The audit log is indexed by time, which is its sequence unless the clock was set back. For that
// case, SQLite stores the rowid of the last row before each such step. The steps divide the log
// into segments, which are listed last to first, each by time. The segments cover all rowids, so
// every row is listed once even if a restore has renumbered the rows.
const (
	metaAuditSteps = "audit_clock_steps"
	// maxAuditSteps bounds the queries of one page. Older segments are merged.
	maxAuditSteps = 32
)

func auditSteps(ctx context.Context, q Querier) (steps []int64, err error) {
	text, err := meta(ctx, q, metaAuditSteps)
	if err == nil && text != "" && parse([]byte(text), &steps) != nil {
		return nil, damaged("list of clock steps", nil)
	}
	return steps, err
}

// AuditOrder is what SQLite's writer knows of the last segment of the audit log. A copy is kept
// only if its transaction commits.
type AuditOrder struct {
	isLoaded bool
	newest   int64 // the latest time in the segment
}

// BeforeAppend starts a new segment if the last one has a row from the future and the commit has none.
func (o *AuditOrder) BeforeAppend(ctx context.Context, q Querier, p *Prepared, now time.Time) error {
	if len(p.audit) == 0 || p.DryRun {
		return nil
	}
	if err := o.load(ctx, q); err != nil {
		return err
	}
	var latest int64
	for _, row := range p.audit {
		latest = max(latest, row.time)
	}
	if o.newest <= micros(now) || latest > micros(now) {
		o.newest = max(o.newest, latest)
		return nil
	}
	o.newest = latest
	return startAuditSegment(ctx, q)
}

func (o *AuditOrder) load(ctx context.Context, q Querier) error {
	if o.isLoaded {
		return nil
	}
	steps, err := auditSteps(ctx, q)
	if err != nil {
		return err
	}
	err = q.QueryRow(ctx, `select time from audit where +rowid > $1 order by time desc limit 1`, slices.Max(append(steps, 0))).Scan(&o.newest)
	if err != nil && err != ErrNoRows {
		return err
	}
	o.isLoaded = true
	return nil
}

func startAuditSegment(ctx context.Context, q Querier) error {
	steps, err := auditSteps(ctx, q)
	if err != nil {
		return err
	}
	var last int64
	if err := q.QueryRow(ctx, `select coalesce(max(rowid), 0) from audit`).Scan(&last); err != nil {
		return err
	}
	steps = append(slices.DeleteFunc(steps, func(row int64) bool { return row >= last }), last)
	text, err := render(steps[max(len(steps)-maxAuditSteps, 0):])
	if err != nil {
		return err
	}
	return putMeta(ctx, q, metaAuditSteps, text)
}

// ListAuditBySegment is ListAudit for SQLite.
func (r Reads) ListAuditBySegment(ctx context.Context, f persistence.AuditFilter) (list []hcp.AuditRecord, err error) {
	steps, err := auditSteps(ctx, r.DB)
	if err != nil {
		return nil, err
	}
	if len(steps) == 0 || checkPage(f.Page) != nil {
		return r.ListAudit(ctx, f)
	}
	bounds := slices.Concat([]int64{0}, steps, []int64{math.MaxInt64})
	segment := len(steps)
	if after := f.Page.After; after != nil {
		var row int64 // It stays 0 if retention has removed the row.
		err := r.DB.QueryRow(ctx, `select rowid from audit where time = $1 and id = $2`, micros(after.CreatedAt), after.ID).Scan(&row)
		if err != nil && err != ErrNoRows {
			return nil, err
		}
		segment, _ = slices.BinarySearch(steps, row)
	}
	for ; segment >= 0 && f.Page.Limit > 0; segment-- {
		var w where
		w.and("+rowid > ?", bounds[segment]) // The plus sign keeps SQLite on the index by time.
		w.and("+rowid <= ?", bounds[segment+1])
		rows, err := r.listAudit(ctx, w, f)
		if err != nil {
			return nil, err
		}
		list = append(list, rows...)
		f.Page = persistence.Page{Limit: f.Page.Limit - len(rows)}
	}
	return list, nil
}
