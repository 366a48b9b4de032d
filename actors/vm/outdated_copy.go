package vm

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// checkNotCreated ends the retry or the delete of a failed create if a retry that the restored store does not know has
// created the VM.
func (w *worker) checkNotCreated(ctx context.Context) saga.Result {
	isRestored, err := engine.PredatesRestore(ctx, w.a.deps.Store, w.vm.CreatedAt)
	var found saga.Change
	if err == nil && isRestored {
		found, err = findCreatedVM(ctx, w.input(w.run.Step, saga.Change{}))
	}
	switch {
	case err != nil:
		return saga.Fail(err)
	case found.Ref != nil && w.job.Kind == hcp.JobDelete:
		return outdatedDelete(found.Power)
	case found.Ref != nil:
		return outdated(found)
	}
	return saga.Result{}
}

// outdatedDelete leaves the create failed, because only its retry reserves the VM's quota and addresses again. It takes
// back the delete's request to stop the VM.
func outdatedDelete(seen hcp.Power) saga.Result {
	e := hcp.Errorf(hcp.CodeConflict, engine.DatabaseRestored,
		"the VM was not deleted, because HCP's database was restored to a time when its create had failed, and it exists now").
		WithHint("retry this job, which puts the VM back into service; then check its data, and delete it if you no longer need it")
	return saga.Fail(e).With(saga.Change{Edit: func(vm *hcp.VM) {
		if seen != hcp.PowerStopped {
			vm.Desired.Power = hcp.PowerRunning
		}
	}})
}

// hasOutdatedDelete reports whether the last job has ended with outdatedDelete.
func (s State) hasOutdatedDelete() bool {
	return s.Last != nil && s.Last.Kind == hcp.JobDelete && isOutdated(s.Last) && s.VM.HasCondition(createFailed)
}

// findCreatedVM is the end of an outdated job that creates a VM. What exists on the hypervisor is kept.
func findCreatedVM(ctx context.Context, in saga.Input) (saga.Change, error) {
	obs, err := vmCopy{in.Driver, in.VM.ID, in.VM.Ref}.find(ctx)
	if err != nil || obs == nil {
		return saga.Change{Gone: true}, err
	}
	return saga.Change{Ref: &obs.Ref, Power: obs.Power, PowerAt: in.Now(), CreateIntent: new(false), Edit: func(vm *hcp.VM) {
		for i := range vm.Volumes {
			vm.Volumes[i].State = hcp.VolumeUnknown
		}
		markIfUnfinished(vm, in, *obs)
	}}, nil
}

// markIfUnfinished keeps a new VM off that does not run, unless the store has seen it configured and its disks copied.
func markIfUnfinished(vm *hcp.VM, in saga.Input, obs drivers.Observation) {
	isOpen := func(s hcp.Step) bool {
		return (s.Name == "configure" || s.Name == "copy") && s.State != hcp.StepSucceeded
	}
	if obs.Power != hcp.PowerStopped || !slices.ContainsFunc(in.Job.Steps, isOpen) {
		return
	}
	disks := []hcp.VolumeID{drivers.BootDisk}
	for _, v := range vm.Volumes {
		disks = append(disks, v.ID)
	}
	markPartlyRestored(vm, disks, hcp.Condition{Reason: string(in.Job.ID), Since: in.Now(),
		Message: "HCP's database was restored to a time when the VM was being created or copied, so it may be incomplete"})
}

// findInterruptedRestore marks the disks as partly restored if the VM is off and the job has left a volume for an old
// disk. A restore in place that ends deletes those volumes, and so does its rollback.
func findInterruptedRestore(ctx context.Context, in saga.Input) (found saga.Change, _ error) {
	obs, err := vmCopy{in.Driver, in.VM.ID, in.VM.Ref}.get(ctx)
	manager, canList := drivers.As[drivers.DiskManager](in.Driver)
	if err != nil || obs == nil || obs.Power != hcp.PowerStopped || !canList {
		return found, err
	}
	seen, err := manager.Volumes(drivers.WithVolumesOf(ctx, in.VM), in.VM.ID, obs.Ref)
	r := in.Job.Params.Restore
	if err != nil || !slices.ContainsFunc(seen, func(v drivers.Volume) bool { return slices.Contains(r.OldDisks, hcp.VolumeID(v.Name)) }) {
		return found, err
	}
	edit := func(vm *hcp.VM) { markOverwritten(vm, in.Job, r.Backup.Disks, in.Now()) }
	return saga.Change{Power: obs.Power, PowerAt: in.Now(), Volumes: &saga.Volumes{Seen: seen}, Edit: edit}, nil
}
