package databases

import (
	"cmp"
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// closingSteps put the last commit in the archive. The first flush leaves the database open if the archive does not work.
func closingSteps() []step {
	flush := func(isClosed bool) func(context.Context, *Database) error {
		return func(ctx context.Context, d *Database) error {
			if d.Status.Private.IsArchived { // An earlier delete may have removed the members.
				return nil
			}
			isFlushed, err := flushArchive(ctx, d.Job, d.ID, func(to *desired) {
				d.Status.Archive = to.Labels[archiveLabel]
				to.Config.IsClosed = isClosed && to.Config.Backups != nil
			})
			d.Status.Private.IsArchived = isClosed && isFlushed
			return err
		}
	}
	return []step{{Name: "flush_archive", Do: flush(false)}, {Name: "close", Do: flush(true)}, {Name: "record_archive", Do: awaitRecorded}}
}

// flushArchive is a step of a delete. It makes an edit, and ends when the archive, if any, has every commit so far.
func flushArchive(ctx context.Context, job *kind.Job, database string, edit func(*desired)) (isFlushed bool, _ error) {
	if isNeeded, err := servicevms.NeedsMembers(ctx, job); err != nil || !isNeeded {
		return false, err
	}
	if view, err := role().Change(ctx, job, database, edit); err != nil || view.Labels[archiveLabel] == "" {
		return false, err
	}
	err := runTask(ctx, job, database, contract.Task{Type: contract.TaskArchive})
	return err == nil, err
}

// awaitRecorded waits until the archive's observer has the last report, which goes with the members.
func awaitRecorded(ctx context.Context, d *Database) error {
	view, err := servicevms.Look(ctx, d.Job.Store, d.ID, d.Job.Now)
	if err != nil || view.Labels[archiveLabel] == "" || d.Job.Now.Sub(d.Job.Current().StartedAt) > 3*servicevms.ObserveEvery {
		return err
	}
	a, err := kind.Get[ArchiveSpec, ArchiveStatus](ctx, d.Job.Store, d.Project, KindArchive, view.Labels[archiveLabel])
	if err == nil && a.Status.RestorableUntil < restorableUntil(view.Leader()) {
		return kind.Pending{}
	}
	return nil // The interval is only informative.
}

// Guard refuses the deletes that would stall, or that a database's protection covers. It implements admission.Guard.
func (s Service) Guard(ctx context.Context, r resource.Request, current, _ resource.Resource) error {
	if r.Verb != resource.Delete || current.ObservedGeneration == 0 {
		return nil
	}
	o, err := kind.Decode[struct{ Database string }, struct{}](current)
	if err != nil {
		return err
	}
	d, err := kind.Get[Spec, Status](ctx, s.Store, current.Project, KindDatabase, cmp.Or(o.Spec.Database, o.ID))
	if hcp.IsCode(err, hcp.CodeNotFound) { // An archive outlives it.
		return nil
	}
	view, lookErr := servicevms.Look(ctx, s.Store, d.ID, s.Clock.Now())
	switch archive := view.Labels[archiveLabel]; {
	case cmp.Or(err, lookErr) != nil:
		return cmp.Or(err, lookErr)
	case d.Spec.DeletionProtection && (o.Kind == KindLogical || o.ID == archive):
		return hcp.Errorf(hcp.CodeConflict, "deletion_protected", "database %s has deletion protection enabled", d.Name).
			WithHint("disable its deletion_protection first")
	case r.Force, o.Kind == KindArchive:
		return nil
	case o.Kind == KindDatabase && (view.IsAhead() || archive == "" || d.Status.Private.IsArchived):
		return view.CheckDelete(ctx, s.Store)
	case o.Kind == KindDatabase && d.HasFailedUpdate(): // If the delete failed too, reopen would fail like the update.
		return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the last update of database %s has failed", d.Name).
			WithHint("correct or revert the update; or force the delete, which loses the commits that are not archived")
	case view.Leader().Name != "":
		return nil
	}
	return hcp.Errorf(hcp.CodeConflict, servicevms.ConditionNoPrimary, "database %s has no primary that could confirm the delete", d.Name).
		WithHint("wait until it is available, or force the delete; a forced delete of a database loses the commits that are not archived")
}
