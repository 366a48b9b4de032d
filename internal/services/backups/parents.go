package backups

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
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
	b.TracksChanges, b.Compares = true, o.Spec.Verify || isComparisonDue(b.Disks, o.Job.Now)
	return err
}

func isComparisonDue(disks []hcp.BackupDisk, now time.Time) bool {
	return slices.ContainsFunc(disks, func(d hcp.BackupDisk) bool {
		return d.Parent.Point != "" && now.Sub(d.Parent.WholeAt) >= compareEvery
	})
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
		result := disk.Comparison
		if b.Compares && disk.Parent.Point != "" {
			result = cmp.Or(result, hcp.BackupSkipped)
		}
		if slices.Index(ranks, result) > slices.Index(ranks, worst) {
			worst = result
		}
	}
	return worst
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
