package sqlstore

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// ListAudit walks the index of the request, of the project, or of all.
func (r Reads) ListAudit(ctx context.Context, f persistence.AuditFilter) ([]hcp.AuditRecord, error) {
	return r.listAudit(ctx, where{}, f)
}

func (r Reads) listAudit(ctx context.Context, w where, f persistence.AuditFilter) ([]hcp.AuditRecord, error) {
	if err := checkPage(f.Page); err != nil {
		return nil, err
	}
	w.equal("project", string(f.Project))
	w.equal("actor", f.Actor)
	w.equal("action", f.Action)
	w.equal("kind", string(f.Kind))
	w.equal("request_id", string(f.RequestID))
	if !f.Since.IsZero() {
		w.and("time >= ?", micros(f.Since))
	}
	if !f.Until.IsZero() {
		w.and("time < ?", micros(f.Until))
	}
	rest := sortingOf(persistence.NewestFirst, "time", "", "id").page(&w, f.Page)
	rows, err := r.DB.Query(ctx, `select body from audit`+rest, w.args...)
	return collect(rows, err, func(rows Rows) (hcp.AuditRecord, error) {
		var a hcp.AuditRecord
		var body []byte
		if err := rows.Scan(&body); err != nil {
			return a, err
		}
		if err := parse(body, &a); err != nil {
			return a, damaged("audit row", err)
		}
		return a, nil
	})
}
