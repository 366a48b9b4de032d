package api

import (
	"context"
	"net/http"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// do sends the command to its owner and turns what came back into the answer.
// Accepted, the audit row is in the actor's commit; a replay or a refusal leaves
// it to us.
func (s *Server) do(c *call, cmd hcp.Command) (hcp.Answer, error) {
	if err := s.refuseFrozen(c, cmd); err != nil {
		return hcp.Answer{}, err
	}
	if err := s.refuseByPolicy(c, cmd); err != nil {
		return hcp.Answer{}, err
	}
	var err error
	if cmd.Unreachable, err = c.isUnreachable(cmd); err != nil {
		return hcp.Answer{}, err
	}
	if cmd.Create != nil {
		cmd.Create.CheckReferences = true
	}
	cmd.ID = id[hcp.CommandID](s, hcp.KindCommand)
	cmd.Call = c.hcpCall()
	cmd.Key, cmd.DryRun = c.key, c.isDryRun && !isQuestion(cmd.Verb)
	changes := !isQuestion(cmd.Verb) && !cmd.DryRun
	if cmd.Key == nil && changes {
		cmd.Key = c.ownKey(string(cmd.ID))
	}
	if end, has := clock.EndOf(c.ctx, s.Clock); has {
		cmd.Deadline = end
	}
	c.suspendRead() // An unreachable node or hypervisor must not hold up other reads.
	a, err := s.Commander.Do(c.ctx, cmd)
	if err != nil {
		c.unknown = changes
		if c.ctx.Err() != nil {
			return a, hcp.Errorf(hcp.CodeUnavailable, "timeout", "the request timed out").
				WithHint(repeatHint).WithCause(err)
		}
		return a, err
	}
	if a.Fault != nil {
		e := a.Fault.Error()
		if a.Fault.Job != "" {
			e = e.WithDetail("job_id", string(a.Fault.Job))
		}
		return a, s.withBin(c, e)
	}
	if a.Replayed && s.isOwn(c) {
		a.Replayed = false
	}
	return a, nil
}

const repeatHint = "retry with the same Idempotency-Key; the operation is applied only once"

// isQuestion names the verbs that change nothing, so that asking twice is no harm.
func isQuestion(v hcp.Verb) bool {
	switch v {
	case hcp.VerbExplain, hcp.VerbClusterOrphans, hcp.VerbClusterInspect, hcp.VerbClusterLook, hcp.VerbClusterArtefact, hcp.VerbClusterSweep:
		return true
	case hcp.VerbClusterPruneImages: // It changes nothing in the store and carries its own dry run.
		return true
	}
	return false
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
