package backups

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// upkeep is what a schedule does with its backups after a run.
type upkeep struct {
	expired, unverified []Backup
}

// sourceOf returns the ID of the VM, the volume or the share.
func sourceOf(b Backup) string {
	if p := b.Status.Private; p.VM != nil {
		return string(p.VM.ID)
	} else if len(p.Disks) > 0 {
		return cmp.Or(p.Disks[0].Share, string(p.Disks[0].Volume))
	}
	return ""
}

// timeOf places a backup in its source's history. A retry or an import creates it long before or after that time.
func timeOf(b Backup) time.Time { return cmp.Or(b.Status.Private.TakenAt, b.CreatedAt) }

// clockSkew is how far the clocks of nodes may differ.
const clockSkew = time.Minute

// isAhead reports whether a backup was made while the clock was wrong, so that it looks newer than it is.
func isAhead(b Backup, now time.Time) bool { return timeOf(b).After(now.Add(clockSkew)) }

// histories groups backups by source, the newest first. Those that somebody has given the schedule's label have a
// history of their own, so that they displace none of the schedule's.
func histories(all []Backup) (groups [][]Backup) {
	all = slices.DeleteFunc(slices.Clone(all), func(b Backup) bool { return b.Status.ReadOnly })
	slices.SortStableFunc(all, func(a, b Backup) int { return timeOf(b).Compare(timeOf(a)) })
	places := map[string]int{}
	for _, b := range all {
		key := fmt.Sprint(sourceOf(b), b.Status.Private.IsManual)
		if _, exists := places[key]; !exists {
			places[key], groups = len(groups), append(groups, nil)
		}
		groups[places[key]] = append(groups[places[key]], b)
	}
	return groups
}

// upkeep applies the retention and verify_days to each source. Only good backups count, so no failure displaces one.
// A failed backup is kept while it is the newest, and a damaged or doubtful one until that changes or somebody deletes it.
func (s ScheduleSpec) upkeep(all []Backup, in repositories, now time.Time, keepsLastFailure bool) (u upkeep) {
	for _, history := range histories(all) {
		var good []Backup
		for i, b := range history {
			if isGood(b, in.of(b)) && !isAhead(b, now) {
				good = append(good, b)
			} else if isLeftOver(b) && (i > 0 || !keepsLastFailure) && !isLocked(b, now) {
				u.expired = append(u.expired, b)
			}
		}
		if len(good) > 0 {
			s.keep(&u, good, now)
		}
	}
	return u
}

// isLeftOver reports whether a backup is what a failed create or delete has left. One that was spared after a restore of
// the store is not, even if it is damaged.
func isLeftOver(b Backup) bool {
	if b.State != hcp.ResourceError || b.Status.Usable {
		return false
	}
	return b.ObservedGeneration == 0 || b.HasFailedDelete() && (b.LastJob.Error == nil || b.LastJob.Error.Reason != "database_restored")
}

// keep decides about the good backups of one source.
func (s ScheduleSpec) keep(u *upkeep, good []Backup, now time.Time) {
	isKept := s.kept(good)
	// The margin lets a run that is a little earlier than the last one count as a day later.
	stale := now.Add(time.Hour - time.Duration(s.VerifyDays)*day)
	isFresh := func(b Backup) bool { return b.Status.Private.VerifiedFrom.After(stale) }
	needsProof := s.VerifyDays > 0 && !slices.ContainsFunc(good, isFresh)
	// Nothing but a newer verification replaces the last one, because the backups in between may share damage.
	if i := slices.IndexFunc(good, func(b Backup) bool { return b.Status.VerifiedAt != "" }); i >= 0 && !isKept[i] {
		isKept[i], needsProof = true, true
	}
	for i, b := range good {
		switch {
		case !isKept[i] && !isLocked(b, now):
			u.expired = append(u.expired, b)
		case i == 0 && needsProof, s.VerifyDays > 0 && !isFresh(b) && timeOf(b).Before(stale):
			u.unverified = append(u.unverified, b)
		}
	}
}

// kept applies the rules. It also keeps the last copy of each volume that has since left the VM, and of each boot disk
// that a rebuild has replaced.
func (s ScheduleSpec) kept(good []Backup) []bool {
	zone, _ := s.location() // Prepare has checked it.
	rules := []*struct {
		left   int
		period func(time.Time) string
		last   string
	}{
		{left: s.KeepDaily, period: func(t time.Time) string { return t.Format(time.DateOnly) }},
		{left: s.KeepWeekly, period: func(t time.Time) string { return fmt.Sprint(t.ISOWeek()) }},
		{left: s.KeepMonthly, period: func(t time.Time) string { return t.Format("2006-01") }},
	}
	isKept, hasCopy, hasBootDisk := make([]bool, len(good)), map[hcp.VolumeID]bool{}, map[int]bool{}
	for i, b := range good {
		isKept[i] = i < max(s.KeepLast, 1)
		for _, rule := range rules {
			if period := rule.period(timeOf(b).In(cmp.Or(zone, time.UTC))); rule.left > 0 && period != rule.last {
				isKept[i], rule.left, rule.last = true, rule.left-1, period
			}
		}
		for _, disk := range b.Status.Private.Disks {
			isKept[i], hasCopy[disk.Volume] = isKept[i] || !hasCopy[disk.Volume], true
		}
		if vm := b.Status.Private.VM; vm != nil {
			isKept[i], hasBootDisk[vm.Rebuilds] = isKept[i] || !hasBootDisk[vm.Rebuilds], true
		}
	}
	return isKept
}
