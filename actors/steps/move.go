package steps

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/moveplan"
)

// moveJobs declares the jobs that work on two clusters. A move builds the target before it stops the source. That
// shortens the downtime, and its rollback has restarted the source before it tries to delete the target.
func moveJobs() []saga.Definition {
	other := saga.AtCounterpart
	return []saga.Definition{
		{Kind: hcp.JobMove, Steps: []saga.Step{
			{Name: "check", Do: checkMove, Reads: true, Cancellable: true},
			{Name: "prepare", Do: other(prepareTarget), Undo: discardVolumes, Reads: true, Cancellable: true},
			{Name: "create", Do: sequence(refuseSharedFiles, other(create)), Undo: sequence(spareLastCopy, removeCounterpart),
				Makes: true, Cancellable: true},
			{Name: "configure", Do: other(configure), Follows: true, Cancellable: true},
			{Name: "retire_target", Do: other(retireTarget), Cancellable: true},
			{Name: "create_volumes", Do: sequence(refuseSharedFiles, other(createVolumes)), Makes: true, Cancellable: true},
			{Name: "stop", Do: stop, Undo: unlessGone(restart), Cancellable: true},
			{Name: "retire", Do: retire, Undo: unlessGone(unretire), Cancellable: true},
			{Name: "copy", Do: sequence(refuseSharedFiles, copyDisks), Undo: sequence(cancelCopy, keepCounterpartOff), Cancellable: true},
			{Name: "detach_volumes", Do: other(detachVolumes), Cancellable: true},
			{Name: "switch", Do: switchTo(target), Undo: switchTo(source), Cancellable: true},
			{Name: "unretire", Do: unretire, Undo: keepOff, Cancellable: true},
			{Name: "start", Do: afterPorts(startIfAsked), Undo: undoStart, Cancellable: true},
			{Name: "verify", Do: verifyMade, Reads: true, Cancellable: true},
		}},
		{Kind: hcp.JobConfirmMove, Steps: []saga.Step{
			{Name: "check", Do: spareLastCopy, Reads: true, Cancellable: true},
			{Name: "delete", Do: removeCounterpart},
			{Name: "delete_volumes", Do: discardVolumes},
		}},
		{Kind: hcp.JobRollBackMove, Steps: []saga.Step{
			{Name: "check", Do: other(checkSource), Reads: true, Cancellable: true},
			{Name: "stop", Do: unlessGone(stop), Undo: unlessGone(restart), Cancellable: true},
			{Name: "retire", Do: unlessGone(retire), Undo: unlessGone(unretire), Cancellable: true},
			{Name: "switch", Do: switchTo(source), Undo: switchTo(target), Cancellable: true},
			{Name: "unretire", Do: unretire, Undo: keepOff, Cancellable: true},
			{Name: "start", Do: afterPorts(startIfAsked), Undo: undoStart, Cancellable: true},
			{Name: "verify", Do: verifyMade, Reads: true, Cancellable: true},
			{Name: "delete", Do: removeCounterpart, Irreversible: true},
			{Name: "delete_volumes", Do: discardVolumes, Irreversible: true},
		}},
		{Kind: hcp.JobReconcileMove, Steps: []saga.Step{
			{Name: "retire", Do: retireCounterpart},
			{Name: "unretire", Do: unlessGone(unretire)},
		}},
	}
}

