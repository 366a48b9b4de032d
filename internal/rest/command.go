package api

import (
	"cmp"
	"context"
	"net/http"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

const repeatHint = admission.RepeatHint

// do sends a command through admission to its owner.
func (s *Server) do(c *call, cmd hcp.Command) (hcp.Answer, error) {
	attempt := c.attempt()
	if admission.IsQuestion(cmd.Verb) {
		attempt.Key = c.key
	}
	c.suspendRead() // An unreachable node or hypervisor must not hold up other reads.
	a, err := s.Admission.Send(c.ctx, attempt, cmd)
	return c.noteOutcome(attempt, a), err
}

// attempt returns the call as admission takes it. Pass it to noteOutcome afterwards.
func (c *call) attempt() *admission.Attempt {
	key := c.key
	if key == nil && !c.isDryRun {
		key = c.ownKey(c.s.IDs.New(hcp.KindCommand))
	}
	return &admission.Attempt{In: c.project, Found: c.foundVM,
		Request: resource.Request{Call: c.hcpCall(), Org: c.project.Org, Project: c.project.ID, Key: key, DryRun: c.isDryRun, Ahead: c.ahead}}
}

// noteOutcome keeps what the call's audit row needs, and returns the response as the caller should see it.
func (c *call) noteOutcome(attempt *admission.Attempt, a hcp.Answer) hcp.Answer {
	c.target, c.unknown = cmp.Or(attempt.LRN, c.target), c.unknown || attempt.Unknown
	a.Replayed = a.Replayed && !c.s.isOwn(c)
	return a
}

// ownKey is the key of a call that brought none. A command may be delivered twice:
// whoever carries it repeats it when no answer comes. Its record makes the second
// delivery answer as the first. No caller can send such a key: theirs have no
// space.
func (c *call) ownKey(id string) *hcp.IdempotencyKey {
	return &hcp.IdempotencyKey{Principal: c.identity.Subject, Project: c.project.ID, Method: c.method, Path: c.resolvedPath(), Key: "command " + id}
}

// isOwn reports whether the effect that a replay answers with is this very call's:
// its first delivery was accepted and the answer was lost on the way. To the
// caller that is the first answer, and the audit row stands already.
func (s *Server) isOwn(c *call) bool {
	if c.key == nil {
		return true
	}
	is, err := s.leftRow(c.ctx, c)
	return err == nil && is
}

// leftRow reports whether the call has an audit row of kind call.
func (s *Server) leftRow(ctx context.Context, c *call) (bool, error) {
	rows, err := s.Store.ListAudit(ctx, persistence.AuditFilter{RequestID: c.requestID, Kind: hcp.AuditCall, Page: persistence.Page{Limit: 1}})
	return len(rows) > 0, err
}

// accepted passes the owner's answer on.
func (c *call) accepted(a hcp.Answer) answer {
	c.audited = c.route.Audit == AuditActor && !a.Replayed
	out := answer{status: a.Status, raw: a.Body, replayed: a.Replayed}
	if a.Status == http.StatusAccepted {
		out.location = c.jobPath(a.Job)
	}
	return out
}
