package steps

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/compute/inplace"
)

// probeTimeout bounds the wait for the first byte of a volume, because the driver's transfers have no timeout.
const probeTimeout = 2 * time.Minute

// errReadable ends a read that has delivered its first byte.
var errReadable = errors.New("the volume is readable")

// restoreInPlaceJob overwrites the VM's own disks, so that everything that identifies them stays. No driver can swap a
// disk for another, so the job first copies each one to a temporary volume, from which its rollback puts it back. It
// creates those before it stops the VM, so that a lack of space, or a storage that it cannot read, costs no downtime.
func restoreInPlaceJob() saga.Definition {
	return saga.Definition{Kind: hcp.JobRestoreInPlace, Steps: []saga.Step{
		{Name: "check", Do: checkInPlace, Reads: true, Cancellable: true},
		{Name: "create_volumes", Do: createOldDisks, Undo: deleteOldDisks, Cancellable: true},
		{Name: "stop", Do: stop, Undo: unlessGone(restart), Cancellable: true},
		{Name: "keep_disks", Do: keepDisks, Undo: sequence(cancelCopy, clearExport), Cancellable: true},
		{Name: stepCopy, Do: restoreDisks, Undo: putDisksBack, Cancellable: true},
		{Name: "start", Do: startIfAsked, Undo: undoStart, Cancellable: true},
		{Name: "verify", Do: verifyMade, Reads: true, Cancellable: true},
		{Name: "delete_volumes", Do: deleteOldDisks, Irreversible: true},
	}}
}

// checkInPlace waits for one of the node's slots, and repeats the checks of admission against the hypervisor.
func checkInPlace(ctx context.Context, in saga.Input) saga.Result {
	if !in.Mover.TakeSlot() {
		return saga.Result{Outcome: saga.Again, After: pause(in.Round), IsQueued: true}
	}
	r := *in.Job.Params.Restore
	obs, res, ok := ours(ctx, in)
	if !ok {
		return res
	}
	found := withVolumes(ctx, in, saga.Finish("").With(seen(in, obs)))
	if found = refuseForeignSnapshots(ctx, in, found, "restored in place"); found.Outcome != saga.Done {
		return found
	}
	found.Change.Apply(&in.VM)
	if err := in.VM.CheckRestoreInPlace(r.Backup.Disks); err != nil {
		return refuse(hcp.AsError(err)).With(found.Change)
	}
	for i, disk := range r.Backup.Disks {
		if in.VM.DiskGiB(disk.Volume) != in.VM.Volumes[in.VM.VolumeAt(r.OldDisks[i])].SizeGiB {
			return withHint(never(hcp.CodeConflict, "changed_meanwhile", "the disk "+disk.Name+" was resized outside HCP"),
				"restore the backup again").With(found.Change)
		}
	}
	// The sizes of the volumes are current, so any difference is the boot disk's.
	if want := in.VM.Shape(); r.Backup.IsOfVM() && obs.Disks == want.Disks && obs.DiskGiB > 0 && obs.DiskGiB != want.DiskGiB {
		return withHint(never(hcp.CodeConflict, "changed_meanwhile", "the boot disk was resized outside HCP"),
			"resize the VM to the size that its disk has now, or restore the backup as a new VM").With(found.Change)
	}
	reader, canRead := drivers.As[drivers.DiskReader](in.Driver)
	if !canRead {
		return lacks(hcp.CapDiskExport)
	}
	hardware, err := reader.Hardware(ctx, in.VM.ID, *in.VM.Ref)
	if err != nil {
		return saga.Fail(err)
	}
	if err := inplace.Check(hardware, r.Backup); err != nil {
		return refuse(hcp.AsError(err))
	}
	target, res := restoreTarget(ctx, in)
	switch {
	case res.Outcome != saga.Done:
		return res
	case target.VolumeBlocker != "": // The other blockers concern a VM that does not exist yet.
		return cannotRestore(target.VolumeBlocker)
	}
	r.Format = cmp.Or(hardware.Format, target.Format)
	found.Restore = &r
	return found
}

func createOldDisks(ctx context.Context, in saga.Input) saga.Result {
	for _, v := range in.VM.Volumes {
		if slices.Contains(in.Job.Params.Restore.OldDisks, v.ID) && v.State != hcp.VolumeDetached {
			return onVolume(ctx, in, v, makeVolumeInPool)
		}
	}
	return probeOldDisks(ctx, in)
}

