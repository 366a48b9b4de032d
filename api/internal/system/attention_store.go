package system

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// storeTrouble reports a database that rejects writes, with the cause.
func storeTrouble(s *rest.Server, ctx context.Context) []v1.Attention {
	err := persistence.CheckWritable(ctx, s.Store)
	if err == nil {
		return nil
	}
	e := hcp.AsError(err)
	about := v1.Attention{Severity: v1.HealthCritical, Reason: "store_unwritable", Subject: "store",
		Message: "no changes can be saved: " + e.Message, Hint: e.Hint}
	if e.Err != nil {
		about.Message += ": " + e.Err.Error()
	}
	if about.Hint == "" {
		about.Hint = "check the database and its disk"
	}
	return []v1.Attention{about}
}

// auditTrouble says that rows are without the protection of a seal.
func (sys *system) auditTrouble() []v1.Attention {
	if sys.unsealed == nil {
		return nil
	}
	return []v1.Attention{{Severity: v1.HealthCritical, Reason: "audit_unsealed", Subject: "audit", Since: sys.unsealed,
		Message: "audit log rows are not being sealed, so tampering with them cannot be detected",
		Hint:    `search the hcpd log for "the audit log could not be sealed"`}}
}
