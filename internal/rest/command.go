package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

const repeatHint = admission.RepeatHint

// Do sends a command through admission to its owner.
func (s *Server) Do(c *Call, cmd hcp.Command) (hcp.Answer, error) {
	attempt := c.Attempt()
	if admission.IsQuestion(cmd.Verb) {
		attempt.Key = c.Key
	}
	c.SuspendRead() // An unreachable node or hypervisor must not hold up other reads.
	a, err := s.Admission.Send(c.Ctx, attempt, cmd)
	return c.NoteOutcome(attempt, a), err
}

// Attempt returns the call as admission takes it. Pass it to NoteOutcome afterwards.
func (c *Call) Attempt() *admission.Attempt {
	key := c.Key
	if key == nil && !c.IsDryRun {
		key = c.ownKey(c.Server.IDs.New(hcp.KindCommand))
	}
	return &admission.Attempt{In: c.Project, Found: c.foundVM,
		Request: resource.Request{Call: c.HCPCall(), Org: c.Project.Org, Project: c.Project.ID, Key: key, DryRun: c.IsDryRun, Ahead: c.ahead}}
}

// NoteOutcome keeps what the call's audit row needs, and returns the response as the caller should see it.
func (c *Call) NoteOutcome(attempt *admission.Attempt, a hcp.Answer) hcp.Answer {
	c.Target, c.unknown = cmp.Or(attempt.LRN, c.Target), c.unknown || attempt.Unknown
	a.Replayed = a.Replayed && !c.Server.isOwn(c)
	return a
}

// ownKey is the key of a call that brought none. A command may be delivered twice:
// whoever carries it repeats it when no answer comes. Its record makes the second
// delivery answer as the first. No caller can send such a key: theirs have no
// space.
func (c *Call) ownKey(id string) *hcp.IdempotencyKey {
	return &hcp.IdempotencyKey{
		Principal: c.Identity.Subject,
		Project:   c.Project.ID,
		Method:    c.method,
		Path:      c.resolvedPath(),
		Key:       "command " + id,
	}
}

// isOwn reports whether the effect that a replay answers with is this very call's:
// its first delivery was accepted and the answer was lost on the way. To the
// caller that is the first answer, and the audit row stands already.
func (s *Server) isOwn(c *Call) bool {
	if c.Key == nil {
		return true
	}
	is, err := s.leftRow(c.Ctx, c)
	return err == nil && is
}

// leftRow reports whether the call has an audit row of kind call.
func (s *Server) leftRow(ctx context.Context, c *Call) (bool, error) {
	rows, err := s.Store.ListAudit(ctx, persistence.AuditFilter{RequestID: c.RequestID, Kind: hcp.AuditCall, Page: persistence.Page{Limit: 1}})
	return len(rows) > 0, err
}

// Accepted passes the owner's answer on.
func (c *Call) Accepted(a hcp.Answer) Answer {
	c.Audited = c.Route.Audit == AuditActor && !a.Replayed
	out := Answer{Status: a.Status, Raw: a.Body, Replayed: a.Replayed}
	if a.Status == http.StatusAccepted {
		out.location = c.jobPath(a.Job)
	}
	return out
}

// Needs refuses a call before there is a job when the VM's cluster has none of the
// capabilities. It refuses only on a picture that it has just taken.
func (s *Server) Needs(c *Call, k hcp.Known, any ...hcp.Capability) (caps hcp.Capabilities, err error) {
	return s.Admission.RequireCapability(c.Ctx, k, any...)
}

// Accept sends a command that starts a job, and responds with that job.
func (s *Server) Accept(c *Call, cmd hcp.Command) (Answer, error) {
	a, err := s.Do(c, cmd)
	if err != nil {
		return Answer{}, err
	}
	return c.Accepted(a), nil
}

func UnmarshalAnswer(a hcp.Answer, v any) error {
	if err := json.Unmarshal(a.Body, v); err != nil {
		return hcp.Errorf(hcp.CodeInternal, "bad_answer", "the response from the owning node cannot be decoded").WithCause(err)
	}
	return nil
}
