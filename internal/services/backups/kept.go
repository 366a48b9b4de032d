package backups

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const reasonKept = "backup_kept"

// isScheduled reports whether a backup's label subjects it to a schedule's retention.
func isScheduled(b Backup) bool { return hcp.IsID(hcp.IDKindOf(KindSchedule), b.Labels[ScheduleLabel]) }

// storeKept tells the target that a backup loses or gains a schedule's label, which a restore of the store would undo.
// The owner can keep a backup while the target is full or unreachable; the next scan then tells it.
func (s Service) storeKept(ctx context.Context, b Backup) error {
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()
	repository, err := s.Vault.Repository(ctx, b.Status.Private.Target, b.Status.Private.Project)
	if err == nil {
		err = repository.Ledger().SetKept(ctx, b.ID, !isScheduled(b))
	}
	if isScheduled(b) {
		return err
	}
	return nil
}

func keptError() error {
	return hcp.Errorf(hcp.CodeConflict, reasonKept, "the backup's label %s was removed before the database was restored", ScheduleLabel).
		WithHint("HCP removes the label again; after that, you can delete the backup")
}
