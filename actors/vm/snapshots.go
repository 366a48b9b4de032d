package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// acceptSnapshot notes the new snapshot in the commit that accepts it: from there on
// it counts, and its name is taken.
func (t *turn) acceptSnapshot(cmd hcp.Command) (Decision, error) {
	power, err := t.admit(hcp.JobSnapshot)
	if err != nil {
		return Decision{}, err
	}
	vm, s := &t.vm, cmd.Snapshot
	if s.Memory {
		if err := vm.CheckNoGPU("have a snapshot with memory", "create the snapshot without memory"); err != nil {
			return Decision{}, err
		}
	}
	switch {
	case vm.Snapshot(s.Name) != nil:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "name_taken", "the VM already has a snapshot with this name").WithHint("choose another name")
	case slices.ContainsFunc(vm.AttachedVolumes(), func(v hcp.Volume) bool { return v.Key != "" }):
		return Decision{}, hcp.EncryptedInSnapshot()
	case len(vm.Snapshots) >= hcp.MostSnapshots:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "too_many_snapshots", "a VM can have at most %d snapshots", hcp.MostSnapshots).WithHint("delete a snapshot first")
	case s.Memory && (power == hcp.PowerStopped || power == hcp.PowerPaused):
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "wrong_power", "a snapshot can include memory only while the VM is running").
			WithHint("create the snapshot without memory, or start or resume the VM first")
	}
	id := hcp.SnapshotID(t.NewID(hcp.KindSnapshot))
	vm.Snapshots = append(vm.Snapshots, hcp.Snapshot{ID: id, Name: s.Name, State: hcp.SnapshotTaking, CreatedAt: t.Now, HasMemory: s.Memory, Flavor: t.flavorAfterQueue()})
	return t.accepted(cmd, t.enqueue(hcp.JobSnapshot, hcp.JobParams{Snapshot: id, Name: s.Name, Memory: s.Memory}))
}

// acceptRevert holds what the VM had when the snapshot was taken, if that was more.
func (t *turn) acceptRevert(cmd hcp.Command) (Decision, error) {
	if _, err := t.admit(hcp.JobRevert); err != nil {
		return Decision{}, err
	}
	s := t.vm.Snapshot(string(cmd.Snapshot.ID))
	switch {
	case s == nil:
		return Decision{}, hcp.NotFound("snapshot")
	case s.State != hcp.SnapshotReady && s.State != hcp.SnapshotTaking:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "snapshot_not_ready", "the snapshot is %s", s.State).WithHint("choose another snapshot")
	}
	volumes := make([]hcp.Volume, len(t.vm.Volumes))
	for i, v := range t.vm.Volumes {
		volumes[i] = t.volumeAfterQueue(v)
	}
	flavor, options := s.Flavor, cmd.Snapshot.Revert
	affected, err := s.PlanRevert(volumes, options)
	if err != nil {
		return Decision{}, err
	}
	if err := checkConfirmed(affected, cmd.Snapshot.ConfirmedVolumes); err != nil {
		return Decision{}, err
	}
	job := t.enqueue(hcp.JobRevert,
		hcp.JobParams{Snapshot: s.ID, Memory: s.HasMemory, Flavor: &flavor, Revert: &options, Affected: affected, After: t.copiesOf("")})
	t.vm.Desired.Power, _ = job.PowerAfter()
	return t.accepted(cmd, job)
}

func checkConfirmed(affected []hcp.AffectedVolume, confirmed *[]hcp.VolumeID) error {
	for _, v := range affected {
		if confirmed != nil && !slices.Contains(*confirmed, v.ID) {
			return hcp.Errorf(hcp.CodeConflict, "volumes_changed", "the revert would also change the volume %s, which was not confirmed", v.Name).
				WithHint("nothing was done; check what the revert changes now, and confirm that")
		}
	}
	return nil
}

func (t *turn) acceptDeleteSnapshot(cmd hcp.Command) (Decision, error) {
	s := t.vm.Snapshot(string(cmd.Snapshot.ID))
	if s == nil {
		return Decision{}, hcp.NotFound("snapshot")
	}
	for i := range t.Jobs {
		if j := &t.Jobs[i]; j.Kind == hcp.JobDeleteSnapshot && j.Params.Snapshot == s.ID && j.Cancel == nil {
			return t.joined(cmd, j)
		}
	}
	if _, err := t.admit(hcp.JobDeleteSnapshot); err != nil {
		return Decision{}, err
	}
	s.State = hcp.SnapshotDeleting
	return t.accepted(cmd, t.enqueue(hcp.JobDeleteSnapshot, hcp.JobParams{Snapshot: s.ID}))
}

// settleSnapshot draws from the end of a job what became of the snapshot that it took
// or deleted. One of which nobody knows whether it is there stays listed, and counts.
func (t *turn) settleSnapshot(job *hcp.Job) {
	vm := &t.vm
	s := vm.Snapshot(string(job.Params.Snapshot))
	if s == nil || job.Kind == hcp.JobRevert {
		return
	}
	isKept, isDone := job.Kind == hcp.JobSnapshot, job.State == hcp.JobSucceeded
	hasBegun := !job.StartedAt.IsZero() && !isOutdated(job)
	switch {
	case isKept && isDone:
		s.State, s.Volumes = hcp.SnapshotReady, new(possiblyAttached(vm.Volumes))
	case !isKept && !isDone && !hasBegun:
		s.State = hcp.SnapshotReady // nobody has touched it; a failed one is found out by its revert
	case !isKept && !isDone, isKept && hasBegun && isOpen(job):
		s.State = hcp.SnapshotFailed
	default:
		vm.Snapshots = slices.DeleteFunc(vm.Snapshots, func(o hcp.Snapshot) bool { return o.ID == job.Params.Snapshot })
	}
}

// possiblyAttached returns the volumes that a snapshot may include if it is taken now. It is never nil, so that it is stored.
func possiblyAttached(volumes []hcp.Volume) []hcp.VolumeID {
	ids := []hcp.VolumeID{}
	for _, v := range volumes {
		if v.State != hcp.VolumeDetached && v.State != hcp.VolumeCreating {
			ids = append(ids, v.ID)
		}
	}
	return ids
}

// checkRevertRetry refuses a retry that would overwrite a volume which the request was not told of.
func (t *turn) checkRevertRetry(last *hcp.Job) error {
	s := t.vm.Snapshot(string(last.Params.Snapshot))
	for _, v := range t.vm.Volumes {
		if s != nil && s.MayInclude(v) && last.Spares(v.ID) && t.volumeAfterQueue(v).State == hcp.VolumeAttached {
			return hcp.Errorf(hcp.CodeConflict, "not_retryable", "a retry would also revert the volume %s, which is attached now", v.Name).
				WithHint("detach that volume, or request the revert again")
		}
	}
	return nil
}

// repeatedRevert returns the options for the retry of a revert. Its consent does not cover a volume that was detached since.
func (t *turn) repeatedRevert(p hcp.JobParams) hcp.RevertOptions {
	options := *p.Revert
	for _, v := range p.Affected {
		if i := t.vm.VolumeAt(v.ID); v.Effect == hcp.VolumeEffectRevert && i >= 0 && t.vm.Volumes[i].State != hcp.VolumeAttached {
			options.Overwrite = false
		}
	}
	return options
}
