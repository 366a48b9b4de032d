package steps

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

func backupJob() saga.Definition {
	return saga.Definition{Kind: hcp.JobBackup, Steps: []saga.Step{
		{Name: "check", Do: checkBackup, Reads: true, Cancellable: true},
		{Name: "snapshot", Do: whileLive(beginExport), Undo: whileLive(unlessGone(abortExport)), Cancellable: true},
		{Name: stepCopy, Do: saveDisks, Undo: sequence(cancelCopy, clearRead), Cancellable: true},
		{Name: "remove_snapshot", Do: whileLive(unlessGone(endExport))},
	}}
}

const (
	aimExported    hcp.Aim = "exported"
	aimExportEnded hcp.Aim = "export_ended"
)

// checkBackup waits for one of the node's slots, and decides how the disks are read.
func checkBackup(ctx context.Context, in saga.Input) saga.Result {
	if !in.Mover.TakeSlot() {
		return saga.Result{Outcome: saga.Again, After: pause(in.Round), IsQueued: true}
	}
	b := *in.Job.Params.Backup
	obs, res, ok := ours(ctx, in)
	switch {
	case !ok:
		return res
	case obs.Retired: // Its disks are those from before a move, and retention would replace newer backups with them.
		return refuse(drivers.Retired())
	case !b.Matches(in.VM):
		return refuse(hcp.Errorf(hcp.CodeConflict, "source_changed", "the disks have changed since the backup was requested").WithHint("create a new backup"))
	case obs.Power == hcp.PowerSuspended:
		return refuse(hcp.AsError(hcp.JudgeVerb(hcp.JobBackup, hcp.LifecycleActive, obs.Power)))
	}
	b.TakenAt, b.Consistency = in.Now(), hcp.ConsistencyOffline
	if b.IsOfVM() {
		if err := describeHardware(ctx, in, &b); err != nil {
			return saga.Fail(err)
		}
	} else if err := checkCertain(ctx, in, b.Disks[0].Volume); err != nil {
		return saga.Fail(err)
	}
	if obs.Power != hcp.PowerStopped {
		if b.IsDetached = !b.IsOfVM() && in.VM.Volumes[in.VM.VolumeAt(b.Disks[0].Volume)].State != hcp.VolumeAttached; !b.IsDetached {
			b.Consistency = hcp.ConsistencyCrash
		}
		if _, can := drivers.As[drivers.LiveReader](in.Driver); b.IsLive() && !can {
			return refuse(hcp.MustStopForBackup())
		}
	}
	return saga.Result{Outcome: saga.Done, Backup: &b}
}

func refuse(e *hcp.Error) saga.Result {
	return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: e}
}

// describeHardware notes how the VM boots. It refuses a VM of which the backup would silently lack a disk.
func describeHardware(ctx context.Context, in saga.Input, b *hcp.Backup) error {
	reader, canRead := drivers.As[drivers.DiskReader](in.Driver)
	manager, canList := drivers.As[drivers.DiskManager](in.Driver)
	if !canRead || !canList {
		return lacks(hcp.CapDiskExport).Err
	}
	hardware, err := reader.Hardware(ctx, in.VM.ID, *in.VM.Ref)
	if err != nil {
		return err
	}
	b.Firmware, b.Bus = hardware.Firmware, string(hardware.Bus)
	b.LacksTPM = b.LacksTPM || hardware.TPM // A template or an administrator may have added one of which the store does not know.
	all, err := manager.Volumes(ctx, in.VM.ID, *in.VM.Ref)
	if slices.ContainsFunc(all, func(v drivers.Volume) bool {
		return v.IsAttached && !(v.IsOurs && slices.ContainsFunc(b.Disks, func(d hcp.BackupDisk) bool { return string(d.Volume) == v.Name }))
	}) {
		return hcp.Errorf(hcp.CodeConflict, "foreign_disks",
			"the backup would lack a disk that was attached outside HCP, or after the backup from which HCP's database was restored").
			WithHint("if it is a volume of the project, record it with hcpctl volume attach --move VM VOLUME; " +
				"otherwise ask the operator to adopt or detach it, or back up single volumes")
	}
	return err
}

