package steps

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/volumemigration"
)

const (
	aimVolumeCopied hcp.Aim = "volume_copied"

	// noteCopyKept ends a step that could not delete the volume's other copy.
	noteCopyKept = "copy_kept"
	// leftoverTries is how often a job tries to delete the other copy while the volume waits to be attached again.
	leftoverTries = 5
)

// migrateVolumeJob follows the order that package volumemigration describes.
func migrateVolumeJob() saga.Definition {
	discard := onStoredVolume(removeOrKeepLeftover)
	return saga.Definition{Kind: hcp.JobMigrateVolume, Steps: []saga.Step{
		{Name: "detach", Do: detachFromStoppedVM, Undo: attachAgain, Cancellable: true},
		{Name: "clean_up", Do: onStoredVolume(removeLeftover), Cancellable: true},
		{Name: "plan", Do: onStoredVolume(planVolumeCopy), Undo: discard, Cancellable: true},
		{Name: "copy", Do: onStoredVolume(copyVolumeToTarget), Undo: discard, Cancellable: true},
		{Name: "switch", Do: onStoredVolume(switchVolume)},
		{Name: "delete_source", Do: discard, Irreversible: true},
		{Name: "attach", Do: attachAgain, Irreversible: true},
	}}
}

type volumeAction func(context.Context, saga.Input, volumemigration.Driver, hcp.StoredVolume) saga.Result

func onStoredVolume(action volumeAction) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		d, can := drivers.As[volumemigration.Driver](in.Driver)
		i := in.VM.VolumeAt(in.Job.Params.Volume)
		switch {
		case i < 0:
			return never(hcp.CodeNotFound, "volume_missing", "the VM no longer has the volume")
		case can:
			return action(ctx, in, d, in.VM.Stored(in.VM.Volumes[i]))
		case in.Job.Phase == hcp.PhaseUndo:
			return saga.Finish("")
		}
		return lacks(hcp.CapMigrateVolumes)
	}
}

// checkCertain keeps a VM from attaching or backing up what may be the older copy of a volume.
func checkCertain(ctx context.Context, in saga.Input, id hcp.VolumeID) error {
	d, can := drivers.As[volumemigration.Driver](in.Driver)
	i := in.VM.VolumeAt(id)
	if !can || i < 0 {
		return nil
	}
	return volumemigration.CheckCertain(ctx, d, in.VM.Stored(in.VM.Volumes[i]))
}

func editingVolume(in saga.Input, edit func(*hcp.Volume)) saga.Change {
	return saga.Change{Edit: func(vm *hcp.VM) { edit(&vm.Volumes[vm.VolumeAt(in.Job.Params.Volume)]) }}
}

func detachFromStoppedVM(ctx context.Context, in saga.Input) saga.Result {
	if !in.Job.Params.AttachVolume {
		return saga.Finish(drivers.NoteAlreadyDetached)
	}
	switch obs, res, ok := ours(ctx, in); {
	case !ok:
		return res
	case obs.Power != hcp.PowerStopped:
		return never(hcp.CodeConflict, "not_stopped", "the VM has been started, so its volume cannot be migrated").With(seen(in, obs))
	}
	return detachVolume(ctx, in)
}

// attachAgain waits until a detach that got no response can no longer take effect.
func attachAgain(ctx context.Context, in saga.Input) saga.Result {
	if !in.Job.Params.AttachVolume {
		return saga.Finish("not_asked")
	}
	if res, isOver := otherTaskOver(ctx, in, hcp.AimAttached); !isOver {
		return res
	}
	if left := in.Step.LookUntil.Sub(in.Now()); in.Job.Phase == hcp.PhaseUndo && left > 0 {
		return saga.Repeat(min(time.Second, left))
	}
	return attachVolume(ctx, in)
}