// probeOldDisks begins to read each temporary volume, because a storage may take a copy that it does not give back.
func probeOldDisks(ctx context.Context, in saga.Input) saga.Result {
	volumes, can := drivers.As[drivers.VolumeTransferrer](in.Driver)
	if !can {
		return lacks(hcp.CapVolumeTransfer)
	}
	r := in.Job.Params.Restore
	for i, id := range r.OldDisks {
		switch err := probeVolume(ctx, volumes, in.Token, recordOf(in.VM, id)); {
		case hcp.IsCode(err, hcp.CodeFeatureNotSupported):
			return refuse(inplace.Refusal(r.Backup.Disks[i], "a rollback could not read its temporary copy from the storage").WithCause(err))
		case err != nil:
			return saga.Fail(err)
		}
	}
	return saga.Finish("")
}

func probeVolume(ctx context.Context, volumes drivers.VolumeTransferrer, tok drivers.Token, v drivers.VolumeRecord) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := volumes.ReadVolume(ctx, tok, v, func(layer drivers.DiskLayer) error {
		_, err := io.ReadFull(layer.Content, make([]byte, 1))
		return cmp.Or(err, errReadable)
	})
	if errors.Is(err, errReadable) {
		return nil
	}
	return err
}

// deleteOldDisks deletes one temporary volume after the other, and its record.
func deleteOldDisks(ctx context.Context, in saga.Input) saga.Result {
	i := slices.IndexFunc(in.VM.Volumes, func(v hcp.Volume) bool { return slices.Contains(in.Job.Params.Restore.OldDisks, v.ID) })
	if i < 0 {
		return saga.Finish("")
	}
	id := in.VM.Volumes[i].ID
	in.Job.Params.Volume = id
	res := dropVolume(ctx, in)
	switch {
	case res.Outcome == saga.Failed && in.Job.Phase == hcp.PhaseForward:
		return withHint(res, "the VM has been restored; delete its volumes named old-... with hcpctl volume delete")
	case res.Outcome != saga.Done:
		return res
	}
	res.Outcome = saga.Journal
	return res.With(saga.Change{Edit: func(vm *hcp.VM) {
		vm.Volumes = slices.DeleteFunc(vm.Volumes, func(v hcp.Volume) bool { return v.ID == id })
	}})
}

// keepDisks polls the copy of one disk after the other into its temporary volume.
func keepDisks(ctx context.Context, in saga.Input) saga.Result {
	r := *in.Job.Params.Restore
	if r.Kept == len(r.OldDisks) {
		return saga.Finish("")
	}
	disk, old := r.Backup.Disks[r.Kept], recordOf(in.VM, r.OldDisks[r.Kept])
	reader, canRead := drivers.As[drivers.DiskReader](in.Driver)
	volumes, canWrite := drivers.As[drivers.VolumeTransferrer](in.Driver)
	if !canRead || !canWrite {
		return lacks(hcp.CapVolumeTransfer)
	}
	format, res := formatOf(ctx, in, r.OldDisks[r.Kept])
	if res.Outcome != saga.Done {
		return res
	}
	from := diskcopy.ReadFunc(func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
		return reader.ReadDisk(drivers.WithVolumesOf(ctx, in.VM), in.Token, *in.VM.Ref, string(disk.Volume), receive)
	})
	to := diskcopy.WriteFunc(func(ctx context.Context, file drivers.DiskFile) error {
		return volumes.WriteVolume(ctx, in.Token, old, file)
	})
	request := diskcopy.Request{From: from, To: to, Token: in.Token, Volume: old.Name, SizeGiB: in.VM.DiskGiB(disk.Volume), Format: format}
	request.IsEncrypted, request.Raw = disk.Key != "", &drivers.RawRead{}
	if res = pollCopy(in, r.Kept, request); res.Outcome == saga.Done {
		res = staysStopped(ctx, in, "restored")
	}
	if res.Outcome != saga.Done {
		return failsIfFull(res)
	}
	r.Kept++
	return saga.Result{Outcome: saga.Journal, Restore: &r, Trail: "saved the current content of the disk " + disk.Name}
}

// putDisksBack copies back each disk that the restore has begun to write. Its first copy waits for that write to end.
func putDisksBack(ctx context.Context, in saga.Input) saga.Result {
	r := *in.Job.Params.Restore
	if r.PutBack == min(r.Restored+1, len(r.OldDisks)) {
		return saga.Finish("")
	}
	if in.Round == 0 { // Somebody may have started the VM outside HCP.
		if res := forceOff(ctx, in); res.Outcome != saga.Done {
			return res
		}
	}
	volumes, can := drivers.As[drivers.VolumeTransferrer](in.Driver)
	if !can {
		return lacks(hcp.CapVolumeTransfer)
	}
	old := recordOf(in.VM, r.OldDisks[r.PutBack])
	res := overwrite(ctx, in, r.PutBack, func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
		return volumes.ReadVolume(ctx, in.Token, old, receive)
	})
	if res.Outcome != saga.Done {
		return res
	}
	r.PutBack++
	return saga.Result{Outcome: saga.Journal, Restore: &r}
}
