package databases

import (
	"cmp"
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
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
	var stored postgres.Repository
	if id := view.Labels[archiveLabel]; id != "" {
		a, err := kind.Get[ArchiveSpec, ArchiveStatus](ctx, d.Job.Store, d.Project, KindArchive, id)
		if err != nil || a.CreatedAt.After(lostUntil) { // It has nothing that could expire.
			return err
		}
		if stored, _, err = repositoryOf(ctx, d.Job, a, servicevms.SlotReadKey); err != nil {
			return err
		}
	}
	switch has := statusOf(witness); {
	case has.Bucket != stored.Bucket:
		return hcp.Errorf(hcp.CodeConflict, "archive_changed", "the members do not confirm that they use the archive that HCP shows").
			WithHint("create a new database archive for the database, and run reapply again; the earlier ones keep their backups")
	case has.RetentionDays > d.Spec.BackupRetentionDays:
		return hcp.Errorf(hcp.CodeConflict, "retention_shorter", "the members keep backups for %d days, and HCP would expire them after %d",
			has.RetentionDays, d.Spec.BackupRetentionDays).WithHint("raise backup_retention_days, and run reapply again")
	}
	return nil
}

// sendSpec also drops the tasks, which in a restored store may have ended long ago.
func sendSpec(ctx context.Context, d *Database) error {
	return role().Send(ctx, d.Job, d.ID, func(to *desired) {
		serving(d)(to)
		to.Config.Tasks = nil
	})
}
