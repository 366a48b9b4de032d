package steps

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// noteNotGrown ends a step that has left an independent volume smaller than its resource says.
const noteNotGrown = "not_grown"

const noteWasDetached = "was_detached"

// attachAndGrow also gives an independent volume the size that it was grown to while detached. Proxmox VE can resize
// only attached disks. A full pool leaves the volume at its old size, because its data must stay accessible.
func attachAndGrow(ctx context.Context, in saga.Input) saga.Result {
	if in.Step.Note == "" && in.Step.Task == nil {
		return noteAttachment(ctx, in)
	}
	res := attachVolume(ctx, in)
	res.Note = "" // Only the first look can tell who has attached the volume.
	if in.Step.Note == drivers.NoteAlreadyThere {
		res.Note = drivers.NoteAlreadyThere
	}
	isSmaller := func(v drivers.Volume) bool {
		return v.Name == string(in.Job.Params.Volume) && v.SizeGiB < in.Job.Params.VolumeGiB
	}
	if res.Outcome != saga.Done || !slices.ContainsFunc(res.Change.Volumes.Seen, isSmaller) {
		return res
	}
	if grown := growVolume(ctx, in); grown.Outcome != saga.Failed || grown.Err.Code != hcp.CodeNoCapacity {
		return grown
	}
	res.Note = noteNotGrown
	return res
}

// noteAttachment commits how an attach has found its volume, before it changes anything.
func noteAttachment(ctx context.Context, in saga.Input) saga.Result {
	s, err := lookAtVolumes(ctx, in)
	switch {
	case err != nil:
		return saga.Fail(err)
	case s.one != nil && s.one.IsAttached:
		return saga.Result{Outcome: saga.Journal, Note: drivers.NoteAlreadyThere}
	}
	return saga.Result{Outcome: saga.Journal, Note: noteWasDetached}
}

// takeBackAttach detaches only what the job may have attached, because the guest may be using a volume that it had before.
func takeBackAttach(ctx context.Context, in saga.Input) saga.Result {
	hasNotLooked := in.Step.Note == "" && in.Step.Task == nil && in.Step.Ended.State != hcp.StepSucceeded
	if hasNotLooked || in.Step.Note == drivers.NoteAlreadyThere {
		return saga.Finish("")
	}
	return detachVolume(ctx, in)
}

// detachOrConfirm cannot change what a deleted VM left on the hypervisor. It then only confirms that the volume is free.
func detachOrConfirm(ctx context.Context, in saga.Input) saga.Result {
	i := in.VM.VolumeAt(in.Job.Params.Volume)
	if i >= 0 && in.VM.Ref != nil && in.VM.Volumes[i].State == hcp.VolumeMissing {
		return detachMissing(ctx, in)
	}
	if i < 0 || in.VM.Lifecycle != hcp.LifecycleDeleted {
		return detachVolume(ctx, in)
	}
	in.VM.Ref = in.VM.Volumes[i].LeftOn
	switch s, err := lookAtVolumes(ctx, in); {
	case err != nil:
		return saga.Fail(err)
	case s.one != nil && s.one.IsAttached:
		return withHint(never(hcp.CodeConflict, "attached", "what is left of the deleted VM still has the volume attached"),
			"ask the operator to remove that VM from the hypervisor")
	default:
		return saga.Finish(drivers.NoteAlreadyDetached).With(s.change())
	}
}

// detachMissing removes the disk that the VM's configuration may still have for a missing volume. No list shows that
// disk, so the hypervisor's word ends the step.
func detachMissing(ctx context.Context, in saga.Input) saga.Result {
	s, err := lookAtVolumes(ctx, in)
	switch asked := taskFor(in, hcp.AimDetached); {
	case err != nil:
		return saga.Fail(err)
	case s.one != nil:
		return detachVolume(ctx, in)
	case asked != nil && !asked.SaidDoneAt.IsZero():
		return reached(ctx, in, s, "")
	}
	res := pursue(ctx, in, hcp.AimDetached, func() (drivers.Task, error) {
		return s.disks.DetachVolume(ctx, in.Token, s.ref, s.name)
	}, notSo("is still attached"))
	if res.Outcome == saga.Failed && hcp.IsCode(res.Err, hcp.CodeNotFound) {
		return reached(ctx, in, s, drivers.NoteAlreadyDetached)
	}
	return res
}
