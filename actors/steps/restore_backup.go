package steps

import (
	"context"
	"errors"
	"maps"
	"strings"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

func restoreBackupJob() saga.Definition {
	return saga.Definition{Kind: hcp.JobRestoreBackup, Steps: []saga.Step{
		{Name: "check", Do: checkRestore, Reads: true, Cancellable: true},
		{Name: "prepare", Do: prepare, Undo: discardClonedVolumes, Reads: true, Cancellable: true},
		{Name: "create", Do: create, Undo: recordingKeptDisks(remove), Makes: true, Cancellable: true},
		{Name: "configure", Do: configure, Follows: true, Cancellable: true},
		{Name: "create_volumes", Do: onNewVM(createVolumes), Cancellable: true},
		{Name: stepCopy, Do: restoreDisks, Undo: sequence(cancelCopy, forceOff), Cancellable: true},
		{Name: "start", Do: afterPorts(startIfAsked), Undo: forceOff, Cancellable: true},
		{Name: "verify", Do: verifyMade, Reads: true, Cancellable: true},
	}}
}

// checkRestore waits for one of the node's slots, and asks the cluster whether it can take the disks.
func checkRestore(ctx context.Context, in saga.Input) saga.Result {
	if !in.Mover.TakeSlot() {
		return saga.Result{Outcome: saga.Again, After: pause(in.Round), IsQueued: true}
	}
	target, res := restoreTarget(ctx, in)
	if res.Outcome != saga.Done {
		return res
	}
	if len(in.VM.Volumes) > 0 && target.VolumeBlocker != "" {
		target.Blockers = append(target.Blockers, target.VolumeBlocker)
	}
	if len(target.Blockers) > 0 {
		return cannotRestore(target.Blockers...)
	}
	r := *in.Job.Params.Restore
	r.Format = target.Format
	res.Restore = &r
	if string(target.Bus) != r.Backup.Bus && target.Bus != drivers.BusEmulated && !r.ConvertGuest {
		res.Trail = "the disk controller changes from " + r.Backup.Bus + " to " + string(target.Bus) + "; the guest boots only if it has the driver"
	}
	return res
}

// restoreTarget asks the cluster whether and how it can write the VM's disks.
func restoreTarget(ctx context.Context, in saga.Input) (target drivers.DiskTarget, _ saga.Result) {
	writer, can := drivers.As[drivers.DiskWriter](in.Driver)
	if !can {
		return target, lacks(hcp.CapDiskImport)
	}
	spec, err := in.Spec()
	if err == nil {
		spec.BlankDisk = true
		target, err = writer.CheckTarget(ctx, spec)
	}
	if err != nil {
		return target, saga.Fail(err)
	}
	return target, saga.Finish("")
}

func cannotRestore(blockers ...string) saga.Result {
	return refuse(hcp.Errorf(hcp.CodeFeatureNotSupported, "cannot_restore", "the zone's hypervisor cannot take the disks of this VM").
		WithHint("restore the backup in another zone, or ask the operator").WithCause(errors.New(strings.Join(blockers, "; "))))
}

// restoreDisks polls the copy of one disk after the other out of the repository.
func restoreDisks(ctx context.Context, in saga.Input) saga.Result {
	r := *in.Job.Params.Restore
	if r.Restored == len(r.Backup.Disks) {
		return saga.Finish("")
	}
	repository, err := in.Backups.Repository(ctx, r.Backup.Target, r.Backup.Project)
	if err != nil {
		return saga.Fail(err)
	}
	disk := r.Backup.Disks[r.Restored]
	if res := overwrite(ctx, in, r.Restored, backuptarget.Reader(repository, disk)); res.Outcome != saga.Done {
		return res
	}
	r.Restored++
	return saga.Result{Outcome: saga.Journal, Restore: &r, Trail: "restored the disk " + disk.Name}
}

// overwrite polls a copy onto the VM's counterpart of disk i of the backup.
func overwrite(ctx context.Context, in saga.Input, i int, from diskcopy.ReadFunc) saga.Result {
	r := in.Job.Params.Restore
	volume := r.Backup.Disks[i].Volume
	writer, can := drivers.As[drivers.DiskWriter](in.Driver)
	if !can {
		return lacks(hcp.CapDiskImport)
	}
	format, res := formatOf(ctx, in, volume)
	if res.Outcome != saga.Done {
		return res
	}
	to := diskcopy.WriteFunc(func(ctx context.Context, file drivers.DiskFile) error {
		return writer.WriteDisk(drivers.WithVolumesOf(ctx, in.VM), in.Token, *in.VM.Ref, string(volume), file)
	})
	return pollCopy(in, i, diskcopy.Request{From: from, To: to, Token: in.Token, Volume: string(volume), SizeGiB: in.VM.DiskGiB(volume),
		Format: format, ConvertGuest: r.ConvertGuest && volume == drivers.BootDisk, IsEncrypted: r.Backup.Disks[i].Key != "",
		Raw: &drivers.RawRead{}})
}

// pollCopy is done once a copy for disk i of the backup has been written and verified.
func pollCopy(in saga.Input, i int, request diskcopy.Request) saga.Result {
	switch state := in.Mover.Copy(request); {
	case state.Err != nil:
		return saga.Fail(state.Err)
	case state.SHA256 == "":
		return copying(in, state, in.Job.Params.Restore.Backup.Percent(i, state.Percent))
	}
	return saga.Finish("")
}

// formatOf returns the format that a disk takes. A volume that is encrypted, or may be in another storage than the boot
// disk, is asked once, and the result then stores its format.
func formatOf(ctx context.Context, in saga.Input, id hcp.VolumeID) (hcp.ImageFormat, saga.Result) {
	r := *in.Job.Params.Restore
	isLikeBootDisk := func(v hcp.Volume) bool { return v.Class == "" && v.Key == "" }
	if id == drivers.BootDisk || in.Job.Kind == hcp.JobRestoreBackup && isLikeBootDisk(in.VM.Volumes[in.VM.VolumeAt(id)]) {
		return r.Format, saga.Finish("")
	}
	if format, isKnown := r.Formats[id]; isKnown {
		return format, saga.Finish("")
	}
	volumes, can := drivers.As[drivers.VolumeTransferrer](in.Driver)
	if !can {
		return "", lacks(hcp.CapVolumeTransfer)
	}
	format, err := volumes.VolumeFormat(ctx, recordOf(in.VM, id))
	if err != nil {
		return "", saga.Fail(err)
	}
	formats := map[hcp.VolumeID]hcp.ImageFormat{id: format}
	maps.Copy(formats, r.Formats)
	r.Formats = formats
	return "", saga.Result{Outcome: saga.Journal, Restore: &r}
}
