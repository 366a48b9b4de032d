package admission

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// refuseFrozen refuses a command that a freeze covers. A node that has not heard
// of the freeze yet may accept it: then its job is held. To look, to cancel and to
// end a job goes on.
func (s *Service) refuseFrozen(ctx context.Context, a *Attempt, cmd hcp.Command) error {
	kind, covered := freezable(cmd.Verb)
	if !covered {
		return nil
	}
	standing, err := s.Catalog.StandingFreezes(ctx)
	if err != nil || len(standing) == 0 {
		return err
	}
	project, err := s.projectOf(ctx, a, cmd)
	if err != nil {
		return err
	}
	if f := standing.Of(cmd.Cluster, project, kind); f != nil {
		return f.Refusal()
	}
	return nil
}

// refuseResourceFrozen refuses a change of a resource in observe mode, or under a global or project freeze.
func (s *Service) refuseResourceFrozen(ctx context.Context, project hcp.ProjectID, kind hcp.JobKind) error {
	standing, err := s.Catalog.StandingFreezes(ctx)
	return cmp.Or(resourceRefusal(standing.Of("", project, kind)), err)
}

// refuseRevocationFrozen is refuseResourceFrozen for a request that kind.Kind.Revokes. Observe mode allows that,
// because a restore brings back the subscriptions, keys and schedules that were deleted after the backup.
func (s *Service) refuseRevocationFrozen(ctx context.Context, project hcp.ProjectID, kind hcp.JobKind) error {
	standing, err := s.Catalog.StandingFreezes(ctx)
	standing = slices.DeleteFunc(slices.Clone(standing), func(f hcp.Freeze) bool { return f.Observe })
	return cmp.Or(resourceRefusal(standing.Of("", project, kind)), err)
}

func resourceRefusal(f *hcp.Freeze) error {
	if f == nil {
		return nil
	}
	refusal := f.Refusal()
	if f.Scope == hcp.FreezeAll && !f.Observe {
		refusal.Message = "the operator has frozen all operations" // The usual message speaks only of VMs.
	}
	return refusal
}

// freezable reports whether a freeze stops the verb, and of what kind its job is;
// what a retry repeats is known to the job's owner, who holds it.
func freezable(v hcp.Verb) (kind hcp.JobKind, is bool) {
	switch v {
	case hcp.VerbCreate:
		return hcp.JobCreate, true
	case hcp.VerbStart:
		return hcp.JobStart, true
	case hcp.VerbStop:
		return hcp.JobStop, true
	case hcp.VerbReboot:
		return hcp.JobReboot, true
	case hcp.VerbDelete:
		return hcp.JobDelete, true
	case hcp.VerbAdopt, hcp.VerbRebind:
		return hcp.JobAdopt, true
	case hcp.VerbUnmanage:
		return hcp.JobUnmanage, true
	case hcp.VerbResize, hcp.VerbSnapshot, hcp.VerbRevert, hcp.VerbDeleteSnapshot, hcp.VerbPause, hcp.VerbSuspend, hcp.VerbResume:
		return hcp.JobKind(v), true
	case hcp.VerbAddNIC, hcp.VerbRemoveNIC, hcp.Verb(hcp.JobClone), hcp.VerbRebuild, hcp.VerbInsertISO, hcp.VerbEjectISO, hcp.VerbCapture:
		return hcp.JobKind(v), true
	case hcp.VerbMigrate, hcp.VerbSetSecurityGroups, hcp.VerbBackup, hcp.VerbRestoreInPlace:
		return hcp.JobKind(v), true
	case hcp.VerbMigrateDisk, hcp.VerbMigrateVolume, hcp.VerbSetHA:
		return hcp.JobKind(v), true
	case hcp.VerbMove, hcp.VerbConfirmMove, hcp.VerbRollBackMove:
		return hcp.JobKind(v), true
	case hcp.VerbRetry, hcp.VerbRetryUndo:
		return "", true
	}
	return "", false
}

// projectOf is the project that a command works in; an operator's call names none.
func (s *Service) projectOf(ctx context.Context, a *Attempt, cmd hcp.Command) (hcp.ProjectID, error) {
	switch {
	case cmd.Create != nil:
		return cmd.Create.VM.Project, nil
	case a.In.ID != "":
		return a.In.ID, nil
	}
	if s.isResource(cmd) {
		job, err := s.Store.GetJob(ctx, "", cmd.Job)
		return job.Project, err
	}
	k, err := s.Store.GetVM(ctx, "", string(cmd.VM))
	return k.VM.Project, err
}
