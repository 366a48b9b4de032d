package backups

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// run is one occasion on which a schedule backs up its sources. It is the origin of their requests.
type run struct {
	id          string
	isRequested bool // It was not due.
	lockDays    int
	isDryRun    bool
}

// source is a VM, a volume or a share to back up. Only those of a selector have a name.
type source struct{ vm, volume, share, name string }

func (s source) id() string { return s.vm + s.volume + s.share }

// started is the result of a run for one source.
type started struct {
	v1.StartedBackup
	err error
}

// patience is how late a run may be before an outage counts as its failure.
const patience = 10 * time.Minute

// runDue requests the backups of the latest run that is due. While a request has no result, that run stays due.
func (t *turn) runDue(ctx context.Context) error {
	now := t.Clock.Now()
	first, _ := time.Parse(time.RFC3339, t.Status.NextRun) // isDue has parsed it.
	due, next, err := t.Spec.latestDue(first, now)
	if err != nil {
		return err
	}
	r := run{id: timestamp(due)}
	results, err := t.start(ctx, r)
	if err != nil {
		return err
	}
	t.record(ctx, r, results)
	i := slices.IndexFunc(results, func(s started) bool { return mayPass(ctx, s.err) })
	if i < 0 {
		t.Status.NextRun, t.Status.Private.Stalled = timestamp(next), ""
		return nil
	}
	t.Status.NextRun, err = r.id, results[i].err
	if p := &t.Status.Private; p.Stalled != r.id && ctx.Err() == nil && (isHeld(err) || now.Sub(first) > patience) {
		p.Stalled, t.Status.LastError = r.id, "the run of "+r.id+" cannot start: "+hcp.AsError(err).Message
		t.publish(hcp.AsError(err))
	}
	return err
}

// RunNow runs a schedule, even a paused one, without changing when it is due. Calls with the same key are one run.
func (s Service) RunNow(ctx context.Context, schedule, key string, isDryRun bool) (result v1.ScheduleRun, err error) {
	var results []started
	r := run{id: "request " + key, isRequested: true, isDryRun: isDryRun}
	for isLost := true; isLost && err == nil; {
		isLost, err = s.withSchedule(ctx, schedule, func(t *turn) (err error) {
			if results, err = t.start(ctx, r); err == nil && slices.ContainsFunc(results, isAccepted) && !isDryRun {
				t.record(ctx, r, results)
			}
			return err
		})
	}
	for _, one := range results {
		if mayPass(ctx, one.err) || !slices.ContainsFunc(results, isAccepted) {
			return result, one.err
		} else if one.err != nil {
			one.Error = hcp.AsError(one.err).Message
		}
		result.Backups = append(result.Backups, one.StartedBackup)
	}
	return result, err
}

func isAccepted(s started) bool { return s.err == nil }

// record makes a run the current one, which follow then sees to its end.
func (t *turn) record(ctx context.Context, r run, results []started) {
	p := &t.Status.Private
	for _, s := range results {
		if mayPass(ctx, s.err) {
			continue
		}
		if p.Run != r.id {
			p.Run, p.Problems, p.IsOverQuota, p.IsFollowing = r.id, nil, false, true
		}
		if s.err == nil {
			t.Status.LastBackup = s.Backup
			continue
		}
		// A failed backup would otherwise hold the quota of every later run.
		p.IsOverQuota = p.IsOverQuota || hcp.IsCode(s.err, hcp.CodeQuotaExceeded)
		t.report(t.about(s.Source), hcp.AsError(s.err))
	}
}

// about returns the prefix of a problem of one source.
func (t *turn) about(source string) string {
	if len(t.Spec.Selector) == 0 || source == "" {
		return ""
	}
	return source + ": "
}

