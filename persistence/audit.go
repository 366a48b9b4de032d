package persistence

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// AuditTail is what the next seal of the audit log has to cover.
type AuditTail struct {
	Last  hcp.AuditHead // zero: there is no seal yet
	Marks []hcp.AuditMark
	// Batches name the groups of rows that the marks are from.
	Batches []string
}

// AuditChain is the chain of seals over the audit log. Rows are appended by commits,
// unsealed; whoever seals does so behind them, and no commit waits for it.
type AuditChain interface {
	// SignNotes gives the key by which the store proves which rows it appended and what was
	// in them, until a seal says so: one that is not in the store in clear. It is for
	// before the first row.
	SignNotes(ctx context.Context, key []byte) error
	// AuditTail reads rows that no seal covers, oldest first: whole groups, at least one,
	// until there are limit rows.
	AuditTail(ctx context.Context, limit int) (AuditTail, error)
	// SealAudit appends the seal and takes its batches off the tail. It is a Refusal of
	// kind version when the chain does not end where the seal begins: of two sealers
	// one comes too late.
	SealAudit(ctx context.Context, s hcp.AuditSeal, batches []string) error
	// AuditSeals reads seals above after, in order, each with its rows as they are now:
	// whole seals, at least one, until there are limit rows.
	AuditSeals(ctx context.Context, after int64, limit int) ([]hcp.SealedAudit, error)
	// SealBefore is the head of the last seal that, like all seals before it, was made before at.
	// It returns NOT_FOUND if there is none.
	SealBefore(ctx context.Context, at time.Time) (hcp.AuditHead, error)
	// CutAudit stores the cut and drops what it covers, in steps. A cut behind the one
	// that stands goes on with that one, so that a purge that died is finished.
	CutAudit(ctx context.Context, cut hcp.AuditCut) (rows int64, err error)
	// AuditSpan counts the log.
	AuditSpan(ctx context.Context) (AuditSpan, error)
}

// AuditSpan says how much of an audit log there is.
type AuditSpan struct {
	Cut      *hcp.AuditCut // nil: retention has dropped nothing
	Rows     int64
	Unsealed int64 // of Rows, those that wait for a seal
	Strays   int64 // of Rows, those that no commit appended
	Spoiled  int64 // notes of rows to seal that no commit wrote as they are
}
