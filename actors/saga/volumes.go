package saga

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Volumes is what the hypervisor shows of a VM's data volumes, every store read.
type Volumes struct{ Seen []drivers.Volume }

// apply brings the VM's records into step with it. One of ours that has no record came
// late: a call that made it was given up. It is taken in, so that somebody pays for it
// and can delete it.
func (s *Volumes) apply(vm *hcp.VM) {
	if s == nil {
		return
	}
	for i := range vm.Volumes {
		v := &vm.Volumes[i]
		at := slices.IndexFunc(s.Seen, func(one drivers.Volume) bool { return one.IsOurs && one.Name == string(v.ID) })
		switch {
		case at >= 0:
			v.SizeGiB, v.State, v.Storage = s.Seen[at].SizeGiB, shownAs(s.Seen[at]), s.Seen[at].Storage
			v.Key = cmp.Or(v.Key, s.Seen[at].Key)
			if v.State == hcp.VolumeAttached {
				v.LeftOn = nil
			}
		case v.State != hcp.VolumeCreating:
			v.State, v.LeftOn = hcp.VolumeMissing, nil
		}
	}
	for _, one := range s.Seen {
		id := hcp.VolumeID(one.Name)
		if !one.IsOurs || vm.VolumeAt(id) >= 0 || slices.Contains(vm.ReleasedVolumes, id) || !hcp.IsID(hcp.KindVolume, one.Name) {
			continue
		}
		vm.Volumes = append(vm.Volumes, hcp.Volume{ID: id, Name: "late-" + one.Name[len(one.Name)-8:], SizeGiB: one.SizeGiB,
			State: shownAs(one), Storage: one.Storage, CreatedAt: vm.UpdatedAt, Key: one.Key})
		slices.SortFunc(vm.Volumes, func(a, b hcp.Volume) int { return cmp.Compare(a.ID, b.ID) })
	}
}

func shownAs(v drivers.Volume) hcp.VolumeState {
	if v.IsAttached {
		return hcp.VolumeAttached
	}
	return hcp.VolumeDetached
}

// withVolumesOf tells the driver where the VM's volumes are, so that it asks no other storage.
func withVolumesOf(ctx context.Context, in Input) context.Context {
	vm := in.VM
	records := make([]drivers.VolumeRecord, len(vm.Volumes))
	for i, v := range vm.Volumes {
		records[i] = drivers.VolumeRecord{Name: string(v.ID), Storage: v.Storage, Home: v.StoredUnder(), IsSpared: keepsData(in.Job, v),
			Leftover: v.Leftover, Key: v.Key,
			IsNew: v.State == hcp.VolumeCreating && vm.Ref != nil && v.Storage == "" && !v.IsBorrowed(),
			IsUnwanted: in.Job.Kind == hcp.JobDeleteVolume && in.Job.Params.Volume == v.ID || isDiscarded(in.Job, v) ||
				isDropped(in, v) || vm.Cloning && (!in.Job.Kind.CreatesCopy() || in.Job.Phase == hcp.PhaseUndo)}
	}
	own := drivers.Copy{ID: vm.CopyID, Pool: vm.Pool, IsOneOfTwo: vm.Counterpart != nil}
	ctx = drivers.WithKeyring(ctx, in.Keyring, vm.Project)
	if reopensVolumes(in.Job) {
		ctx = drivers.WithReopen(ctx)
	}
	return drivers.WithVolumeRecords(drivers.WithCopy(ctx, own), records)
}

// reopensVolumes reports whether a job stops the VM only for a while.
func reopensVolumes(job hcp.Job) bool {
	return job.Phase != hcp.PhaseUndo && (job.Kind == hcp.JobReboot || job.Kind == hcp.JobRebuild || job.Kind == hcp.JobRestoreInPlace)
}

// isDropped reports whether the job has deleted the VM or its counterpart, and deletes the volume next.
func isDropped(in Input, v hcp.Volume) bool {
	return in.Job.Params.DropVolumes && !v.IsBorrowed() && (in.Job.Kind.IsMove() || in.Job.Kind == hcp.JobDelete && in.VM.Ref == nil)
}

// keepsData reports whether a revert has promised that, which must hold even if its snapshot includes the volume after all.
func keepsData(job hcp.Job, v hcp.Volume) bool {
	detached := hcp.AffectedVolume{ID: v.ID, Name: v.Name, Effect: hcp.VolumeEffectDetach}
	return job.Spares(v.ID) || slices.Contains(job.Params.Affected, detached)
}

// isDiscarded reports whether a restore in place is rolling back the create of a volume.
func isDiscarded(job hcp.Job, v hcp.Volume) bool {
	return job.Kind == hcp.JobRestoreInPlace && job.Phase == hcp.PhaseUndo && slices.Contains(job.Params.Restore.OldDisks, v.ID)
}
