package rest

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"time"

	"github.com/gofiber/fiber/v2"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/scalar"
	"github.com/lotuscloud/hcp/persistence"
)

// Audit says who writes the row of kind call when the call succeeds. A call that
// is refused, whatever it was, always leaves one, written here.
type Audit string

const (
	AuditNone  Audit = ""      // reads that succeed leave none, except with Deps.AuditReads
	AuditRead  Audit = "read"  // reads of the audit log or of a secret leave one
	AuditOwn   Audit = "own"   // the row is in the handler's own commit
	AuditActor Audit = "actor" // the row is in the commit of the actor that took the command
)

// AuditRow describes the call with that result.
func (c *Call) AuditRow(result string, status int) hcp.AuditRecord {
	r := hcp.AuditRecord{
		ID:        NewID[hcp.AuditID](c.Server, hcp.KindAudit),
		Kind:      hcp.AuditCall,
		Time:      c.Now(),
		Actor:     c.Identity.Subject,
		Claimed:   c.Claimed,
		Scope:     c.Identity.Scope,
		Action:    string(c.Route.Action),
		Target:    c.Target,
		Org:       c.Project.Org,
		Project:   c.Project.ID,
		Result:    result,
		Status:    status,
		RequestID: c.RequestID,
		TraceID:   c.TraceID,
		Source:    c.Source,
		Auth:      c.proof(),
		Reason:    c.Reason,
		Method:    c.method,
		Path:      c.Path,
		DryRun:    c.IsDryRun || c.asksForDryRun,
	}
	if r.Actor == "" {
		r.Actor = "anonymous"
	}
	if r.Target == "" {
		r.Target = c.Path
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
func (s *Server) audit(c *Call, a Answer, e *hcp.Error) {
	if c.Audited || c.Route.Action == "" {
		return
	}
	result := "ok"
	switch {
	case c.Route.IsDataPlane && !c.isDenied(e):
		return
	case e != nil:
		result = string(e.Code)
	case a.Replayed:
		result = "replayed"
	case c.Route.Audit == AuditRead:
	case s.AuditReads && !c.Route.Mutates() && c.Identity.Subject != "":
	default:
		return
	}
	status := a.Status
	ctx, cancel := context.WithTimeout(s.Calls, s.auditTime(e))
	defer cancel()
	if c.unknown { // accepted all the same, it has its row
		if has, err := s.leftRow(ctx, c); has && err == nil {
			return
		}
	}
	row := c.AuditRow(result, status)
	if foldable(e) && s.floods.fold(row) {
		return
	}
	err := s.Store.Commit(ctx, persistence.Commit{Audit: []hcp.AuditRecord{row}, Events: c.refusalEvents(e)})
	if err != nil && !errors.Is(err, persistence.ErrUnknownOutcome) {
		c.isUnnoted = true
		s.Log.Error("failed to write an audit row", slog.String("request_id", string(c.RequestID)), slog.String("result", result),
			slog.String("actor", c.Identity.Subject), slog.String("status", strconv.Itoa(status)), slog.String("cause", err.Error()))
	}
}

// isDenied reports whether the caller has been refused access. One without a role in a project is told that it does not exist.
func (c *Call) isDenied(e *hcp.Error) bool {
	return e != nil && (c.Project.ID == "" || e.Code == hcp.CodeForbidden || e.Code == hcp.CodeNotFound && !c.Grants.Allow(c.Route.Action))
}

// auditDisclosure stores the row of a response that has a secret. The response must not be sent if that fails.
func (s *Server) auditDisclosure(c *Call, a Answer) error {
	ctx, cancel := context.WithTimeout(s.Calls, s.Limits.Command)
	defer cancel()
	if err := s.Store.Commit(ctx, persistence.Commit{Audit: []hcp.AuditRecord{c.AuditRow("ok", a.Status)}}); err != nil {
		c.Audited = errors.Is(err, persistence.ErrUnknownOutcome)
		return hcp.Errorf(hcp.CodeUnavailable, "audit_unavailable", "the request could not be audited, so its result is withheld").
			WithHint("retry later; if it keeps failing, ask the operator to check hcpctl system status").WithRetryAfter(time.Second).WithCause(err)
	}
	c.Audited = true
	return nil
}

// auditTime is how long the answer waits for its row. Where HCP itself is in
// trouble the store may be what hangs, and the caller must hear soon.
func (s *Server) auditTime(e *hcp.Error) time.Duration {
	if e != nil && e.Code == hcp.CodeUnavailable {
		return min(s.Limits.Command, 2*time.Second)
	}
	return s.Limits.Command
}

// proof says how the caller proved who it is, or tried to: see hcp.AuditRecord.
func (c *Call) proof() string {
	switch {
	case c.Identity.Method != "" && c.isEmergency:
		return c.Identity.Method + "+break_glass"
	case c.Identity.Method != "":
		return c.Identity.Method
	case c.signature() != nil:
		return methodAccessKey
	case c.HTTP.Get(fiber.HeaderAuthorization) == "":
		return "none"
	}
	return "token"
}

// Instant reads a time in RFC 3339; absent it is zero.
func (c *Call) Instant(name string) (time.Time, error) {
	v := c.Query.Get(name)
	if v == "" {
		return time.Time{}, nil
	}
	t, err := scalar.Time(v)
	if err != nil {
		return t, BadQuery(name, "malformed", err.Error())
	}
	return t.UTC(), nil
}

// refusalEvents are what a refusal tells more people than its caller: that a quota
// is used up.
func (c *Call) refusalEvents(e *hcp.Error) []hcp.Event {
	q := hcp.ShortfallOf(e)
	if q == nil || c.Project.ID == "" || c.IsDryRun {
		return nil
	}
	return []hcp.Event{{
		ID:      NewID[hcp.EventID](c.Server, hcp.KindEvent),
		Type:    hcp.EventQuotaExceeded,
		Subject: hcp.LRNOf("project", string(c.Project.ID)),
		Actor:   c.Identity.Subject,
		Time:    c.Now(),
		TraceID: c.TraceID,
		Org:     c.Project.Org,
		Project: c.Project.ID,
		Owner:   c.Identity.Subject,
		Data:    hcp.EventData{Name: c.Project.Name, Code: e.Code, Quota: q},
	}}
}