func whileLive(action saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		if !in.Job.Params.Backup.IsLive() {
			return saga.Finish("")
		}
		if _, can := drivers.As[drivers.LiveReader](in.Driver); !can {
			return lacks(hcp.CapLiveExport)
		}
		return action(ctx, in)
	}
}

// exportOf needs whileLive.
func exportOf(in saga.Input) (drivers.LiveReader, drivers.Export) {
	reader, _ := drivers.As[drivers.LiveReader](in.Driver)
	e := drivers.Export{Name: in.Job.ExportName()}
	for _, disk := range in.Job.Params.Backup.Disks {
		e.Volumes = append(e.Volumes, string(disk.Volume))
	}
	return reader, e
}

// runningTask reports the progress of the step's task with an aim, because it can last as long as a copy of the disks.
func runningTask(ctx context.Context, in saga.Input, aim hcp.Aim) (res saga.Result, isRunning bool) {
	task := taskFor(in, aim)
	if task == nil || task.ID == "" {
		return res, false
	}
	status, err := in.Driver.Poll(ctx, *task)
	res = saga.Repeat(pause(in.Round))
	res.Progress = status.Progress
	return res, err == nil && status.State == drivers.TaskRunning
}

func beginExport(ctx context.Context, in saga.Input) saga.Result {
	if res, isRunning := runningTask(ctx, in, aimExported); isRunning {
		return res
	}
	b := *in.Job.Params.Backup
	reader, export := exportOf(in)
	res := repeatUntil(ctx, in, aimExported, drivers.NoteAlreadyThere, func() (drivers.Task, error) {
		task, err := reader.BeginExport(drivers.WithRawRead(ctx, backuptarget.RawRead(b)), in.Token, *in.VM.Ref, export)
		if task.IsQuiesced {
			b.Consistency = hcp.ConsistencyQuiesced
		}
		return task.Task, err
	}, hcp.Errorf(hcp.CodeVerificationFailed, "no_snapshot", "the hypervisor reported the temporary snapshot as created, but it does not exist"))
	if res.Outcome == saga.Done {
		res.Backup = &b
	}
	return failsIfFull(res)
}

// failsIfFull does not wait for space, because the VM's other jobs would wait too.
func failsIfFull(res saga.Result) saga.Result {
	res.NoRetry = res.NoRetry || res.Err != nil && res.Err.Code == hcp.CodeNoCapacity
	return res
}

func endExport(ctx context.Context, in saga.Input) saga.Result {
	if res, isRunning := runningTask(ctx, in, aimExportEnded); isRunning {
		return res
	}
	reader, export := exportOf(in)
	return repeatUntil(ctx, in, aimExportEnded, drivers.NoteAlreadyAbsent, func() (drivers.Task, error) {
		return reader.EndExport(ctx, in.Token, *in.VM.Ref, export)
	}, hcp.Errorf(hcp.CodeVerificationFailed, "still_there", "the hypervisor reported the temporary snapshot as deleted, but it still exists"))
}

// abortExport waits until nothing can still create the export. Some hypervisors end such a task when they are asked to.
func abortExport(ctx context.Context, in saga.Input) saga.Result {
	wait, isOver := settled(ctx, in, aimExported)
	if isOver {
		return endExport(ctx, in)
	}
	if taskFor(in, aimExported) != nil {
		reader, export := exportOf(in)
		_, _ = reader.EndExport(ctx, in.Token, *in.VM.Ref, export) // It is repeated once the task has ended.
	}
	return wait
}

