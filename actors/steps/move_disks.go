package steps

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
)

// createVolumes gives the target an attached blank volume for each of the source's.
func createVolumes(ctx context.Context, in saga.Input) saga.Result {
	for _, v := range in.VM.Volumes {
		switch v.State {
		case hcp.VolumeAttached:
		case hcp.VolumeDetached:
			return onVolume(ctx, in, v, attachVolume)
		default:
			if v.Class != "" {
				return onVolume(ctx, in, v, makeVolumeInPool)
			}
			return onVolume(ctx, in, v, makeVolume)
		}
	}
	return saga.Finish("")
}

// makeVolumeInPool is makeVolume in the volume's pool. It stores where that is before it creates anything there.
func makeVolumeInPool(ctx context.Context, in saga.Input) saga.Result {
	v := in.VM.Volumes[in.VM.VolumeAt(in.Job.Params.Volume)]
	keeper, can := drivers.As[drivers.VolumeKeeper](in.Driver)
	if !can {
		return lacks(hcp.CapIndependentVolumes)
	}
	if v.Storage == "" {
		storage, err := keeper.PlaceVolume(ctx, drivers.VolumePlacement{Pool: v.Pool, SizeGiB: v.SizeGiB, Near: *in.VM.Ref})
		if err != nil {
			return failsIfFull(saga.Fail(err))
		}
		return saga.Finish("").With(saga.Change{Edit: func(vm *hcp.VM) { vm.Volumes[vm.VolumeAt(v.ID)].Storage = storage }})
	}
	s, err := lookAtVolumes(ctx, in)
	switch {
	case err != nil:
		return saga.Fail(err)
	case s.one != nil:
		return saga.Finish("").With(s.change())
	}
	return failsIfFull(toMachine(ctx, in, s, hcp.AimMade, func() (drivers.Task, error) {
		return keeper.CreateVolumeIn(ctx, in.Token, v.Storage, s.name, v.SizeGiB)
	}, "does not exist"))
}

// detachVolumes detaches the target's volumes that are detached on the source.
func detachVolumes(ctx context.Context, in saga.Input) saga.Result {
	for i, v := range in.VM.Volumes {
		if v.State != hcp.VolumeDetached && in.VM.Counterpart.Volumes[i].State == hcp.VolumeDetached {
			return onVolume(ctx, in, v, detachVolume)
		}
	}
	return saga.Finish("")
}

// onVolume runs an action of a volume job as one part of a step. When it is done, the volume's state is stored and
// its task is dropped, and the step runs again.
func onVolume(ctx context.Context, in saga.Input, v hcp.Volume, action saga.Action) saga.Result {
	in.Job.Params.Volume, in.Job.Params.VolumeGiB = v.ID, v.SizeGiB
	res := action(ctx, in)
	if res.Outcome == saga.Done {
		res.Outcome = saga.Journal
	}
	return res
}

// copyDisks polls the copy of one disk after the other, and stores the checksum of each.
func copyDisks(ctx context.Context, in saga.Input) saga.Result {
	to := in.VM.Counterpart
	disks := append([]hcp.Volume{{ID: drivers.BootDisk, SizeGiB: in.VM.Flavor.DiskGiB}}, to.Volumes...)
	if len(to.Checksums) == len(disks) {
		return saga.Finish("")
	}
	remote, err := in.Mover.Remote(ctx)
	if err != nil {
		return saga.Fail(err)
	}
	reader, canRead := drivers.As[drivers.DiskReader](in.Driver)
	writer, canWrite := drivers.As[drivers.DiskWriter](remote.Driver)
	if !canRead || !canWrite {
		return lacks(hcp.CapDiskExport)
	}
	if in.Round%sourceCheckEvery == sourceCheckEvery-1 { // A failed read is no reason to repeat a long copy.
		if res := verifyRetired(ctx, in); res.NoRetry {
			return res
		}
	}
	done, disk := disks[:len(to.Checksums)], disks[len(to.Checksums)]
	state := in.Mover.Copy(diskcopy.Request{
		From: diskcopy.ReadFunc(func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
			return reader.ReadDisk(drivers.WithVolumesOf(ctx, in.VM), in.Token, *in.VM.Ref, string(disk.ID), receive)
		}),
		To: diskcopy.WriteFunc(func(ctx context.Context, file drivers.DiskFile) error {
			return writer.WriteDisk(drivers.WithVolumesOf(ctx, in.VM.Switched()), in.Token, *to.Ref, string(disk.ID), file)
		}),
		Token:        in.Token,
		FromRef:      *in.VM.Ref,
		ToRef:        *to.Ref,
		Volume:       string(disk.ID),
		SizeGiB:      disk.SizeGiB,
		Format:       to.Format,
		ConvertGuest: in.Job.Params.Move.ConvertGuest && disk.ID == drivers.BootDisk,
	})
	switch {
	case state.Err != nil:
		return saga.Fail(state.Err)
	case state.SHA256 == "":
		res := saga.Repeat(pause(in.Round))
		res.Progress = (100*totalGiB(done) + state.Percent*disk.SizeGiB) / max(totalGiB(disks), 1)
		res.Moved = state.Moved
		return res
	}
	copied := *to
	copied.Checksums = append(slices.Clone(to.Checksums), hcp.DiskChecksum{Volume: disk.ID, SHA256: state.SHA256})
	name := "the boot disk"
	if disk.ID != drivers.BootDisk {
		name = "volume " + string(disk.ID)
	}
	return saga.Result{Outcome: saga.Journal, Trail: fmt.Sprintf("copied %s with SHA-256 checksum %s", name, state.SHA256),
		Change: saga.Change{Edit: func(vm *hcp.VM) { vm.Counterpart = &copied }}}
}

// sourceCheckEvery is how many polls of a copy pass between two checks that the source is still off.
const sourceCheckEvery = 5

func totalGiB(disks []hcp.Volume) int { return hcp.VM{Volumes: disks}.VolumeGiB() }

func cancelCopy(_ context.Context, in saga.Input) saga.Result {
	if !in.Mover.CancelCopy() {
		return saga.Repeat(pause(in.Round))
	}
	return saga.Finish("")
}