func (t *turn) start(ctx context.Context, r run) (results []started, _ error) {
	sources, err := t.sources(ctx)
	if err != nil {
		return nil, err
	}
	if len(sources) == 0 {
		noun := "VM"
		if t.Spec.SelectShares {
			noun = "share"
		}
		err := hcp.Errorf(hcp.CodeConflict, "no_source", "no %s has the labels of the selector", noun).
			WithHint("label a " + noun + ", or change the selector")
		return []started{{err: err}}, nil
	}
	all, err := t.backups(ctx)
	if err != nil {
		return nil, err
	}
	r.lockDays = t.Spec.LockDays
	target, err := findTarget(ctx, t.Store, t.Spec.Target) // Each request reports an error.
	if err == nil && r.lockDays > target.MaxLockDays() {   // A shorter lock is better than no backup.
		r.lockDays = target.MaxLockDays()
	}
	for _, s := range sources {
		own := slices.DeleteFunc(slices.Clone(all), func(b Backup) bool { return sourceOf(b) != s.id() || b.Status.Private.IsManual })
		results = append(results, t.startOne(ctx, r, s, own))
	}
	if r.lockDays < t.Spec.LockDays {
		results = append(results, started{err: hcp.Errorf(hcp.CodeConflict, "lock_too_long",
			"lock_days was cut to %d, which is the longest lock that the target allows", r.lockDays)})
	}
	return results, nil
}

func (t *turn) sources(ctx context.Context) (all []source, _ error) {
	if len(t.Spec.Selector) == 0 {
		return []source{{vm: t.Spec.VM, volume: string(t.Status.Private.Volume), share: t.Spec.Share}}, nil
	} else if t.Spec.SelectShares {
		return selectedShares(ctx, t.Store, t.Project, t.Spec.Selector)
	}
	var vms []hcp.VM
	err := eachVM(ctx, t.Store, persistence.VMFilter{Project: t.Project, Labels: t.Spec.Selector}, func(vm hcp.VM) { vms = append(vms, vm) })
	for _, vm := range slices.Backward(vms) {
		all = append(all, source{vm: string(vm.ID), name: vm.Name})
	}
	return all, err
}

// startOne requests the backup of a source, given those that the schedule has of it.
func (t *turn) startOne(ctx context.Context, r run, s source, own []Backup) (result started) {
	result.Source = s.name
	now := t.Clock.Now()
	result.Name = t.nameFor(s, r, now)
	switch i := slices.IndexFunc(own, func(b Backup) bool { return b.Status.Private.Run == r.id }); {
	case i >= 0 && r.isRequested: // The repeated request returns its job.
		result.Name = own[i].Name
	case i >= 0: // A due run can stay due for longer than its keys last.
		result.Backup = own[i].ID
		return result
	case slices.ContainsFunc(own, func(b Backup) bool { return b.State == hcp.ResourceCreating }):
		result.err = hcp.Errorf(hcp.CodeConflict, "job_running", "a run was skipped, because the previous backup had not finished")
		return result
	}
	spec := Spec{VM: s.vm, Volume: s.volume, Share: s.share, Target: t.Spec.Target, Verify: t.Spec.Verify}
	if r.lockDays > 0 {
		spec.LockedUntil = timestamp(now.Add(time.Duration(r.lockDays) * day))
	}
	body, _ := json.Marshal(struct { // Strings and bools always encode.
		Spec
		Name   string            `json:"name"`
		Labels map[string]string `json:"labels"`
	}{spec, result.Name, t.labels()})
	create := resource.Request{Verb: resource.Create, Body: body, Origin: r, DryRun: r.isDryRun}
	answer, err := t.request(ctx, s.id()+" at "+r.id, create)
	result.err = err
	if !r.isDryRun {
		result.Backup, result.JobID = string(answer.VM), answer.Job
	}
	return result
}

// nameFor ends with digits that tell apart runs in one minute, and schedules and VMs whose long names begin alike.
func (t *turn) nameFor(s source, r run, now time.Time) string {
	name, when := fmt.Sprintf("%.40s", t.Name), now.UTC().Format("20060102-1504")
	if s.name == "" && !r.isRequested {
		return name + "-" + when + "-" + t.ID[len(t.ID)-4:]
	} else if s.name != "" {
		name += fmt.Sprintf("-%.40s", s.name)
	}
	return fmt.Sprintf("%s-%s-%08x", name, when, crc32.ChecksumIEEE([]byte(t.ID+s.vm+s.share+r.id)))
}

// labels returns the schedule's labels and its ID, which replaces the last one if there is no room.
func (t *turn) labels() map[string]string {
	labels := map[string]string{ScheduleLabel: t.ID}
	for _, key := range slices.Sorted(maps.Keys(t.Labels)) {
		if key == ScheduleLabel {
			continue
		}
		if labels[key] = t.Labels[key]; hcp.CheckLabels(labels) != nil {
			delete(labels, key)
		}
	}
	return labels
}
