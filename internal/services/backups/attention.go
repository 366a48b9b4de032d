package backups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// unscannedGrace lets a scan that has met a lock or a short outage try again before it is reported.
const unscannedGrace = 2 * scanRetry

// Attention returns the entries of the system status about repositories and schedules.
func (s Service) Attention(ctx context.Context) (list []v1.Attention, _ error) {
	targets, err := backuptarget.List(ctx, s.Store)
	if err != nil || len(targets) == 0 {
		return nil, err
	}
	for _, t := range targets {
		all, err := persistence.ReadRecords[catalog.Repository](ctx, s.Store, catalog.RecordRepository, t.ID)
		if err != nil {
			return nil, err
		}
		list = append(list, troubleOf(t, all, s.Clock.Now())...)
	}
	failing, err := s.FailingSchedules(ctx)
	if len(failing) > 0 {
		list = append(list, v1.Attention{
			Severity: v1.HealthWarning, Reason: "backup_schedules_failing", Count: len(failing),
			Message: fmt.Sprintf("backup schedules whose last run had an error: %d", len(failing)),
			Hint:    "list them with hcpctl backup-target failing-schedules, and tell their projects",
		})
	}
	return list, err
}

func troubleOf(t backuptarget.Target, all []catalog.Repository, now time.Time) (list []v1.Attention) {
	unknown, gone := 0, 0
	for _, r := range all {
		unknown, gone = unknown+r.Unknown, gone+len(r.Gone)
		if len(r.Differing) > 0 {
			list = append(list, v1.Attention{
				Severity: v1.HealthCritical, Reason: "backup_changes_missed", Subject: t.Name, Count: len(r.Differing),
				Message: fmt.Sprintf("a full read has shown that backups in %s on %s since %s may lack changes",
					r.Name, t.Name, timestamp(slices.MinFunc(r.Differing, time.Time.Compare))),
				Hint: "find the backup whose comparison is differed, and proceed as docs/operators/libvirt-backups.md describes",
			})
		}
		switch {
		case r.IsMissing && r.NeedsKey:
			list = append(list, v1.Attention{
				Severity: v1.HealthCritical, Reason: "backup_key_mismatch", Subject: t.Name,
				Message: fmt.Sprintf("the key of the backups in %s on %s no longer opens that repository", r.Name, t.Name),
				Hint:    "put the repository's folder keys back from a copy, or check that the target's endpoint is the right one",
			})
		case r.IsMissing:
			list = append(list, v1.Attention{
				Severity: v1.HealthCritical, Reason: "backup_repository_missing", Subject: t.Name,
				Message: fmt.Sprintf("the backup repository %s is missing on %s", r.Name, t.Name),
				Hint:    "check the target's endpoint, or put the folder back; if it is lost, have the project verify its backups",
			})
		case r.IsDamaged():
			list = append(list, v1.Attention{
				Severity: v1.HealthCritical, Reason: "backup_repository_damaged", Subject: t.Name, Since: &r.DamagedAt,
				Message: fmt.Sprintf("the backup repository %s on %s is damaged", r.Name, t.Name),
				Hint: fmt.Sprintf("repair it as docs/operators/vm-backups.md describes, then run hcpctl backup-target check %s %s",
					t.Name, r.Name),
			})
		case r.ScanError != "" && now.Sub(r.UnscannedSince) > unscannedGrace:
			list = append(list, v1.Attention{
				Severity: v1.HealthWarning, Reason: "backup_scan_failing", Subject: t.Name, Since: &r.UnscannedSince,
				Message: fmt.Sprintf("the backup repository %s on %s cannot be scanned: %s", r.Name, t.Name, r.ScanError),
				Hint:    "its backups may not be restorable; remove the cause, and HCP scans it again within five minutes",
			})
		}
	}
	if gone > 0 {
		list = append(list, v1.Attention{
			Severity: v1.HealthWarning, Reason: "backups_gone", Subject: t.Name, Count: gone,
			Message: fmt.Sprintf("disks of backups that the database has and %s lacks: %d", t.Name, gone),
			Hint: "hcpctl backup-target repositories " + t.Name + " shows whose they are; put their files back and verify them, " +
				"or have the backups deleted or released",
		})
	}
	if unknown > 0 {
		list = append(list, v1.Attention{
			Severity: v1.HealthWarning, Reason: "backups_unknown", Subject: t.Name, Count: unknown,
			Message: fmt.Sprintf("backups on %s that the database does not have: %d", t.Name, unknown),
			Hint:    "find them with hcpctl backup-target repositories " + t.Name + ", and add them with hcpctl backup-target import",
		})
	}
	return list
}

// FailingSchedules returns the schedules of all projects that are not paused and have a last_error.
func (s Service) FailingSchedules(ctx context.Context) (failing []v1.FailingSchedule, _ error) {
	all, err := allSchedules(ctx, s.Store)
	for _, o := range all {
		if !o.Spec.Paused && o.Status.LastError != "" {
			failing = append(failing, v1.FailingSchedule{ID: o.ID, Name: o.Name, Project: o.Project, LastError: o.Status.LastError})
		}
	}
	return failing, err
}

// Repositories returns those that a target has now or that HCP has a record of, with the results of the last scan.
func (s Service) Repositories(ctx context.Context, target string) (views []v1.BackupRepository, _ error) {
	names, err := s.Vault.Names(ctx, target)
	records, readErr := readRepositories(ctx, s.Store)
	all, listErr := allBackups(ctx, s.Store)
	if err := cmp.Or(err, readErr, listErr); err != nil {
		return nil, err
	}
	for _, r := range records {
		if r.Target == target && (r.IsDamaged() || r.IsMissing) {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		r := records[catalog.Repository{Target: target, Name: name}.ID()]
		view := v1.BackupRepository{
			Name: string(name), DamagedAt: r.DamagedAt, Unknown: r.Unknown, GoneDisks: len(r.Gone), NeedsKey: r.NeedsKey, Missing: r.IsMissing,
		}
		if project, err := s.Store.GetRecord(ctx, persistence.RecordProject, string(cmp.Or(r.ImportedInto, name))); err == nil {
			view.Project = project.Name
		}
		for _, b := range all {
			if p := b.Status.Private; p.Target == target && p.Project == name {
				if view.Backups++; b.Status.ReadOnly {
					view.ReadOnly++
				}
			}
		}
		views = append(views, view)
	}
	return views, nil
}
