package bulk

import (
	"cmp"
	"context"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// bulkItems admits the items of a bulk request. It treats a refusal as serve does for a whole request:
// the refusal is stored under the idempotency key and gets an audit row.
type bulkItems struct {
	c       *rest.Call
	mu      sync.Mutex
	refused []hcp.AuditRecord
}

func (b *bulkItems) Submit(ctx context.Context, r resource.Request) (hcp.Answer, error) {
	s, attempt := b.c.Server, &admission.Attempt{Request: r, In: b.c.Project}
	result := hcp.CodeInternal // It remains if admission panics.
	defer func() { b.auditRefusal(attempt, result) }()
	a, err := s.Admission.Admit(ctx, attempt)
	if err != nil && r.Key != nil && rest.IsFinalRefusal(rest.PublicError(b.c, err)) {
		accepted, storeErr := s.RefuseKey(ctx, *r.Key, persistence.Commit{})
		if err = cmp.Or(storeErr, err); accepted != nil {
			a, err = hcp.Answer{VM: accepted.VM, Job: accepted.Job}, nil
		}
	}
	if err != nil {
		err = rest.PublicError(b.c, err)
	}
	result = hcp.CodeOf(err)
	return a, err
}

func (b *bulkItems) auditRefusal(attempt *admission.Attempt, code hcp.Code) {
	if code == "" {
		return
	}
	item := b.c.Item(attempt.Call.RequestID)
	item.Target = attempt.LRN
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refused = append(b.refused, item.AuditRow(string(code), code.Entry().Status))
}
