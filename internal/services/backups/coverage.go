package backups

import (
	"cmp"
	"context"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// grace is how long a scheduled run has to give a good backup.
	grace = 6 * time.Hour
	// recent is how old the last good backup of a VM without a schedule may be.
	recent = 7 * day
)

// Unprotected returns the VMs of all projects that have no recent good backup, those with a schedule first. maxAge
// replaces what their schedules promise, unless it is 0. It returns none in a cloud without a backup target.
func (s Service) Unprotected(ctx context.Context, maxAge time.Duration) (gaps []v1.UnprotectedVM, _ error) {
	if targets, err := backuptarget.List(ctx, s.Store); err != nil || len(targets) == 0 {
		return nil, err
	}
	all, backupsErr := allBackups(ctx, s.Store)
	in, repositoriesErr := readRepositories(ctx, s.Store)
	schedules, schedulesErr := allSchedules(ctx, s.Store)
	if err := cmp.Or(backupsErr, repositoriesErr, schedulesErr); err != nil {
		return nil, err
	}
	lastGood, byProject := map[string]time.Time{}, map[hcp.ProjectID][]Schedule{}
	for _, b := range all {
		if at := b.Status.Private.TakenAt; isGood(b, in.of(b)) && !isAhead(b, s.Clock.Now()) && at.After(lastGood[sourceOf(b)]) {
			lastGood[sourceOf(b)] = at
		}
	}
	for _, o := range schedules {
		byProject[o.Project] = append(byProject[o.Project], o)
	}
	err := eachVM(ctx, s.Store, persistence.VMFilter{}, func(vm hcp.VM) {
		if gap, isOverdue := gapOf(vm, lastGood[string(vm.ID)], byProject[vm.Project], s.Clock.Now(), maxAge); isOverdue {
			gaps = append(gaps, gap)
		}
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(gaps, func(a, b v1.UnprotectedVM) int {
		return cmp.Or(cmp.Compare(min(len(b.Schedule), 1), min(len(a.Schedule), 1)), a.LastGoodBackup.Compare(b.LastGoodBackup))
	})
	return gaps, nil
}

func gapOf(vm hcp.VM, lastGood time.Time, schedules []Schedule, now time.Time, maxAge time.Duration) (v1.UnprotectedVM, bool) {
	gap := v1.UnprotectedVM{ID: vm.ID, Name: vm.Name, Project: vm.Project, LastGoodBackup: lastGood}
	isLate := false
	for _, o := range schedules {
		if o.Spec.Paused || !o.Spec.covers(vm) {
			continue
		}
		due, err := o.Spec.next(slices.MaxFunc([]time.Time{lastGood, vm.CreatedAt, o.CreatedAt}, time.Time.Compare))
		if missed := err == nil && now.Sub(due) > grace; missed || gap.Schedule == "" {
			gap.Schedule, gap.LastError, isLate = o.Name, o.Status.LastError, missed
		}
	}
	if gap.Schedule != "" && maxAge == 0 {
		return gap, isLate
	}
	return gap, lastGood.Before(now.Add(-cmp.Or(maxAge, recent)))
}

func (s ScheduleSpec) covers(vm hcp.VM) bool {
	if s.SelectShares {
		return false
	}
	for key, value := range s.Selector {
		if has, exists := vm.Labels[key]; !exists || has != value {
			return false
		}
	}
	return len(s.Selector) > 0 || s.VM == string(vm.ID)
}
