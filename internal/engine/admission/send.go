package admission

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// RepeatHint is the hint of an error after which the outcome of a request is unknown.
const RepeatHint = "retry with the same Idempotency-Key; the operation is applied only once"

// Send checks a command against freezes and policies and sends it to its owner. A refusal by the owner is an error.
// The owner writes the audit row of a command that it accepts.
func (s *Service) Send(ctx context.Context, a *Attempt, cmd hcp.Command) (answer hcp.Answer, err error) {
	if err := s.refuseFrozen(ctx, a, cmd); err != nil {
		return answer, err
	}
	if err := s.refuseRecentOptions(ctx, cmd.Put); err != nil {
		return answer, err
	}
	if err := s.refuseByPolicy(ctx, a, cmd); err != nil {
		return answer, err
	}
	if err := s.refuseAbandonedParent(ctx, cmd); err != nil {
		return answer, err
	}
	if err := s.refuseLockedRestart(ctx, cmd); err != nil {
		return answer, err
	}
	if err := s.awaitPendingBackups(ctx, a, cmd); err != nil {
		return answer, err
	}
	if cmd.Unreachable, err = s.isUnreachable(ctx, a, cmd); err != nil {
		return answer, err
	}
	if cmd.Create != nil {
		cmd.Create.CheckReferences = true
	}
	if hcp.IsID(hcp.KindVolume, string(cmd.VM)) && cmd.Job != "" && !IsQuestion(cmd.Verb) {
		cmd.Shown = s.volumeOfJob(ctx, cmd.Job)
	}
	return s.deliver(ctx, a, cmd)
}

// deliver sends a command to its owner without any check.
func (s *Service) deliver(ctx context.Context, a *Attempt, cmd hcp.Command) (answer hcp.Answer, err error) {
	cmd.ID, cmd.Call = hcp.CommandID(s.IDs.New(hcp.KindCommand)), a.Call
	cmd.Key, cmd.DryRun = a.Key, a.DryRun && !IsQuestion(cmd.Verb)
	if end, has := clock.EndOf(ctx, s.Clock); has {
		cmd.Deadline = end
	}
	if answer, err = s.Commander.Do(ctx, cmd); err != nil {
		a.Unknown = !IsQuestion(cmd.Verb) && !cmd.DryRun
		if ctx.Err() != nil {
			err = hcp.Errorf(hcp.CodeUnavailable, "timeout", "the request timed out").WithHint(RepeatHint).WithCause(err)
		}
		return answer, err
	}
	if answer.Fault != nil {
		e := answer.Fault.Error()
		if answer.Fault.Job != "" {
			e = e.WithDetail("job_id", string(answer.Fault.Job))
		}
		return answer, s.withBin(ctx, a, e)
	}
	return answer, nil
}

// isResource reports whether a command is for a resource of a registered kind.
func (s *Service) isResource(cmd hcp.Command) bool {
	_, is := s.Kinds.OfID(string(cmd.VM))
	return is
}

// IsQuestion names the verbs that change nothing, so that asking twice is no harm.
func IsQuestion(v hcp.Verb) bool {
	switch v {
	case hcp.VerbExplain, hcp.VerbClusterOrphans, hcp.VerbClusterInspect, hcp.VerbClusterLook, hcp.VerbClusterArtefact, hcp.VerbClusterSweep:
		return true
	case hcp.VerbClusterCheckMigration, hcp.VerbClusterCheckSource, hcp.VerbClusterCheckTarget, hcp.VerbClusterGPUs:
		return true
	case hcp.VerbClusterOrphanVolumes, hcp.VerbClusterCheckHA:
		return true
	case hcp.VerbClusterPruneImages, hcp.VerbClusterVolume, hcp.VerbClusterVerify: // They change nothing in the store, and are idempotent.
		return true
	}
	return v.ReadsVM()
}

// isUnreachable reports whether a command is for a VM whose cluster or host is unreachable. The VM's actor
// holds only the last known power state, so it needs this to agree with what a GET of the VM returns.
func (s *Service) isUnreachable(ctx context.Context, a *Attempt, cmd hcp.Command) (bool, error) {
	switch {
	case cmd.VM == "" || cmd.Create != nil || IsQuestion(cmd.Verb) || s.isResource(cmd):
		return false, nil
	case a.Found != nil && a.Found.VM.ID == cmd.VM:
		return !a.Found.Reachable(), nil
	}
	k, err := s.Store.GetVM(ctx, "", string(cmd.VM))
	return !k.Reachable(), err
}

// withBin says of a refusal by the quota how much of what is used lies in the project's
// recycle bin: it counts like machines that are off, and no list shows it unasked.
func (s *Service) withBin(ctx context.Context, a *Attempt, e *hcp.Error) error {
	resource, _ := e.Details["resource"].(string)
	if e.Code != hcp.CodeQuotaExceeded || a.In.ID == "" || resource == "" {
		return e
	}
	binned, err := s.Store.ListVMs(ctx, persistence.VMFilter{Project: a.In.ID, Lifecycle: hcp.LifecycleBinned, Page: persistence.Page{Limit: persistence.MaxLimit}})
	if err != nil {
		return e // the refusal stands without it
	}
	var inBin int64
	for _, k := range binned {
		if e.Details["scope"] != string(hcp.QuotaUser) || k.VM.Owner == a.Call.Actor {
			inBin += k.VM.Holds()[hcp.Resource(resource)]
		}
	}
	if inBin == 0 {
		return e
	}
	told := e.WithDetail("in_bin", inBin).WithHint("see hcpctl vm list --state binned, and empty the recycle bin with hcpctl vm delete ID --now")
	told.Message += fmt.Sprintf("; VMs in the recycle bin account for %d of the usage", inBin)
	return told
}
