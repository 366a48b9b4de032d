package api

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Audit says who writes the row of kind call when the call succeeds. A call that
// is refused, whatever it was, always leaves one, written here.
type Audit string

const (
	AuditNone  Audit = ""      // reads that succeed leave none
	AuditRead  Audit = "read"  // reads of the audit log or of a secret leave one
	AuditOwn   Audit = "own"   // the row is in the handler's own commit
	AuditActor Audit = "actor" // the row is in the commit of the actor that took the command
)

// auditRow describes the call with that result.
func (c *call) auditRow(result string, status int) hcp.AuditRecord {
	r := hcp.AuditRecord{
		ID: id[hcp.AuditID](c.s, hcp.KindAudit), Kind: hcp.AuditCall, Time: c.now(), Actor: c.identity.Subject, Claimed: c.claimed,
		Scope: c.identity.Scope, Action: string(c.route.Action), Target: c.target, Org: c.project.Org, Project: c.project.ID,
		Result: result, Status: status, RequestID: c.requestID, TraceID: c.traceID, Source: c.source, Auth: c.proof(), Reason: c.reason, Method: c.method, Path: c.path,
	}
	if r.Actor == "" {
		r.Actor = "anonymous"
	}
	if r.Target == "" {
		r.Target = c.path
	}
	if len(r.Path) > maxAuditPath {
		r.Path = r.Path[:maxAuditPath]
	}
	if len(r.Target) > maxAuditPath {
		r.Target = r.Target[:maxAuditPath]
	}
	return r
}

const maxAuditPath = 1024

// audit writes the row that nobody else has written. The answer waits for it: a
// refusal that was seen is on disk.
func (s *Server) audit(c *call, a answer, e *hcp.Error) {
	if c.audited || c.route.Action == "" {
		return
	}
	result := "ok"
	switch {
	case e != nil:
		result = string(e.Code)
	case a.replayed:
		result = "replayed"
	case c.route.Audit == AuditRead:
	default:
		return
	}
	status := a.status
	ctx, cancel := context.WithTimeout(s.calls, s.auditTime(e))
	defer cancel()
	if c.unknown { // accepted all the same, it has its row
		if has, err := s.leftRow(ctx, c); has && err == nil {
			return
		}
	}
	row := c.auditRow(result, status)
	if foldable(e) && s.floods.fold(row) {
		return
	}
	err := s.Store.Commit(ctx, persistence.Commit{Audit: []hcp.AuditRecord{row}, Events: c.refusalEvents(e)})
	if err != nil && !errors.Is(err, persistence.ErrUnknownOutcome) {
		c.isUnnoted = true
		s.Log.Error("failed to write an audit row", slog.String("request_id", string(c.requestID)), slog.String("result", result),
			slog.String("actor", c.identity.Subject), slog.String("status", strconv.Itoa(status)), slog.String("cause", err.Error()))
	}
}

// auditTime is how long the answer waits for its row. Where HCP itself is in
// trouble the store may be what hangs, and the caller must hear soon.
func (s *Server) auditTime(e *hcp.Error) time.Duration {
	if e != nil && e.Code == hcp.CodeUnavailable {
		return min(s.Limits.Command, 2*time.Second)
	}
	return s.Limits.Command
}
