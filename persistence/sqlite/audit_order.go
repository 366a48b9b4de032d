package sqlite

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// ListAudit lists rows in the order in which they were written, even if the clock was set back.
func (s *Store) ListAudit(ctx context.Context, f persistence.AuditFilter) ([]hcp.AuditRecord, error) {
	return s.ListAuditBySegment(ctx, f)
}