// checkMove repeats the checks of admission, because the hypervisors may have changed since. It also learns whether
// the VM runs, and which firmware and disk format the target needs. A move waits for its slot here, while the VM runs.
func checkMove(ctx context.Context, in saga.Input) saga.Result {
	if !in.Mover.TakeSlot() {
		return saga.Result{Outcome: saga.Again, After: pause(in.Round), IsQueued: true}
	}
	reader, is := drivers.As[drivers.DiskReader](in.Driver)
	if !is {
		return lacks(hcp.CapDiskExport)
	}
	obs, res, ok := ours(ctx, in)
	switch {
	case !ok:
		return res
	case obs.Power != hcp.PowerRunning && obs.Power != hcp.PowerStopped:
		return never(hcp.CodeConflict, "wrong_power", "a VM that is "+string(obs.Power)+" cannot be moved").With(seen(in, obs))
	}
	hardware, err := reader.Hardware(ctx, in.VM.ID, *in.VM.Ref)
	if err != nil {
		return saga.Fail(err)
	}
	if res = withVolumes(ctx, in, saga.Finish("").With(seen(in, obs))); res.Outcome != saga.Done {
		return res
	}
	planned, err := checkTarget(ctx, in, hardware.Firmware)
	if err != nil {
		return saga.Fail(err)
	}
	if planned.VolumeBlocker != "" && len(in.VM.Volumes) > 0 {
		planned.Blockers = append(planned.Blockers, planned.VolumeBlocker)
	}
	if blockers := slices.Concat(hardware.Blockers, planned.Blockers, changedVolumes(in.VM, res.Change)); len(blockers) > 0 {
		return saga.Result{Outcome: saga.Failed, NoRetry: true, Change: res.Change,
			Err: hcp.Errorf(hcp.CodeConflict, "move_blocked", "the VM cannot be moved").
				WithHint("an operator can list the blockers with a dry run").WithCause(errors.New(strings.Join(blockers, "; ")))}
	}
	return res.With(saga.Change{Edit: func(vm *hcp.VM) {
		counterpart := *vm.Counterpart
		counterpart.Format = planned.Format
		vm.Counterpart, vm.Image.Firmware = &counterpart, hardware.Firmware
	}})
}

func checkTarget(ctx context.Context, in saga.Input, firmware hcp.Firmware) (none drivers.DiskTarget, err error) {
	remote, err := in.Mover.Remote(ctx)
	if err != nil {
		return none, err
	}
	writer, is := drivers.As[drivers.DiskWriter](remote.Driver)
	if !is {
		return none, lacks(hcp.CapDiskImport).Err
	}
	spec, err := remote.Spec()
	if err != nil {
		return none, err
	}
	spec.Firmware = firmware
	moved := in.VM.Switched()
	planned, err := writer.CheckTarget(drivers.WithVolumesOf(ctx, moved), spec)
	if err != nil {
		return none, err
	}
	var volumes []string
	if moved.CopyID != in.VM.CopyID { // Twins are left to refuseSharedFiles.
		volumes, err = moveplan.EarlierVolumes(ctx, remote.Driver, moved)
	}
	planned.Blockers = slices.Concat(planned.Blockers, moveplan.EarlierCopies(ctx, remote.Driver, spec.VM, moved.SentRefs), volumes)
	return planned, err
}

// changedVolumes returns a blocker if the hypervisor has other volumes than those that the move was accepted for.
func changedVolumes(vm hcp.VM, learned saga.Change) []string {
	now := vm.Clone()
	learned.Apply(&now)
	if slices.EqualFunc(now.Volumes, vm.Counterpart.Volumes, func(a, b hcp.Volume) bool {
		return a.ID == b.ID && a.SizeGiB == b.SizeGiB && a.State != hcp.VolumeMissing
	}) {
		return nil
	}
	return []string{"the VM's data volumes were changed outside HCP"}
}

// prepareTarget avoids the provider IDs in other VMs' rows, such as that of a missing VM, because the store would
// refuse the switch.
func prepareTarget(ctx context.Context, in saga.Input) saga.Result {
	for range maxConfigureCalls {
		res := prepare(ctx, in)
		if res.Change.Ref == nil {
			return res
		}
		switch isTaken, err := in.Mover.IsRefTaken(ctx, res.Change.Ref.ID); {
		case err != nil:
			return saga.Fail(err)
		case !isTaken:
			return res
		}
		in.Job.TakenRefs = append(slices.Clone(in.Job.TakenRefs), res.Change.Ref.ID)
	}
	return never(hcp.CodeConflict, "no_provider_id", "the hypervisor offered only IDs that belong to other VMs")
}