// saveDisks polls the copy of one disk after the other into the repository.
func saveDisks(ctx context.Context, in saga.Input) saga.Result {
	b := *in.Job.Params.Backup
	if b.NeedsNewExport {
		return exportAgain(ctx, in)
	}
	i := slices.IndexFunc(b.Disks, func(d hcp.BackupDisk) bool { return d.Snapshot == "" })
	if i < 0 {
		return saga.Finish("")
	}
	repository, err := in.Backups.Repository(ctx, b.Target, b.Project)
	if err != nil {
		return saga.Fail(err)
	}
	request := backuptarget.SaveRequest(repository, b, b.Disks[i], readerOf(in, b.Disks[i].Volume))
	request.Token, request.SnapshotGiB = in.Token, len(in.VM.Snapshots)*(request.SizeGiB+in.VM.Flavor.MemoryMiB/1024+1)
	request.Volume += b.Disks[i].Parent.Point // The copy without the parent is another one.
	state := in.Mover.Copy(request)
	if backuptarget.HasReason(state.Err, backuptarget.ReasonNoParent) && b.Disks[i].Parent.Point != "" {
		b = b.WithoutParents()
		b.NeedsNewExport, b.Consistency, b.TakenAt = true, hcp.ConsistencyCrash, in.Now()
		return saga.Result{Outcome: saga.Journal, Backup: &b, Trail: "the previous backup cannot be used, so the disks are read whole"}
	}
	if state.Err != nil {
		return failsIfFull(saga.Fail(state.Err))
	}
	isStored := state.SHA256 != ""
	if mustRest := !b.IsLive() && !b.IsDetached; mustRest && (isStored || in.Round%sourceCheckEvery == sourceCheckEvery-1) {
		// A failed read is no reason to repeat a long copy.
		if res := staysStopped(ctx, in, "backed up"); res.NoRetry || isStored && res.Outcome != saga.Done {
			return res
		}
	}
	if !isStored {
		return copying(in, state, b.Percent(i, state.Percent))
	}
	b.Disks = slices.Clone(b.Disks)
	if b.Disks[i], err = backuptarget.Saved(state.SHA256); err != nil {
		return saga.Fail(err)
	}
	return saga.Result{Outcome: saga.Journal, Backup: &b, Trail: fmt.Sprintf("stored the disk %s, of which %d bytes were new", b.Disks[i].Name, b.Disks[i].AddedBytes)}
}

// exportAgain replaces a temporary snapshot that has only the changes.
func exportAgain(ctx context.Context, in saga.Input) saga.Result {
	res := whileLive(beginExport)(ctx, in)
	if res.Outcome == saga.Done && res.Backup != nil {
		res.Outcome, res.Backup.NeedsNewExport = saga.Journal, false
	}
	return res
}

// copying polls more often than other steps, because a poll makes no call and each disk adds its delay.
func copying(in saga.Input, state saga.Copy, percent int) saga.Result {
	res := saga.Repeat(min(pause(in.Round), holdPause))
	res.Progress, res.Moved, res.Wait = percent, state.Moved, state.Wait
	return res
}

func readerOf(in saga.Input, volume hcp.VolumeID) diskcopy.ReadFunc {
	return func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
		b, ref := in.Job.Params.Backup, *in.VM.Ref
		ctx = drivers.WithVolumesOf(ctx, in.VM)
		if live, export := exportOf(in); b.IsLive() && live != nil {
			return live.ReadExport(ctx, in.Token, ref, export, string(volume), receive)
		}
		if detached, can := drivers.As[drivers.VolumeTransferrer](in.Driver); b.IsDetached && can {
			return detached.ReadVolume(ctx, in.Token, recordOf(in.VM, volume), receive)
		}
		if stopped, can := drivers.As[drivers.DiskReader](in.Driver); can {
			return stopped.ReadDisk(ctx, in.Token, ref, string(volume), receive)
		}
		return lacks(hcp.CapDiskExport).Err
	}
}

// recordOf locates one of the VM's volumes for a drivers.VolumeTransferrer.
func recordOf(vm hcp.VM, id hcp.VolumeID) drivers.VolumeRecord {
	v := vm.Volumes[vm.VolumeAt(id)]
	return drivers.VolumeRecord{Name: string(id), Storage: v.Storage, Home: cmp.Or(v.StoredUnder(), vm.ID)}
}

func clearRead(ctx context.Context, in saga.Input) saga.Result {
	if b := in.Job.Params.Backup; b.IsLive() || b.IsDetached {
		return saga.Finish("")
	}
	return clearExport(ctx, in)
}
