package api

import (
	"context"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// storeTrouble reports a database that rejects writes, with the cause.
func (s *Server) storeTrouble(ctx context.Context) []v1.Attention {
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

// withRestartHint replaces the advice to retry when only a restart makes the store accept writes.
func (s *Server) withRestartHint(c *call, e *hcp.Error) *hcp.Error {
	if e.Code != hcp.CodeUnavailable || !c.route.Mutates() || persistence.NeedsRestart(s.Store) == nil {
		return e
	}
	return hcp.Errorf(hcp.CodeUnavailable, "store_broken", "the database had a disk error and rejects writes until hcpd is restarted").
		WithHint("ask the operator to restart hcpd, then retry with the same Idempotency-Key").WithCause(e)
}
