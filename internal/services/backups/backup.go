// Package backups is the kinds backup and backup-schedule. A job of the VM reads the disks; see actors/steps/backup.go.
// The backup's own job reads the files of a share; see copyShare.
// Start reading at Kind, and then Service.RunSchedules.
package backups

import (
	"cmp"
	"context"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// The names of the kinds.
const (
	KindBackup   = catalog.KindBackup
	KindSchedule = "backup-schedule"
)

const verbVerify = "verify"

// usageGiB counts the size of the disks, because the data that backups share belongs to none of them.
const usageGiB = "backup_gib"

// usageBackups counts backups. A project without a quota for them can have defaultLimit.
const (
	usageBackups = "backups"
	defaultLimit = 1000
)

// Spec is what users set.
type Spec struct {
	VM     string `json:"vm,omitempty" ref:"vm" edge:"connected_to" kind:"immutable" doc:"The VM to back up, with its attached volumes"`
	Volume string `json:"volume,omitempty" names:"volume,volume_id" kind:"immutable" doc:"The name or ID of a volume to back up instead"`
	Share  string `json:"share,omitempty" ref:"share" edge:"backs_up" kind:"immutable" doc:"A share to back up instead"`
	Target string `json:"target,omitempty" kind:"immutable" doc:"The backup target. Defaults to the cloud's default target"`
	Verify bool   `json:"verify,omitempty" kind:"immutable" doc:"Check the tracked changes against a full read, and read the backup back before it counts as usable"`

	LockedUntil string `json:"locked_until,omitempty" kind:"sticky" maxLength:"40" doc:"Nobody can delete it before this date or time, or shorten the lock"`
}

// Status is what HCP sets.
type Status struct {
	Source      string   `json:"source,omitempty" kind:"immutable,column" doc:"The name that the VM, the volume or the share had"`
	Usable      bool     `json:"usable" kind:"column" doc:"True once the backup is complete, unless it has been found damaged or none of its disks can be opened"`
	KeyMissing  []string `json:"key_missing,omitempty" kind:"column" doc:"The encrypted disks that cannot be restored, because the project lacks their key or its version"`
	SizeGiB     int      `json:"size_gib,omitempty" kind:"immutable,column" doc:"The size of the disks or the share, which counts toward the quota"`
	Disks       []string `json:"disks,omitempty" kind:"immutable" doc:"The names of the disks. That of a VM's boot disk is boot, and a share has only files"`
	StoredOn    string   `json:"stored_on,omitempty" kind:"immutable" doc:"The backup target that has it"`
	TakenAt     string   `json:"taken_at,omitempty" doc:"The time whose content it has"`
	Consistency string   `json:"consistency,omitempty" kind:"column" doc:"offline if no guest used the disks, quiesced if the guest agent froze its file systems, and otherwise crash"`
	AddedBytes  int64    `json:"added_bytes,omitempty" doc:"How much of its data the repository did not have yet, before compression"`
	ReadBytes   int64    `json:"read_bytes,omitempty" doc:"How much was read from the hypervisor. It is less than the disks' size if only the changes were read"`
	Comparison  string   `json:"comparison,omitempty" doc:"The result of checking the tracked changes against a full read: matched, differed, skipped or doubted"`
	VerifiedAt  string   `json:"verified_at,omitempty" doc:"When all its data was last read back without an error"`

	VolumeID string `json:"volume_id,omitempty" kind:"immutable" doc:"The ID of the volume, if it is the backup of one"`
	ShareID  string `json:"share_id,omitempty" kind:"immutable" doc:"The ID of the share, if it is the backup of one"`
	ReadOnly bool   `json:"read_only,omitempty" doc:"True if it was imported and no operator has adopted it"`

	Private catalog.StoredBackup `json:"private"`
}

// Backup is a resource of its kind.
type Backup = kind.Object[Spec, Status]

// Kind returns the kind backup.
func Kind() kind.Kind {
	return kind.Define(kind.Definition[Spec, Status]{
		Name: KindBackup, DefaultLimit: defaultLimit,
		Summary: "A backup keeps the disks of a VM, a volume or the files of a share on a backup target, incrementally and encrypted",
		Actions: []v1.KindAction{
			{Name: "backup.restore", Role: "project-owner"},
			{Name: "backup.read_key", Role: "project-owner"},
			{Name: "vm.restore_in_place", Role: "project-owner"},
		},
		Example: Spec{VM: "web-1"},
		Admit:   admitBackup,
		Prepare: prepareBackup,
		Usage:   map[hcp.Resource]func(Spec) int64{usageGiB: nil},
		Meters:  map[hcp.Meter]func(Spec) int64{usageGiB: nil},
		Create: []kind.Step[Spec, Status]{
			{Name: "open_repository", Do: openRepository, Undo: releaseCreation},
			{Name: "copy", Do: copyDisks, Undo: stopCopy},
			{Name: "complete", Do: complete, Undo: withdraw},
		},
		Delete:  []kind.Step[Spec, Status]{{Name: "forget", Do: forget}},
		HasData: doubt,
		Verbs: []kind.Verb[Spec, Status]{{
			Name: verbVerify, Summary: "Read a backup back, and mark it as unusable if it is damaged", Operator: true, Revives: true,
			Steps: []kind.Step[Spec, Status]{{Name: "verify", Do: verify, Undo: stopReading}},
		}},
		Completed: hcp.EventBackupCompleted, Failed: hcp.EventBackupFailed,
		CopyOf: []string{"vm", "volume", "share"}, ReservedLabel: ScheduleLabel,
	})
}

// doubt withdraws a backup that may have been deleted, until it is verified. The delete of a read-only one leaves its data.
func doubt(ctx context.Context, o *Backup) (bool, error) {
	s := &o.Status
	if o.ObservedGeneration == 0 && s.Private.MayHaveData && !s.ReadOnly {
		return recoverRetried(ctx, o)
	}
	s.Usable, s.Private.WasUsable = false, s.Usable || s.Private.WasUsable
	return o.ObservedGeneration > 0 && !s.ReadOnly, nil
}

// recoverRetried reports whether the target has disks of a backup that a retry has completed, and that the store lists as
// failed. A whole one is usable, so the keeper verifies it.
func recoverRetried(ctx context.Context, o *Backup) (bool, error) {
	found, err := findCompleted(ctx, *o)
	if backuptarget.HasReason(err, backuptarget.ReasonTargetGone) {
		return false, nil
	} else if found.disksLeft == 0 {
		return false, err
	}
	found.describe(&o.Status.Private)
	o.Status.Usable = found.isWhole()
	summarizeCopy(&o.Status)
	return true, nil
}

func admitBackup(o *Backup) error {
	_, err := parseLock(o.Spec.LockedUntil)
	return cmp.Or(checkOneSource(o.Spec.VM, o.Spec.Volume, o.Spec.Share), err)
}

func checkOneSource(vm, volume, share string) error {
	if share != "" && vm+volume != "" {
		return hcp.InvalidField("/share", "not_allowed", "share cannot be combined with vm or volume")
	}
	if vm != "" && volume != "" {
		return hcp.InvalidField("/volume", "not_allowed", "vm and volume cannot be combined; the backup of a VM includes its attached volumes")
	}
	return nil
}

func prepareBackup(ctx context.Context, o *Backup, env kind.Env) (err error) {
	if o.Stored != nil && o.Activity != "" { // The update would overwrite what that job stores in the status.
		return hcp.Errorf(hcp.CodeConflict, "job_running", "the backup cannot be updated while a job is running").WithHint("wait for the job, or cancel it")
	}
	s := &o.Status
	switch origin := env.Request.Origin.(type) {
	case imported:
		s.Private, s.ReadOnly = origin.StoredBackup, true
		s.Private.IsImported, s.Private.IsManual, s.Private.MayHaveData = true, true, true
	case adoption:
		s.ReadOnly = false
	case doubting:
		s.Comparison = string(hcp.BackupDoubted)
	case catchUp:
	case run:
		s.Private.Run = origin.id
		err = describe(ctx, o, env)
	default:
		if s.ReadOnly {
			return readOnlyError()
		} else if o.Stored != nil {
			err = checkLock(ctx, o, env)
		} else {
			s.Private.IsManual = true
			err = describe(ctx, o, env)
		}
	}
	if err == nil && o.Stored == nil {
		err = summarize(ctx, env.Store, s)
	}
	if err == nil {
		err = holdKeys(ctx, o, env)
	}
	env.Count(usageGiB, int64(s.SizeGiB))
	env.Connect(hcp.EdgeBelongsTo, s.Private.Target)
	return err
}

// describe sets the private status of a new backup.
func describe(ctx context.Context, o *Backup, env kind.Env) error {
	if o.Spec.VM+o.Spec.Volume+o.Spec.Share == "" {
		return hcp.InvalidField("/vm", "required", "vm, volume or share is required")
	}
	target, err := findTarget(ctx, env.Store, o.Spec.Target)
	if err != nil {
		return err
	}
	b := &o.Status.Private
	b.ID, b.Project, b.Target = o.ID, o.Project, target.ID
	if err := checkLock(ctx, o, env); err != nil {
		return err
	}
	switch {
	case o.Spec.VM != "":
		err = catalog.InField(describeVM(ctx, env.Store, b, o.Spec.VM), "/vm")
	case o.Spec.Share != "":
		err = catalog.InField(describeShare(ctx, env, b, o.Spec.Share), "/share")
	default:
		err = catalog.InField(describeVolume(ctx, env, b, o.Spec.Volume), "/volume")
	}
	if err != nil {
		return err
	}
	if b.Volumes, err = volumeMetadata(ctx, env.Store, o.Project, b.Disks); err != nil {
		return err
	}
	if warning := b.TPMWarning(); warning != "" {
		o.Warn("%s", warning)
	}
	return warnOfUnusableKeys(ctx, env.Store, o)
}

// volumeMetadata reads the labels and descriptions of the independent volumes among the disks. A VM's own have neither.
func volumeMetadata(ctx context.Context, store persistence.Store, project hcp.ProjectID,
	disks []hcp.BackupDisk) (map[hcp.VolumeID]catalog.VolumeMetadata, error) {
	all := map[hcp.VolumeID]catalog.VolumeMetadata{}
	for _, disk := range disks {
		if disk.Volume == "" {
			continue
		}
		f, err := volumes.Find(ctx, store, project, string(disk.Volume))
		if err != nil {
			return nil, err
		}
		if r := f.Resource; r != nil && (len(r.Labels) > 0 || r.Description != "") {
			all[disk.Volume] = catalog.VolumeMetadata{Labels: r.Labels, Description: r.Description}
		}
	}
	return all, nil
}

// summarize derives what users see of a new backup.
func summarize(ctx context.Context, store persistence.Store, s *Status) error {
	b := s.Private
	target, err := targetByID(ctx, store, b.Target)
	s.Source, s.SizeGiB, s.StoredOn, s.VolumeID = b.Source, b.SizeGiB(), target.Name, string(b.Disks[0].Volume)
	s.ShareID = b.Disks[0].Share
	for _, disk := range b.Disks {
		s.Disks = append(s.Disks, disk.Name)
	}
	return err
}

func describeVM(ctx context.Context, store persistence.Store, b *catalog.StoredBackup, id string) error {
	k, err := volumes.FindVM(ctx, store, b.Project, id)
	if err == nil {
		err = checkReadable(ctx, store, k, hcp.CapLiveExport)
	}
	if err != nil {
		return err
	}
	vm := k.VM
	b.Source, b.Zone, b.ZoneName = vm.Name, vm.Zone, vm.ZoneName
	if b.Disks, err = volumes.WithClasses(ctx, store, vm, vm.BackupDisks()); err != nil {
		return err
	}
	b.VM = &hcp.VM{ID: vm.ID, Zone: vm.Zone, Image: vm.Image, Flavor: vm.Flavor, SSHKeys: vm.SSHKeys, Networks: vm.Networks, NICs: vm.NICs,
		SecurityGroups: vm.SecurityGroups, NoPortSecurity: vm.NoPortSecurity, SecureBoot: vm.SecureBoot, TPM: vm.TPM, AutoRestart: vm.AutoRestart}
	b.VM.Labels, b.VM.Description = vm.Labels, vm.Description
	b.LacksTPM = vm.TPM
	return vm.CheckVolumesKnown()
}

func describeVolume(ctx context.Context, env kind.Env, b *catalog.StoredBackup, ref string) error {
	f, err := volumes.Find(ctx, env.Store, b.Project, ref)
	if err != nil {
		return err
	}
	view := f.View()
	b.Source, b.Disks = view.Name, []hcp.BackupDisk{{Volume: f.ID, Name: view.Name, SizeGiB: f.SizeGiB(), Class: view.StorageClass}}
	b.Disks[0].Key = view.Key
	b.Zone, b.ZoneName = f.Disk.Zone, view.Zone
	if f.Resource == nil {
		b.Zone = f.VM.VM.Zone
	} else {
		env.ConnectUntilCreated(string(f.ID))
		if err := f.CheckUsable(); err != nil {
			return err
		}
	}
	switch {
	case f.VM == nil:
		return volumes.Require(ctx, env.Store, f.Cluster(), hcp.CapVolumeTransfer)
	case f.VM.VM.Lifecycle == hcp.LifecycleDeleted:
		return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the volume was left by a deleted VM").WithHint("attach it to another VM first")
	case view.State == hcp.VolumeAttached:
		return checkReadable(ctx, env.Store, *f.VM, hcp.CapLiveExport)
	case view.State == hcp.VolumeDetached:
		return checkReadable(ctx, env.Store, *f.VM, hcp.CapVolumeTransfer)
	}
	return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the volume is in the state %s", view.State).WithHint("wait for its job, or refresh its VM")
}

// checkReadable refuses a VM whose disks cannot be read. whileRunning is the capability for one that is not stopped.
func checkReadable(ctx context.Context, store persistence.Store, k hcp.Known, whileRunning hcp.Capability) error {
	if err := k.VM.CheckRestoreComplete(); err != nil {
		return err
	}
	power := k.View().Power
	if err := hcp.JudgeVerb(hcp.JobBackup, k.VM.Lifecycle, power); err != nil {
		return err
	}
	if err := volumes.Require(ctx, store, k.VM.Cluster, hcp.CapDiskExport); err != nil || !slices.Contains([]hcp.Power{hcp.PowerRunning, hcp.PowerPaused}, power) {
		return err
	}
	err := volumes.Require(ctx, store, k.VM.Cluster, whileRunning)
	if hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return hcp.MustStopForBackup()
	}
	return err
}
