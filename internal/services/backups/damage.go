package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// repositories has the records of repositories, by their ID.
type repositories map[string]catalog.Repository

func readRepositories(ctx context.Context, store persistence.Store) (repositories, error) {
	all, err := persistence.ReadRecords[catalog.Repository](ctx, store, catalog.RecordRepository, "")
	byID := repositories{}
	for _, r := range all {
		byID[r.ID()] = r
	}
	return byID, err
}

func (all repositories) of(b Backup) catalog.Repository {
	return all[catalog.Repository{Target: b.Status.Private.Target, Name: b.Status.Private.Project}.ID()]
}

// isGood reports whether a backup can be relied on.
func isGood(b Backup, r catalog.Repository) bool {
	return isIntact(b, r) && len(b.Status.KeyMissing) == 0 && !r.MayLackChanges(b.Status.Private.Backup)
}

// isIntact reports whether the data of a backup is whole. In a damaged repository, it must have been verified since.
func isIntact(b Backup, r catalog.Repository) bool {
	p := b.Status.Private
	return isUsable(b) && !r.IsMissing && !r.CannotRestore(p.Backup) && (!r.IsDamaged() || p.VerifiedFrom.After(r.DamagedAt))
}

func isUsable(b Backup) bool { return b.State == hcp.ResourceActive && b.Status.Usable }

// VerifyDoubtful verifies the backups of a repository that are listed as usable but are not known to be good. Those
// with an unreadable disk begin at once, which withdraws them. The others take turns, the newest first.
func (s Service) VerifyDoubtful(ctx context.Context, r catalog.Repository) (err error) {
	if r.IsMissing || !r.IsDamaged() && len(r.Unreadable)+len(r.Gone) == 0 {
		return nil
	}
	all, err := backupsIn(ctx, s.Store, r.Project(), r.Target, r.Name)
	if slices.ContainsFunc(all, func(b Backup) bool { return showsNewDamage(b, r) }) {
		r.DamagedAt = s.Clock.Now()
		err = catalog.UpdateRepository(ctx, s.Store, r.Target, r.Name, func(stored *catalog.Repository) { stored.DamagedAt = r.DamagedAt })
	}
	isBusy := slices.ContainsFunc(all, isBeingVerified)
	for _, b := range all {
		isUnreadable := r.CannotRestore(b.Status.Private.Backup)
		if !isUsable(b) || isIntact(b, r) || isBeingVerified(b) || isBusy && !isUnreadable {
			continue
		}
		// One that an outage has kept from its result is repeated after an hour.
		occasion := fmt.Sprint(b.ID, isUnreadable, r.DamagedAt.UnixNano(), b.Status.VerifiedAt, s.Clock.Now().Truncate(time.Hour).Unix())
		answer, refusal := s.submit(ctx, journal.System, occasion, resource.Request{Project: b.Project, Verb: verbVerify, Target: b.ID})
		if isBusy = isBusy || refusal == nil && !answer.Replayed; !isHeld(refusal) {
			err = errors.Join(err, refusal)
		}
	}
	return err
}

// showsNewDamage reports whether a damaged backup was made or verified after the last damage was found. The verifications
// since then prove nothing any more.
func showsNewDamage(b Backup, r catalog.Repository) bool {
	p := b.Status.Private
	isNewer := p.VerifiedFrom.After(r.DamagedAt) || b.State == hcp.ResourceCreating && p.TakenAt.After(r.DamagedAt)
	return r.IsDamaged() && isNewer && slices.ContainsFunc(r.Unreadable, isOf(p.Backup))
}

func isBeingVerified(b Backup) bool { return b.Activity.Word() == verbVerify }

// forgetDamage removes a backup's snapshots from the unreadable ones, because they were read or deleted.
func forgetDamage(ctx context.Context, store persistence.Store, b hcp.Backup) error {
	return catalog.UpdateRepository(ctx, store, b.Target, b.Project, func(r *catalog.Repository) {
		r.Unreadable, r.Gone = slices.DeleteFunc(r.Unreadable, isOf(b)), slices.DeleteFunc(r.Gone, isOf(b))
	})
}

// forgetFindings is forgetDamage for a backup that is gone.
func forgetFindings(ctx context.Context, o Backup) error {
	store, b := o.Job.Store, o.Status.Private.Backup
	if err := forgetDamage(ctx, store, b); err != nil {
		return err
	}
	r, _, err := catalog.ReadRepository(ctx, store, b.Target, b.Project)
	if err != nil || len(r.Differing) == 0 {
		return err
	}
	all, err := backupsIn(ctx, store, o.Project, b.Target, b.Project)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(all, func(other Backup) bool { return other.ID == o.ID })
	return catalog.UpdateRepository(ctx, store, b.Target, b.Project, func(r *catalog.Repository) { forgetDifferences(r, others) })
}

// forgetGone drops each missing snapshot that no backup has, such as a parent that was deleted just before a comparison read it.
func forgetGone(r *catalog.Repository, remaining []Backup) {
	r.Gone = slices.DeleteFunc(r.Gone, func(snapshot string) bool {
		return !slices.ContainsFunc(remaining, func(b Backup) bool { return isOf(b.Status.Private.Backup)(snapshot) })
	})
}

func isOf(b hcp.Backup) func(snapshot string) bool {
	return func(snapshot string) bool {
		return slices.ContainsFunc(b.Disks, func(d hcp.BackupDisk) bool { return d.Snapshot == snapshot })
	}
}
