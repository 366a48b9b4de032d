package vm

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/volumemigration"
)

// acceptStorageMigration queues the migration of the boot disk or of a volume to another storage class.
func (t *turn) acceptStorageMigration(cmd hcp.Command) (Decision, error) {
	kind, params := hcp.JobKind(cmd.Verb), hcp.JobParams{Storage: cmd.Storage}
	if cmd.Volume != nil {
		params.Volume = cmd.Volume.ID
	}
	for i := range t.Jobs {
		job := &t.Jobs[i]
		if job.Kind == kind && job.Params.Volume == params.Volume && *job.Params.Storage == *params.Storage && goesOn(job) {
			return t.joined(cmd, job)
		}
	}
	err := t.checkDiskMigration()
	if kind == hcp.JobMigrateVolume {
		err = t.checkVolumeMigration(&params)
	}
	if err != nil {
		return Decision{}, err
	}
	if err := t.CheckQueue(noun); err != nil {
		return Decision{}, err
	}
	return t.accepted(cmd, t.enqueue(kind, params))
}

func goesOn(job *hcp.Job) bool { return job.Cancel == nil && job.Phase == hcp.PhaseForward }

func (t *turn) checkDiskMigration() error {
	if i := slices.IndexFunc(t.Jobs, func(j hcp.Job) bool { return j.Kind == hcp.JobMigrateDisk || j.Kind == hcp.JobRebuild }); i >= 0 {
		return hasActiveJob(&t.Jobs[i])
	}
	return t.vm.CheckOnHypervisor("migrate")
}

// checkVolumeMigration completes the parameters. The job attaches the volume again, so no job before it may change that.
func (t *turn) checkVolumeMigration(params *hcp.JobParams) error {
	vm := &t.vm
	i := vm.VolumeAt(params.Volume)
	if i < 0 {
		return hcp.NotFound("volume")
	}
	mayChangeIt := func(j hcp.Job) bool {
		isHarmless := slices.Contains([]hcp.JobKind{hcp.JobStop, hcp.JobRefresh, hcp.JobMigrateDisk, hcp.JobMigrateVolume}, j.Kind)
		return !isHarmless || j.Params.Volume == params.Volume
	}
	if j := slices.IndexFunc(t.Jobs, mayChangeIt); j >= 0 {
		return hasActiveJob(&t.Jobs[j])
	}
	v := vm.Volumes[i]
	if vm.Lifecycle != hcp.LifecycleDeleted {
		if err := t.vm.CheckOnHypervisor("migrate"); err != nil {
			return err
		}
		params.AttachVolume = v.State == hcp.VolumeAttached
	}
	params.VolumeName = v.Name
	switch _, power := t.afterQueue(t.known().View().Power); {
	case v.State == hcp.VolumeMissing:
		return judgeVolume(hcp.JobMigrateVolume, v, 0)
	case params.AttachVolume && power != hcp.PowerStopped:
		return hcp.Errorf(hcp.CodeConflict, "volume_attached", "the volume is attached to VM %s, which is %s", vm.Name, power).
			WithHint("stop the VM or detach the volume first").WithDetail("vm", string(vm.ID))
	case params.AttachVolume:
		v.State = hcp.VolumeDetached
	}
	return vm.CheckMayLeave(v)
}

// checkNotMigrating refuses a change of a volume that a migration will attach again.
func (t *turn) checkNotMigrating(id hcp.VolumeID) error {
	if i := slices.IndexFunc(t.Jobs, func(j hcp.Job) bool { return j.Kind == hcp.JobMigrateVolume && j.Params.Volume == id }); i >= 0 {
		return hasActiveJob(&t.Jobs[i])
	}
	return nil
}

// isBehindUnattachedVolume reports whether a job has waited for a migration that could not attach its volume again.
func (t *turn) isBehindUnattachedVolume(job *hcp.Job) bool {
	last := t.Last
	if last == nil || last.Kind != hcp.JobMigrateVolume || !last.Params.AttachVolume || job.CreatedAt.After(last.FinishedAt) {
		return false
	}
	i := t.vm.VolumeAt(last.Params.Volume)
	return i < 0 || t.vm.Volumes[i].State != hcp.VolumeAttached
}

// settleStorageMigration tells the job's parent, and the VM's watchers, what has become of a volume.
func (t *turn) settleStorageMigration(job *hcp.Job) {
	vm := &t.vm
	i := vm.VolumeAt(job.Params.Volume)
	if job.Kind != hcp.JobMigrateVolume || i < 0 {
		return
	}
	ended := *job.Params.Storage
	ended.Volume = new(vm.Volumes[i])
	job.Params.Storage = &ended
	if job.State == hcp.JobSucceeded {
		vm.Generation++
		t.event(hcp.EventResourceUpdated, job, hcp.EventData{OldState: t.old.State(), NewState: vm.State()})
	}
}

// mayDetachLate reports whether a call of a migration may still detach the volume that the job has attached again.
func mayDetachLate(job *hcp.Job) bool {
	return job.Kind == hcp.JobMigrateVolume && job.Params.AttachVolume && (job.Steps[0].Attempts > 1 || job.Steps[0].Unknown)
}

// findMigratedVolume finds out which copy of a volume is left after a migration from a restored store.
func findMigratedVolume(ctx context.Context, in saga.Input) (saga.Change, error) {
	d, can := drivers.As[volumemigration.Driver](in.Driver)
	i := in.VM.VolumeAt(in.Job.Params.Volume)
	if !can || i < 0 {
		return saga.Change{}, nil
	}
	was := in.VM.Stored(in.VM.Volumes[i])
	now, err := volumemigration.Recover(ctx, d, was, in.VM.ID, *cmp.Or(in.VM.Ref, &hcp.ProviderRef{}))
	if err != nil || now == was {
		return saga.Change{}, err
	}
	return saga.Change{Edit: func(vm *hcp.VM) {
		v := &vm.Volumes[i]
		v.Storage, v.Leftover, v.IsInDoubt = now.Storage, now.Leftover, now.IsInDoubt
		if now.Storage != was.Storage {
			v.MigratedTo = in.Job.Params.Storage.Class
		}
	}}, nil
}
