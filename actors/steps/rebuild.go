package steps

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// rebuildJob deletes the VM on its hypervisor and creates it again on the same host. Every driver's Delete leaves the
// data volumes, which are named after HCP's VM ID, so the new VM can attach them. No step deletes a volume. A job that
// finds VM.Rebuilding set finishes the work of an earlier one.
func rebuildJob() saga.Definition {
	return saga.Definition{Kind: hcp.JobRebuild, Steps: []saga.Step{
		{Name: "check", Do: checkRebuild, Reads: true, Cancellable: true},
		{Name: "stop", Do: unlessResumed(stop), Undo: unlessResumed(unlessGone(restart)), Cancellable: true},
		{Name: "delete", Do: recordingKeptDisks(deleteOld), Irreversible: true},
		{Name: "prepare", Do: prepareInPlace, Reads: true, Irreversible: true},
		{Name: "create", Do: create, Makes: true, Irreversible: true},
		{Name: "configure", Do: configure, Follows: true, Irreversible: true},
		{Name: "attach_volumes", Do: onNewVM(reattachVolumes), Irreversible: true},
		{Name: "start", Do: startIfAsked, Irreversible: true},
		{Name: "verify", Do: verifyMade, Reads: true, Irreversible: true},
	}}
}

func unlessResumed(action saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		if in.VM.Rebuilding != nil {
			return saga.Finish("")
		}
		return action(ctx, in)
	}
}

// inspectOld learns what the new VM must keep: the power state, the host, the attached volumes, and a MAC address that
// the hypervisor chose.
func inspectOld(ctx context.Context, in saga.Input) saga.Result {
	obs, res, ok := ours(ctx, in)
	switch {
	case !ok:
		return res
	case obs.Power != hcp.PowerRunning && obs.Power != hcp.PowerStopped:
		return never(hcp.CodeConflict, "wrong_power", "a VM that is "+string(obs.Power)+" cannot be rebuilt").With(seen(in, obs))
	case len(in.VM.GPUs) > 0 && obs.Ref.Host != in.VM.Host:
		return never(hcp.CodeConflict, hcp.ReasonHasGPU,
			"the VM was moved away from its GPUs outside HCP; the operator must move it back before it can be rebuilt").With(seen(in, obs))
	}
	res = saga.Finish("").With(seen(in, obs)).With(saga.Change{Ref: &hcp.ProviderRef{ID: in.VM.Ref.ID, Host: obs.Ref.Host}})
	if reader, is := drivers.As[drivers.DiskReader](in.Driver); is && len(in.VM.NICs)+len(in.VM.Networks) == 0 {
		hardware, err := reader.Hardware(ctx, in.VM.ID, *in.VM.Ref)
		if err != nil {
			return saga.Fail(err)
		}
		if len(hardware.MACs) > 1 {
			return saga.Fail(hcp.UnpublishedNIC())
		}
		nics := make([]hcp.NIC, len(hardware.MACs))
		for i, mac := range hardware.MACs {
			nics[i].MAC = mac
		}
		res = res.With(saga.Change{Edit: func(vm *hcp.VM) { vm.NICs = nics }})
	}
	return refuseForeignSnapshots(ctx, in, withVolumes(ctx, in, res), "rebuilt")
}

// refuseForeignSnapshots looks for snapshots that were taken outside HCP. The delete would remove them, and a volume
// that has an overlay would return to its state at that snapshot. done is the participle of the job.
func refuseForeignSnapshots(ctx context.Context, in saga.Input, res saga.Result, done string) saga.Result {
	if res.Outcome != saga.Done {
		return res
	}
	volumes := res.Change.Volumes
	found := volumes != nil && slices.ContainsFunc(volumes.Seen, func(v drivers.Volume) bool { return v.HasOverlay })
	if snapshotter, is := drivers.As[drivers.Snapshotter](in.Driver); is && !found {
		snapshots, err := snapshotter.Snapshots(ctx, *in.VM.Ref)
		if err != nil && !hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
			return saga.Fail(err)
		}
		found = len(snapshots) > 0
	}
	if found {
		res = never(hcp.CodeConflict, "has_snapshots", "the VM has a snapshot that was taken outside HCP, so it cannot be "+done)
		res.Err = res.Err.WithHint("ask the operator to delete or merge it")
	}
	return res
}

// checkRebuild asks whether the VM's host could create the new VM. It may lack capacity until the old one is gone.
func checkRebuild(ctx context.Context, in saga.Input) saga.Result {
	res := unlessResumed(inspectOld)(ctx, in)
	if res.Outcome != saga.Done {
		return res
	}
	for _, v := range in.VM.AttachedVolumes() { // The new VM needs their keys to attach them, even if it stays off.
		if v.Key == "" || in.Keyring == nil {
			continue
		}
		if err := in.Keyring.CheckUsable(ctx, in.VM.Project, v.Key); err != nil {
			return saga.Fail(err)
		}
	}
	spec, err := in.Spec()
	if err != nil {
		return saga.Fail(err)
	}
	image := in.Job.Params.Rebuild.Image
	spec.Image, spec.Firmware, spec.OS, spec.BlankDisk, spec.Cordoned = image.Artefact, image.Firmware, image.OS, false, nil
	spec.Hostname = hcp.Hostname(spec.Hostname, image.OS)
	if ref := res.Change.Ref; ref != nil {
		spec.Host = ref.Host
	}
	if _, err := in.Driver.Prepare(ctx, in.Token, spec, nil); err != nil && hcp.AsError(err).Reason != "no_room" {
		return saga.Fail(err)
	}
	return res
}

// deleteOld deletes the VM, or what an earlier job has created of its replacement.
func deleteOld(ctx context.Context, in saga.Input) (res saga.Result) {
	if in.VM.Ref == nil || in.VM.CreateIntent {
		res = remove(ctx, in)
	} else {
		res = removeOne(ctx, in, *in.VM.Ref)
	}
	if res.Outcome != saga.Done {
		return res
	}
	return saga.Finish("").With(saga.Change{Gone: true, Edit: func(vm *hcp.VM) {
		for i, v := range vm.Volumes {
			if v.State == hcp.VolumeAttached {
				vm.Volumes[i].State = hcp.VolumeDetached
			}
		}
	}})
}

// prepareInPlace ignores cordons, because the VM's volumes are on its host.
func prepareInPlace(ctx context.Context, in saga.Input) saga.Result {
	describe := in.Spec
	in.Spec = func() (drivers.Spec, error) {
		spec, err := describe()
		spec.Cordoned = nil
		return spec, err
	}
	in.Job.TakenRefs = append([]string{in.VM.Rebuilding.OldRef}, in.Job.TakenRefs...)
	return prepare(ctx, in)
}

// reattachVolumes ends by reading the VM back, because its success makes the VM whole again.
func reattachVolumes(ctx context.Context, in saga.Input) saga.Result {
	for _, id := range in.VM.Rebuilding.Attach {
		if i := in.VM.VolumeAt(id); i >= 0 && in.VM.Volumes[i].State != hcp.VolumeAttached {
			return onVolume(ctx, in, in.VM.Volumes[i], attachVolume)
		}
	}
	_, res, ok := ours(ctx, in)
	if !ok {
		return res
	}
	return saga.Finish("")
}
