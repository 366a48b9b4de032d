package backups

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// compareEvery bounds how long a fault in the tracking of changes can go unnoticed.
const compareEvery = 30 * day

// chooseParents lets each disk be read as the changes since its latest backup in the repository. The driver decides
// whether it knows those.
func chooseParents(ctx context.Context, o *Backup) error {
	store, b := o.Job.Store, &o.Status.Private
	installation, _, err := persistence.ReadInstallation(ctx, store)
	if err != nil || !installation.FormatEnabled(hcp.FormatChangeTracking) {
		return err
	}
	var others []Backup
	repository, _, err := catalog.ReadRepository(ctx, store, b.Target, b.Project)
	if err == nil && !repository.IsDamaged() {
		others, err = backupsIn(ctx, store, o.Project, b.Target, b.Project)
	}
	for i, disk := range b.Disks {
		b.Disks[i].Parent = latestOf(others, *b, disk)
	}
	b.TracksChanges, b.Compares = true, o.Spec.Verify || isComparisonDue(b.Disks, o.Job.Now) || followsSkippedComparison(b.Disks, others)
	return err
}

func isComparisonDue(disks []hcp.BackupDisk, now time.Time) bool {
	return slices.ContainsFunc(disks, func(d hcp.BackupDisk) bool {
		return d.Parent.Point != "" && now.Sub(d.Parent.WholeAt) >= compareEvery
	})
}

// followsSkippedComparison reports whether the comparison of a disk's parent was skipped. That full read has proved nothing
// about the tracking, so it does not start another 30 days in which backups rely on it.
func followsSkippedComparison(disks []hcp.BackupDisk, others []Backup) bool {
	for _, o := range others {
		for _, d := range o.Status.Private.Disks {
			isParent := func(next hcp.BackupDisk) bool { return next.Parent.Point != "" && next.Parent.Snapshot == d.Snapshot }
			if resultOf(o.Status.Private.Backup, d) == hcp.BackupSkipped && slices.ContainsFunc(disks, isParent) {
				return true
			}
		}
	}
	return false
}

// resultOf returns the comparison of one of a backup's disks.
func resultOf(b hcp.Backup, disk hcp.BackupDisk) hcp.BackupComparison {
	if b.Compares && disk.Parent.Point != "" {
		return cmp.Or(disk.Comparison, hcp.BackupSkipped)
	}
	return disk.Comparison
}

// latestOf returns the disk in the latest usable backup that has it.
func latestOf(others []Backup, b catalog.StoredBackup, disk hcp.BackupDisk) (parent hcp.BackupParent) {
	var latest catalog.StoredBackup
	for _, o := range others {
		other := o.Status.Private
		if !o.Status.Usable || other.TakenAt.Before(latest.TakenAt) {
			continue
		}
		for _, d := range other.Disks {
			isSame := d.Volume == disk.Volume && (d.Volume != "" || other.VM != nil && b.VM != nil && other.VM.ID == b.VM.ID)
			if isSame && d.Point != "" && d.SizeGiB == disk.SizeGiB {
				latest, parent = other, hcp.BackupParent{Snapshot: d.Snapshot, Point: d.Point, WholeAt: cmp.Or(d.WholeAt, other.TakenAt)}
			}
		}
	}
	return parent
}

// comparisonOf returns the worst result among the disks of a backup.
func comparisonOf(b hcp.Backup) (worst hcp.BackupComparison) {
	ranks := []hcp.BackupComparison{"", hcp.BackupMatched, hcp.BackupSkipped, hcp.BackupDiffered}
	for _, disk := range b.Disks {
		if result := resultOf(b, disk); slices.Index(ranks, result) > slices.Index(ranks, worst) {
			worst = result
		}
	}
	return worst
}

// doubting is the origin of the update that marks a backup as doubted.
type doubting struct{}

// MarkDoubted shows the owners which backups a failed comparison has put in doubt, before they restore one.
func (s Service) MarkDoubted(ctx context.Context, r catalog.Repository) error {
	if len(r.Differing) == 0 {
		return nil
	}
	all, err := backupsIn(ctx, s.Store, r.Project(), r.Target, r.Name)
	for _, b := range all {
		isMarked := b.Status.Comparison == string(hcp.BackupDoubted)
		if isMarked || !isUsable(b) || b.Activity != "" || !r.MayLackChanges(b.Status.Private.Backup) {
			continue
		}
		update := resource.Request{Project: b.Project, Verb: resource.Update, Target: b.ID, Origin: doubting{}}
		if _, refusal := s.submit(ctx, journal.System, s.NewID(hcp.KindCommand), update); !isHeld(refusal) {
			err = errors.Join(err, refusal)
		}
	}
	return err
}

// forgetDifferences drops each finding whose full read and whose changes have all been deleted.
func forgetDifferences(r *catalog.Repository, remaining []Backup) {
	r.Differing = slices.DeleteFunc(r.Differing, func(wholeAt time.Time) bool {
		return !slices.ContainsFunc(remaining, func(o Backup) bool {
			b := o.Status.Private.Backup
			return b.TakenAt.Equal(wholeAt) || catalog.Repository{Differing: []time.Time{wholeAt}}.MayLackChanges(b)
		})
	})
}