func planVolumeCopy(ctx context.Context, in saga.Input, d volumemigration.Driver, v hcp.StoredVolume) saga.Result {
	want := drivers.VolumePlacement{Pool: in.Job.Params.Storage.Pool}
	if in.VM.Ref != nil {
		want.Near = *in.VM.Ref
	}
	planned, err := volumemigration.Plan(ctx, d, v, want)
	if err != nil {
		return failsIfFull(saga.Fail(err))
	}
	return saga.Finish("").With(editingVolume(in, func(v *hcp.Volume) { v.Storage, v.Leftover = planned.Storage, planned.Leftover }))
}

func copyVolumeToTarget(ctx context.Context, in saga.Input, d volumemigration.Driver, v hcp.StoredVolume) saga.Result {
	if v.Leftover == "" {
		return saga.Finish(drivers.NoteAlreadyThere)
	}
	if res, isOver := awaitTask(ctx, in, aimVolumeCopied); !isOver {
		res.NoRetry = res.TaskOver
		return res
	}
	switch task, err := volumemigration.Copy(ctx, d, in.Token, v); {
	case err != nil:
		return failsIfFull(saga.Fail(err))
	case task.Note == drivers.NoteAlreadyThere:
		return saga.Finish("")
	case in.Step.TaskCount >= maxDiskTasks, task.Done && isOutOfPatience(in, aimVolumeCopied):
		return never(hcp.CodeVerificationFailed, "not_migrated", "the hypervisor reported the copy as complete, but it is not")
	default:
		return callAgain(in, task, aimVolumeCopied)
	}
}

// switchVolume makes the copy the volume, once the hypervisor lists it as the calls that follow will look for it.
func switchVolume(ctx context.Context, in saga.Input, d volumemigration.Driver, v hcp.StoredVolume) saga.Result {
	if v.Leftover != "" {
		v.Storage, v.Leftover = v.Leftover, v.Storage
		switch exists, err := volumemigration.Exists(ctx, d, v); {
		case err != nil:
			return saga.Fail(err)
		case !exists:
			return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: volumemigration.ErrCopyNotListed}
		}
	}
	return saga.Finish("").With(editingVolume(in, func(one *hcp.Volume) {
		one.Storage, one.Leftover, one.MigratedTo = v.Storage, v.Leftover, in.Job.Params.Storage.Class
	}))
}

func removeLeftover(ctx context.Context, in saga.Input, d volumemigration.Driver, v hcp.StoredVolume) saga.Result {
	if v.Leftover == "" {
		return saga.Finish(drivers.NoteAlreadyAbsent)
	}
	if res, isOver := otherTaskOver(ctx, in, hcp.AimGone); !isOver {
		return res
	}
	res := repeatUntil(ctx, in, hcp.AimGone, drivers.NoteAlreadyAbsent, func() (drivers.Task, error) {
		return volumemigration.RemoveLeftover(ctx, d, in.Token, v)
	}, notSo("still has a second copy")(0))
	switch left := in.Step.LookUntil.Sub(in.Now()); {
	case res.TaskOver && hcp.IsCode(res.Err, hcp.CodeNotFound): // A lost call has deleted it.
		return saga.Result{Outcome: saga.Journal}
	case res.Outcome != saga.Done:
		return res
	case in.Job.Phase == hcp.PhaseUndo && left > 0: // A call that got no response may still start the copy.
		return saga.Repeat(min(time.Second, left))
	}
	return res.With(editingVolume(in, func(v *hcp.Volume) { v.Leftover, v.IsInDoubt = "", false }))
}

// removeOrKeepLeftover gives up soon, and reports the copy, because the VM must get its volume back.
func removeOrKeepLeftover(ctx context.Context, in saga.Input, d volumemigration.Driver, v hcp.StoredVolume) saga.Result {
	res := removeLeftover(ctx, in, d, v)
	if res.Outcome != saga.Failed {
		return res
	}
	tries := in.Step.Attempts
	if in.Job.Phase == hcp.PhaseUndo {
		tries = in.Step.UndoTries
	}
	if tries < leftoverTries && !res.NoRetry && res.Err.Code.Entry().Retryable {
		return res
	}
	return saga.Finish(noteCopyKept).With(saga.Change{Residue: unreported(in, []string{v.Name + " in " + v.Leftover})})
}
