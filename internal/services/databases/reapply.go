package databases

import (
	"cmp"
	"context"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

func reapplySteps() []step {
	return []step{
		{Name: "check_backups", Do: checkBackups},
		{Name: "send_settings", Do: sendSpec, Undo: revertParameters},
		group().Overrule(),
		{Name: "configure", Do: resume},
	}
}

// checkBackups keeps a restored store from ending the backups, or from expiring any that the members would have kept.
func checkBackups(ctx context.Context, d *Database) error {
	view, lookErr := servicevms.Look(ctx, d.Job.Store, d.ID, d.Job.Now)
	witness, lostUntil, err := view.LostChanges(ctx, d.Job.Store)
	if err := cmp.Or(lookErr, err); err != nil || lostUntil.IsZero() {
		return err
	}
	var stored contract.Repository
	if id := view.Labels[archiveLabel]; id != "" {
		a, err := kind.Get[ArchiveSpec, ArchiveStatus](ctx, d.Job.Store, d.Project, KindArchive, id)
		if err != nil || a.CreatedAt.After(lostUntil) { // It has nothing that could expire.
			return err
		}
		if stored, _, err = repositoryOf(ctx, d.Job, a, servicevms.SlotReadKey); err != nil {
			return err
		}
	}
	has, wanted := statusOf(witness), servicevms.Retention{Bucket: stored.Bucket, Days: d.Spec.BackupRetentionDays}
	return wanted.CheckKeeps(servicevms.Retention{Bucket: has.Bucket, Days: has.RetentionDays}, "database archive")
}

// sendSpec also drops the tasks, which in a restored store may have ended long ago.
func sendSpec(ctx context.Context, d *Database) error {
	return role().Send(ctx, d.Job, d.ID, func(to *desired) {
		serving(d)(to)
		to.Config.Tasks = nil
	})
}
