package vm

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// recordLateEffect updates the VM if the call has taken effect, and queues a job that removes what
// the tenant never had. It returns the residue, whose Kind is empty if the effect left none.
func (t *turn) recordLateEffect(f lateFinding) (residue hcp.Residue, isFound bool) {
	switch {
	case f.call.Kind == hcp.JobCreateVolume:
		return t.recordLateVolume(f)
	case isVolumeJob(f.call.Kind):
		return t.recordLateVolumeChange(f)
	case f.call.Kind == hcp.JobSnapshot:
		return t.recordLateSnapshot(f)
	case f.machine == nil:
		return residue, false
	case f.call.Kind == hcp.JobMigrate:
		return residue, t.recordLateMigration(f)
	case f.call.Kind.IsMove():
		return residue, t.recordLateMove(f)
	case t.recordLateSizes(f):
		return hcp.Residue{Kind: "size", Name: t.vm.Name}, true
	}
	return hcp.Residue{Kind: "power", Name: t.vm.Name}, t.recordLatePower(f)
}

// lateName names a volume or snapshot whose own name may have been reused.
func lateName(id string) string { return "late-" + id[max(len(id)-8, 0):] }

func (t *turn) recordLateVolume(f lateFinding) (residue hcp.Residue, isFound bool) {
	vm, id := &t.vm, f.call.Params.Volume
	i := vm.VolumeAt(id)
	if f.volume == nil || f.call.WasUsable && i >= 0 {
		return residue, false
	}
	if i < 0 {
		name := lateName(string(id))
		vm.Volumes = append(vm.Volumes, hcp.Volume{ID: id, Name: name, CreatedAt: t.Now})
		slices.SortFunc(vm.Volumes, func(a, b hcp.Volume) int { return cmp.Compare(a.ID, b.ID) })
		if !f.call.WasUsable && !f.volume.IsAttached {
			t.enqueue(hcp.JobDeleteVolume, hcp.JobParams{Volume: id, VolumeName: name, Trigger: hcp.JobTriggerLateEffect})
		}
	}
	return t.updateVolume(f, "volume"), true
}

// recordLateVolumeChange does not reverse a change, because the guest may already depend on it.
func (t *turn) recordLateVolumeChange(f lateFinding) (residue hcp.Residue, isFound bool) {
	i := t.vm.VolumeAt(f.call.Params.Volume)
	if i < 0 {
		return residue, false
	}
	switch v, seen, kind := &t.vm.Volumes[i], f.volume, f.call.Kind; {
	case seen == nil && kind == hcp.JobDeleteVolume && v.State != hcp.VolumeMissing:
		v.State, v.LeftOn = hcp.VolumeMissing, nil
		return residue, true
	case seen == nil:
	case kind == hcp.JobAttachVolume && seen.IsAttached && v.State != hcp.VolumeAttached:
		return t.updateVolume(f, "attachment"), true
	case kind == hcp.JobDetachVolume && !seen.IsAttached && v.State != hcp.VolumeDetached:
		if f.call.Params.Storage != nil && t.vm.Lifecycle == hcp.LifecycleActive { // Nobody has asked for the detach of a migration.
			t.enqueue(hcp.JobAttachVolume, hcp.JobParams{Volume: v.ID, VolumeName: v.Name, Trigger: hcp.JobTriggerLateEffect})
		}
		return t.updateVolume(f, ""), true
	case kind == hcp.JobGrowVolume && seen.SizeGiB >= f.call.Params.VolumeGiB && (v.State == hcp.VolumeUnknown || v.SizeGiB < seen.SizeGiB):
		return t.updateVolume(f, "size"), true
	}
	return residue, false
}

// updateVolume copies a finding into the volume's record, and returns it as residue of that kind.
func (t *turn) updateVolume(f lateFinding, kind string) hcp.Residue {
	v := &t.vm.Volumes[t.vm.VolumeAt(f.call.Params.Volume)]
	v.SizeGiB, v.Storage, v.State = f.volume.SizeGiB, f.volume.Storage, hcp.VolumeDetached
	if f.volume.IsAttached {
		v.State = hcp.VolumeAttached
	}
	return hcp.Residue{Kind: kind, Name: v.Name, Ref: string(v.ID)}
}

func (t *turn) recordLateSnapshot(f lateFinding) (residue hcp.Residue, isFound bool) {
	vm, id := &t.vm, f.call.Params.Snapshot
	isListed := vm.Snapshot(string(id)) != nil
	if f.snapshot == nil || f.call.WasUsable && isListed {
		return residue, false
	}
	if !isListed {
		s := hcp.Snapshot{ID: id, Name: lateName(string(id)), State: hcp.SnapshotFailed, CreatedAt: t.Now,
			HasMemory: f.snapshot.HasMemory, Flavor: vm.Flavor}
		if !f.call.WasUsable {
			s.State = hcp.SnapshotDeleting
			t.enqueue(hcp.JobDeleteSnapshot, hcp.JobParams{Snapshot: id, Trigger: hcp.JobTriggerLateEffect})
		}
		vm.Snapshots = append(vm.Snapshots, s)
	}
	return hcp.Residue{Kind: "snapshot", Name: vm.Snapshot(string(id)).Name, Ref: string(id)}, true
}

// recordLateSizes makes the sizes of a late resize or revert count toward the quota.
func (t *turn) recordLateSizes(f lateFinding) bool {
	vm, to, seen := &t.vm, f.call.Params.Flavor, f.machine
	if to == nil {
		return false
	}
	has := vm.Flavor
	if seen.VCPUs == to.VCPUs && seen.MemoryMiB == to.MemoryMiB {
		has = *to
	}
	has.DiskGiB = vm.Flavor.DiskGiB
	if growth := to.DiskGiB - has.DiskGiB; growth > 0 && seen.DiskGiB == vm.Shape().DiskGiB+growth {
		has.DiskGiB = to.DiskGiB
	}
	if has.SameSizes(vm.Flavor) {
		return false
	}
	vm.Flavor = has
	return true
}

// recordLatePower ignores the desired power state, which leaves nothing to clean up. The drift
// policy decides about any other, except in the recycle bin, where it does not apply.
func (t *turn) recordLatePower(f lateFinding) bool {
	vm, power := &t.vm, f.machine.Power
	if power != f.call.Power || power == vm.Desired.Power {
		return false
	}
	vm.Power, vm.PowerAt = power, t.Now
	if vm.Lifecycle == hcp.LifecycleBinned {
		t.enqueue(hcp.JobStop, hcp.JobParams{StopMode: hcp.StopForce, Trigger: hcp.JobTriggerLateEffect})
	}
	return true
}

// reportLateEffect adds the effect to the job whose call had it. A job that had failed needs
// attention from then on, until clearsLateResidue or an operator ends that.
func (t *turn) reportLateEffect(f lateFinding, residue hcp.Residue) {
	if f.job == nil {
		return
	}
	job := f.job.Clone()
	job.AddTrail(t.Now, "a provider call of this job took effect after the job had ended")
	if residue.Kind != "" {
		residue.Where = t.vm.ZoneName
		if !slices.Contains(job.Residue, residue) {
			job.Residue = append(job.Residue, residue)
		}
		if job.State != hcp.JobSucceeded && job.Abandoned == nil {
			job.State = hcp.JobNeedsAttention
		}
	}
	t.Commit.Jobs = append(t.Commit.Jobs, job)
	if named := t.vm.LastJob; named != nil && named.ID == job.ID {
		named.State, t.Last = job.State, &job
	} else if job.State == hcp.JobNeedsAttention {
		t.Attention = append(slices.Clone(t.Attention), job)
	}
}