// The two copies of a VM that is being moved.
const (
	source = true
	target = false
)

// switchTo makes one of the copies the VM, once the other is verified to be off and retired. Only the way back may
// leave a copy that is gone. The next step needs a commit of its own, because it runs on the other cluster.
func switchTo(isSource bool) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		if c := in.VM.Counterpart; c == nil || c.IsSource != isSource {
			return saga.Finish(drivers.NoteAlreadyThere)
		}
		verify := unlessGone(verifyRetired)
		if in.Job.Kind == hcp.JobMove && in.Job.Phase == hcp.PhaseForward {
			verify = verifyRetired
		}
		if res := verify(ctx, in); res.Outcome != saga.Done {
			return res
		}
		return saga.Finish("").With(saga.Change{Edit: func(vm *hcp.VM) { *vm = vm.Switched() }})
	}
}

// sequence runs second once first is done. first must be quick to finish again, because it runs in every round.
func sequence(first, second saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		before := first(ctx, in)
		if before.Outcome != saga.Done {
			return before
		}
		res := second(ctx, in)
		res.Change = before.Change.Merge(res.Change)
		if before.Note == hcp.NoteUnconfirmed && res.Outcome != saga.Failed { // It is the job's warning.
			res.Note = before.Note
		}
		return res
	}
}

// spareLastCopy fails if the counterpart has the only copy of a disk of a VM that is still wanted. A target counts
// once all its disks are written.
func spareLastCopy(ctx context.Context, in saga.Input) saga.Result {
	c := in.VM.Counterpart
	if c == nil || len(c.Checksums) <= len(c.Volumes) && !c.IsSource ||
		in.VM.Lifecycle == hcp.LifecycleDeleting || in.VM.Lifecycle == hcp.LifecycleDeleted {
		return saga.Finish("")
	}
	lost, res := missingDisks(ctx, in)
	if len(lost) == 0 {
		return res
	}
	return saga.AtCounterpart(func(ctx context.Context, in saga.Input) saga.Result {
		alsoLost, res := missingDisks(ctx, in)
		isOnlyHere := func(disk hcp.VolumeID) bool {
			return !slices.Contains(alsoLost, disk) && (disk == drivers.BootDisk || in.VM.VolumeAt(disk) >= 0)
		}
		if res.Outcome != saga.Done || !slices.ContainsFunc(lost, isOnlyHere) {
			return res
		}
		hint := "an operator can abandon the move's job, which keeps that copy on its hypervisor"
		if c.IsSource {
			hint = "an operator can roll the move back"
		}
		return withHint(never(hcp.CodeConflict, "last_copy", "the VM or one of its volumes is missing, so its retired copy was not deleted"), hint)
	})(ctx, in)
}

// missingDisks lists the disks that the hypervisor no longer has, which is all of them if the VM is gone.
func missingDisks(ctx context.Context, in saga.Input) (missing []hcp.VolumeID, res saga.Result) {
	_, res, ok := ours(ctx, in)
	if ok {
		res = withVolumes(ctx, in, saga.Finish(""))
	}
	isGone := !ok && res.NoRetry
	if isGone {
		missing = append(missing, drivers.BootDisk)
	} else if res.Outcome != saga.Done {
		return nil, res
	}
	found := in.VM.Clone()
	res.Change.Apply(&found)
	for _, v := range found.Volumes {
		if isGone || v.State == hcp.VolumeMissing {
			missing = append(missing, v.ID)
		}
	}
	return missing, saga.Finish("")
}

// checkSource keeps a rollback from stopping the target if there is nothing complete to return to.
func checkSource(ctx context.Context, in saga.Input) saga.Result {
	missing, res := missingDisks(ctx, in)
	if len(missing) > 0 {
		return withHint(never(hcp.CodeConflict, "source_missing", "the copy of the VM from before the move is missing or incomplete"),
			"an operator can confirm the move instead")
	}
	return res
}

func withHint(res saga.Result, hint string) saga.Result {
	res.Err = res.Err.WithHint(hint)
	return res
}
