package vm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// checkRestored refuses the jobs that would run, copy or hand on partly overwritten disks. They cannot queue behind a
// restore in place either, because its rollback can be resumed only while it is the VM's last job.
func (t *turn) checkRestored(kind hcp.JobKind) error {
	users := []hcp.JobKind{
		hcp.JobStart, hcp.JobReboot, hcp.JobBackup, hcp.JobCapture, hcp.JobHoldForClone, hcp.JobSnapshot, hcp.JobDetachVolume,
	}
	if !slices.Contains(users, kind) {
		return nil
	}
	mayPass := kind == hcp.JobStart || kind == hcp.JobReboot // while the restore waits for a slot
	i := slices.IndexFunc(t.Jobs, func(j hcp.Job) bool { return j.Kind == hcp.JobRestoreInPlace })
	if i >= 0 && (!mayPass || t.Jobs[i].Step > 0) {
		return hcp.Errorf(hcp.CodeConflict, "job_running", "the VM is being restored in place").
			WithHint("wait for the job, then try again").WithDetail("job_id", string(t.Jobs[i].ID))
	}
	return t.vm.CheckRestoreComplete()
}

// acceptRestoreInPlace takes only an idle VM, because the user has confirmed the disks that it has now. The volumes for
// the old disks count toward the quota from this commit on.
func (t *turn) acceptRestoreInPlace(cmd hcp.Command) (Decision, error) {
	vm, r := &t.vm, &hcp.RestoreBackup{Backup: cmd.Restore.Backup, PartlyRestored: t.vm.PartlyRestored}
	if len(t.Jobs) > 0 {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "job_running", "the VM has an active job").
			WithHint("wait for the job, or cancel it").WithDetail("job_id", string(t.Head().ID))
	}
	if err := cmp.Or(cmd.Call.Parent.CheckOwner(noun, vm.Parent), vm.CheckRestoreInPlace(r.Backup.Disks)); err != nil {
		return Decision{}, err
	}
	for _, disk := range r.Backup.Disks {
		id := hcp.VolumeID(t.NewID(hcp.KindVolume))
		r.OldDisks = append(r.OldDisks, id)
		vm.Volumes = append(vm.Volumes, hcp.Volume{ID: id, Name: fmt.Sprintf("old-%.50s-%s", disk.Name, id[max(len(id)-8, 0):]),
			SizeGiB: vm.DiskGiB(disk.Volume), State: hcp.VolumeCreating, CreatedAt: t.Now, Class: disk.Class, Pool: cmd.Restore.Pools[disk.Class],
			Key: disk.Key})
	}
	slices.SortFunc(vm.Volumes, func(a, b hcp.Volume) int { return cmp.Compare(a.ID, b.ID) })
	vm.FromBackup = r.Backup.ID
	t.Commit.Needs = append(t.Commit.Needs, persistence.ReferencesOfVM(hcp.VM{FromBackup: vm.FromBackup})...)
	job := t.enqueue(hcp.JobRestoreInPlace,
		hcp.JobParams{Restore: r, StopMode: hcp.StopGraceful, StopAnyway: true, StartAfter: vm.Power == hcp.PowerRunning})
	t.Trail(job, "restoring %s", r.Backup.ID)
	return t.accepted(cmd, job)
}

// settleRestoreInPlace keeps a VM off whose disks may be partly overwritten. The volumes with its old disks that the job
// has not deleted stay as ordinary volumes.
func (t *turn) settleRestoreInPlace(job *hcp.Job) {
	if job.Kind != hcp.JobRestoreInPlace {
		return
	}
	vm := &t.vm
	vm.FromBackup = ""
	step := func(name string) hcp.Step {
		return job.Steps[slices.IndexFunc(job.Steps, func(s hcp.Step) bool { return s.Name == name })]
	}
	for _, id := range job.Params.Restore.OldDisks {
		switch i := vm.VolumeAt(id); {
		case i < 0 || vm.Volumes[i].State != hcp.VolumeCreating:
		case vm.Volumes[i].Storage == "": // No call has named it.
			vm.Volumes = slices.Delete(vm.Volumes, i, i+1)
		default:
			vm.Volumes[i].State = hcp.VolumeUnknown
		}
		if s := step("create_volumes"); !isOutdated(job) && (s.Attempts > 1 || s.Unknown) { // A lost call may still create it.
			vm.LateCalls = append(vm.LateCalls, hcp.LateCall{Job: job.ID, Kind: hcp.JobCreateVolume, Params: hcp.JobParams{Volume: id},
				WasUsable: vm.VolumeAt(id) >= 0, Since: t.Now})
		}
	}
	r := job.Params.Restore
	switch copying := step("copy"); {
	case isOutdated(job): // The steps say nothing about the disks, so findInterruptedRestore has looked.
	case step("delete_volumes").Attempts > 0:
		t.setPartlyRestored(slices.DeleteFunc(slices.Clone(r.PartlyRestored), func(id hcp.VolumeID) bool {
			return slices.ContainsFunc(r.Backup.Disks, func(d hcp.BackupDisk) bool { return d.Volume == id })
		}))
		vm.Generation++
		t.effect(hcp.EventResourceUpdated, job, hcp.EventData{OldState: t.old.State(), NewState: vm.State(), Reason: "restored"})
	case copying.Attempts > 0 && copying.State != hcp.StepUndone:
		markOverwritten(vm, *job, r.Backup.Disks[:min(r.Restored+1, len(r.Backup.Disks))], t.Now)
	case slices.ContainsFunc(vm.Conditions, func(c hcp.Condition) bool { return c.Reason == string(job.ID) }):
		t.setPartlyRestored(r.PartlyRestored) // The rollback was resumed, and has put the disks back.
		if job.Params.StartAfter {
			vm.Desired.Power = hcp.PowerRunning
		}
	}
}

// markOverwritten is markPartlyRestored for the disks that a restore in place may have written to.
func markOverwritten(vm *hcp.VM, job hcp.Job, disks []hcp.BackupDisk, now time.Time) {
	ids := slices.Clone(job.Params.Restore.PartlyRestored)
	for _, disk := range disks {
		if !slices.Contains(ids, disk.Volume) {
			ids = append(ids, disk.Volume)
		}
	}
	markPartlyRestored(vm, ids, hcp.Condition{Reason: string(job.ID), Since: now,
		Message: "a restore in place may have overwritten only some of the VM's data; its volumes named old-... have the previous content"})
}

// markPartlyRestored keeps the VM off until these disks are restored, or its owner accepts them.
func markPartlyRestored(vm *hcp.VM, disks []hcp.VolumeID, why hcp.Condition) {
	why.Type = hcp.ConditionRestoreIncomplete
	vm.Desired.Power, vm.PartlyRestored = hcp.PowerStopped, disks
	vm.SetCondition(why)
}

// setPartlyRestored ends the condition once no disk is left.
func (t *turn) setPartlyRestored(disks []hcp.VolumeID) {
	t.vm.PartlyRestored = disks
	if len(disks) == 0 {
		t.vm.ClearCondition(hcp.ConditionRestoreIncomplete)
	}
}

// oldDisks names the temporary volumes of a restore in place that still exist.
func (t *turn) oldDisks(job *hcp.Job) (left []hcp.Residue) {
	for _, v := range t.vm.Volumes {
		if slices.Contains(job.Params.Restore.OldDisks, v.ID) {
			left = append(left, hcp.Residue{Kind: "volume", Name: v.Name, Where: t.vm.ZoneName, Ref: string(v.ID)})
		}
	}
	return left
}
