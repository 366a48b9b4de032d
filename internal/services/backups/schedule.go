package backups

import (
	"context"
	"errors"
	"maps"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// ScheduleLabel is the label whose value is the ID of the schedule that created a backup and will delete it.
const ScheduleLabel = "backup-schedule"

// ScheduleSpec is what users set.
type ScheduleSpec struct {
	VM       string            `json:"vm,omitempty" ref:"vm" edge:"connected_to" kind:"column" doc:"The VM to back up, with its attached volumes"`
	Volume   string            `json:"volume,omitempty" names:"volume,volume_id" kind:"column" doc:"The name or ID of a volume to back up instead"`
	Share    string            `json:"share,omitempty" ref:"share" edge:"backs_up" kind:"column" doc:"A share to back up instead"`
	Selector map[string]string `json:"selector,omitempty" kind:"column" doc:"Back up every VM that has all these labels instead"`

	SelectShares bool `json:"select_shares,omitempty" doc:"Apply the selector to shares instead of VMs"`

	Target      string `json:"target,omitempty" doc:"The backup target. Defaults to the cloud's default target"`
	Verify      bool   `json:"verify,omitempty" doc:"Read each backup back before it counts as usable"`
	VerifyDays  int    `json:"verify_days,omitempty" minimum:"0" maximum:"3650" doc:"Verify the backups again after this many days"`
	LockDays    int    `json:"lock_days,omitempty" minimum:"0" maximum:"36500" doc:"Lock each new backup for this many days"`
	Cron        string `json:"cron,omitempty" kind:"column,default=0 2 * * *" maxLength:"200" doc:"The minute, hour, day of the month, month and day of the week, at most hourly. Defaults to 02:00 every day"`
	TimeZone    string `json:"time_zone,omitempty" kind:"default=UTC" maxLength:"64" doc:"The IANA time zone of cron and of the retention's days. Defaults to UTC"`
	KeepLast    int    `json:"keep_last,omitempty" kind:"column,default=7" minimum:"0" maximum:"1000" doc:"How many of the newest backups to keep. Defaults to 7"`
	KeepDaily   int    `json:"keep_daily,omitempty" minimum:"0" maximum:"1000" doc:"For how many days with backups to also keep the last one"`
	KeepWeekly  int    `json:"keep_weekly,omitempty" minimum:"0" maximum:"1000" doc:"For how many weeks with backups to also keep the last one"`
	KeepMonthly int    `json:"keep_monthly,omitempty" minimum:"0" maximum:"1000" doc:"For how many months with backups to also keep the last one"`
	Paused      bool   `json:"paused,omitempty" doc:"Neither create nor delete backups"`
}

// ScheduleStatus is what HCP sets.
type ScheduleStatus struct {
	VolumeID   string `json:"volume_id,omitempty" doc:"The ID of the volume that it backs up, which may have been renamed since"`
	NextRun    string `json:"next_run,omitempty" follows:"cron,time_zone,paused" kind:"column" doc:"When the next backup is due"`
	LastBackup string `json:"last_backup,omitempty" doc:"The ID of the newest backup that it created"`
	LastError  string `json:"last_error,omitempty" kind:"column" doc:"What went wrong in the last run, or why the next cannot start"`

	Private scheduleState `json:"private"`
}

type scheduleState struct {
	Volume hcp.VolumeID `json:"volume,omitempty"` // It is VolumeID, which release 48b4a5ad drops.
	// Run identifies the current run. IsFollowing is true until its jobs have ended and the retention has been applied.
	Run         string   `json:"run,omitempty"`
	IsFollowing bool     `json:"is_following,omitempty"`
	IsOverQuota bool     `json:"is_over_quota,omitempty"`
	Problems    []string `json:"problems,omitempty"`
	// Stalled is the due run of which an event has said that it cannot start.
	Stalled string `json:"stalled,omitempty"`
}

// Schedule is a resource of its kind.
type Schedule = kind.Object[ScheduleSpec, ScheduleStatus]

// ScheduleKind returns the kind backup-schedule.
func ScheduleKind() kind.Kind {
	return kind.Define(kind.Definition[ScheduleSpec, ScheduleStatus]{
		Name:    KindSchedule,
		Summary: "A backup schedule backs up VMs, shares or a volume at fixed times, and deletes the backups that its retention does not keep",
		Actions: []v1.KindAction{
			{Name: "backup_schedule.run", Role: "project-owner"},
		},
		Example: ScheduleSpec{VM: "web-1", KeepLast: 3},
		Admit:   admitSchedule,
		Prepare: prepareSchedule,
	})
}

// explainSources completes the error about a schedule with several sources.
func explainSources(o *Schedule, err error) error {
	switch s, was := o.Spec, o.Stored; {
	case was == nil:
	case s.VM != "" && s.VM == was.VM:
		return kind.ExplainLeftover(err, "vm")
	case s.Volume != "" && s.Volume == was.Volume:
		return kind.ExplainLeftover(err, "volume")
	case s.Share != "" && s.Share == was.Share:
		return kind.ExplainLeftover(err, "share")
	case len(s.Selector) > 0 && maps.Equal(s.Selector, was.Selector):
		return kind.ExplainLeftover(err, "selector")
	}
	return hcp.AsError(err).WithHint("a schedule has one source; set only one of vm, volume, share and selector")
}

func admitSchedule(o *Schedule) error {
	o.Spec.Cron, o.Spec.TimeZone = expandCron(o.Spec.Cron), spellTimeZone(o.Spec.TimeZone)
	s := o.Spec
	if _, err := s.next(time.Unix(0, 0)); err != nil { // Any time shows whether cron and time_zone are valid.
		return err
	}
	if min(s.KeepLast-1, s.KeepDaily, s.KeepWeekly, s.KeepMonthly) < 0 {
		return hcp.InvalidField("/keep_last", "out_of_range", "the numbers of backups to keep must not be negative")
	}
	if err := checkOneSource(s.VM, s.Volume, s.Share); err != nil {
		return explainSources(o, err)
	}
	switch hasOne := s.VM+s.Volume+s.Share != ""; {
	case len(s.Selector) == 0 && !hasOne:
		return hcp.InvalidField("/vm", "required", "vm, volume, share or selector is required")
	case len(s.Selector) == 0 && s.SelectShares:
		return hcp.InvalidField("/select_shares", "not_allowed", "select_shares needs a selector")
	case len(s.Selector) > 0 && hasOne:
		return explainSources(o, hcp.InvalidField("/selector", "not_allowed", "selector cannot be combined with vm, volume or share"))
	}
	for key, value := range s.Selector {
		if _, rest, _ := strings.Cut(value, ","); strings.Contains(rest, "=") {
			return hcp.AsError(hcp.InvalidField("/selector", "invalid_selector", "the value of "+key+" looks like several labels")).
				WithHint("give each label apart, such as with --selector env=prod --selector tier=db")
		}
	}
	if e, isInvalid := errors.AsType[*hcp.Error](hcp.CheckLabels(s.Selector)); isInvalid {
		return hcp.InvalidField("/selector", "invalid_selector", "selector must have valid labels: "+e.Message)
	}
	return nil
}

func prepareSchedule(ctx context.Context, o *Schedule, env kind.Env) error {
	s, was := o.Spec, o.Stored
	next, err := s.next(env.Now)
	switch {
	case err != nil:
		return err
	case o.Project.IsSystem():
		return hcp.Errorf(hcp.CodeInvalidRequest, "system_project",
			"a schedule cannot be a hidden part, because nobody could restore or delete its backups")
	case s.Paused:
		o.Status.NextRun, o.Status.Private.Stalled = "", ""
	case was == nil || was.Paused || was.Cron != s.Cron || was.TimeZone != s.TimeZone:
		o.Status.NextRun, o.Status.Private.Stalled = timestamp(next), ""
	}
	if was == nil || was.Target != s.Target || was.LockDays < s.LockDays {
		target, err := findTarget(ctx, env.Store, s.Target)
		if err != nil {
			return err
		} else if s.LockDays > target.MaxLockDays() {
			return lockTooLong("/lock_days", target)
		}
	}
	if s.Share != "" || s.SelectShares {
		if err := requireShareBackups(ctx, env.Store); err != nil {
			return err
		}
	}
	oldVolume := o.Status.Private.Volume
	if err := resolveVolume(ctx, o, env); err != nil {
		return err
	}
	hasNewSource := was != nil && (was.VM != s.VM || oldVolume != o.Status.Private.Volume || !maps.Equal(was.Selector, s.Selector))
	needsFormat := hasNewSource || len(s.Selector) > 0 || s.LockDays > 0 || s.VerifyDays > 0 || s.hasSundayAsSeven()
	err = catalog.RequireFormat(ctx, env.Store, hcp.FormatBackupRecovery,
		"a schedule cannot change its source, or have selector, lock_days, verify_days or 7 for Sunday")
	switch {
	case err == nil && s.Volume != "": // An earlier release would let the edge prevent the volume's deletion.
		env.Connect(hcp.EdgeBacksUp, o.Status.VolumeID)
	case needsFormat, !hcp.IsCode(err, hcp.CodeFeatureNotSupported):
		return err
	}
	return nil
}

// resolveVolume looks the volume up whenever a request names it. A stored name that no volume has any more keeps its
// meaning, so that a client can send back what it has read.
func resolveVolume(ctx context.Context, o *Schedule, env kind.Env) error {
	id := &o.Status.Private.Volume
	if o.Spec.Volume == "" {
		*id = ""
	} else if env.Sets("volume") {
		volume, err := volumes.Find(ctx, env.Store, o.Project, o.Spec.Volume)
		isRepeated := o.Stored != nil && o.Stored.Volume == o.Spec.Volume
		if err == nil && isRepeated && *id != "" && *id != volume.ID { // An independent volume may now have the name too.
			switch kept, err := volumes.Find(ctx, env.Store, o.Project, string(*id)); {
			case err == nil && kept.View().Name == o.Spec.Volume:
				volume = kept
			case err != nil && !hcp.IsCode(err, hcp.CodeNotFound):
				return err
			}
		}
		if err == nil {
			*id = volume.ID
		} else if !isRepeated || !hcp.IsCode(err, hcp.CodeNotFound) {
			return catalog.InField(err, "/volume")
		}
	}
	o.Status.VolumeID = string(*id)
	return nil
}
