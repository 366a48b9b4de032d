package backups

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

const reasonLocked = "backup_locked"

const day = 24 * time.Hour

// parseLock returns the zero time for no lock. A date means the start of that day in UTC.
func parseLock(text string) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if until, err := time.Parse(layout, text); err == nil || text == "" {
			return until.Truncate(time.Second), nil
		}
	}
	return time.Time{}, hcp.InvalidField("/locked_until", "invalid_time",
		"locked_until must be a date such as 2027-01-31, or a time such as 2027-01-31T12:00:00Z")
}

func (s Spec) lock() time.Time {
	until, _ := parseLock(s.LockedUntil) // Admit has parsed it.
	return until
}

// isLocked reports whether the store has a lock on the backup. One that was never completed has nothing to protect.
func isLocked(b Backup, now time.Time) bool {
	return b.ObservedGeneration > 0 && b.Spec.lock().After(now)
}

func lockedError(until time.Time) error {
	return hcp.Errorf(hcp.CodeConflict, reasonLocked, "the backup is locked until %s", timestamp(until)).
		WithHint("nobody can delete it or shorten its lock before then")
}

// checkLock validates a lock that a request sets or changes.
func checkLock(ctx context.Context, o *Backup, env kind.Env) error {
	until, was := o.Spec.lock(), time.Time{}
	if o.Stored != nil {
		was = o.Stored.lock()
	}
	switch {
	case until.Equal(was):
		return nil
	case until.Before(was) && was.After(env.Now):
		return lockedError(was)
	case until.IsZero():
		return nil
	case !until.After(env.Now):
		return hcp.InvalidField("/locked_until", "out_of_range", "locked_until must be in the future")
	}
	target, err := targetByID(ctx, env.Store, o.Status.Private.Target)
	if err != nil {
		return err
	}
	if until.After(env.Now.Add(time.Duration(target.MaxLockDays()) * day)) {
		return lockTooLong("/locked_until", target)
	}
	return catalog.RequireFormat(ctx, env.Store, hcp.FormatBackupRecovery, "backups cannot be locked")
}

func lockTooLong(field string, t backuptarget.Target) error {
	detail := fmt.Sprintf("the backup target %s allows locks of at most %d days", t.Name, t.MaxLockDays())
	return hcp.AsError(hcp.InvalidField(field, "lock_too_long", detail)).
		WithHint("choose a shorter lock, or ask the operator to raise the target's option max_lock_days")
}

// Guard refuses the delete of a locked or read-only backup. It stores a longer lock on the target before the update is
// accepted, so that the store never promises more than the target has, and likewise that the backup is kept.
func (s Service) Guard(ctx context.Context, r resource.Request, current, next resource.Resource) error {
	b, err := kind.Decode[Spec, Status](current)
	updated, nextErr := kind.Decode[Spec, Status](next)
	if err := cmp.Or(err, nextErr); err != nil {
		return err
	}
	if r.Verb == resource.Delete {
		return s.checkDeletable(ctx, b, r.Origin)
	}
	if r.DryRun || r.Origin != nil || b.State != hcp.ResourceActive {
		return nil
	}
	if isScheduled(updated) != isScheduled(b) {
		err = s.storeKept(ctx, updated)
	}
	until := updated.Spec.lock()
	if err != nil || !until.After(b.Spec.lock()) {
		return err
	}
	repository, err := s.Vault.Repository(ctx, b.Status.Private.Target, b.Status.Private.Project)
	if err != nil {
		return err
	}
	return repository.Ledger().Lock(ctx, b.ID, until)
}

// peekTimeout bounds how long a delete or a change of labels waits for the target.
const peekTimeout = 3 * time.Second

func (s Service) checkDeletable(ctx context.Context, b Backup, origin any) error {
	_, isRelease := origin.(release)
	switch {
	case b.Status.ReadOnly && isRelease:
		return nil
	case b.Status.ReadOnly:
		return readOnlyError()
	case isLocked(b, s.Clock.Now()):
		return lockedError(b.Spec.lock())
	}
	// A store that was restored may lack a lock or have a label again. If the target does not respond, the job looks again.
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()
	repository, err := s.Vault.Repository(ctx, b.Status.Private.Target, b.Status.Private.Project)
	if err == nil {
		err = checkUnprotected(ctx, repository, b, s.Clock.Now())
	}
	if isProtected(err) {
		return err
	}
	return nil
}

// checkUnprotected refuses the delete of a backup that the target knows to be locked, or kept despite its label.
func checkUnprotected(ctx context.Context, r backuptarget.Repository, b Backup, now time.Time) error {
	entries, err := r.Ledger().Entries(ctx)
	return cmp.Or(checkEntry(entries[b.ID], b, now), err)
}

func checkEntry(entry backuptarget.Entry, b Backup, now time.Time) error {
	switch {
	case entry.LockedUntil.After(now):
		return lockedError(entry.LockedUntil)
	case entry.IsKept && isScheduled(b):
		return keptError()
	}
	return nil
}

func isProtected(err error) bool {
	return backuptarget.HasReason(err, reasonLocked) || backuptarget.HasReason(err, reasonKept)
}

func readOnlyError() error {
	return hcp.Errorf(hcp.CodeConflict, "backup_read_only", "the backup was imported, and is read-only").
		WithHint("you can restore and verify it; to change or delete it, ask the operator to adopt it")
}
