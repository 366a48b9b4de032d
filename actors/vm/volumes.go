package vm

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// volumeJobs maps the verbs about data volumes to their jobs.
var volumeJobs = map[hcp.Verb]hcp.JobKind{
	hcp.VerbCreateVolume: hcp.JobCreateVolume, hcp.VerbAttachVolume: hcp.JobAttachVolume, hcp.VerbDetachVolume: hcp.JobDetachVolume,
	hcp.VerbGrowVolume: hcp.JobGrowVolume, hcp.VerbDeleteVolume: hcp.JobDeleteVolume,
}

func isVolumeJob(kind hcp.JobKind) bool { return slices.Contains(hcp.VolumeJobs(), kind) }

// acceptVolume judges what is asked of a data volume against how it will be after the
// VM's jobs. A new one is recorded, and counts, from this commit on.
func (t *turn) acceptVolume(cmd hcp.Command, kind hcp.JobKind) (Decision, error) {
	vm, wish := &t.vm, cmd.Volume
	params := hcp.JobParams{Volume: wish.ID, VolumeGiB: wish.SizeGiB, AttachVolume: wish.Attach}
	if n := len(t.Jobs); n > 0 && kind != hcp.JobCreateVolume {
		last := &t.Jobs[n-1]
		if last.Kind == kind && last.Params.Volume == wish.ID && last.Params.VolumeGiB == wish.SizeGiB && last.Cancel == nil && last.Phase == hcp.PhaseForward {
			return t.joined(cmd, last)
		}
	}
	if _, err := t.admit(kind); err != nil && !t.isLeftBehind(kind, wish.ID) {
		return Decision{}, err
	}
	if err := t.checkNotMigrating(wish.ID); err != nil {
		return Decision{}, err
	}
	if err := t.borrow(kind, wish); err != nil {
		return Decision{}, err
	}
	if kind == hcp.JobCreateVolume {
		if err := t.newVolume(wish, &params); err != nil {
			return Decision{}, err
		}
		return t.accepted(cmd, t.enqueue(kind, params))
	}
	i := vm.VolumeAt(wish.ID)
	if i < 0 {
		return Decision{}, hcp.NotFound("volume")
	}
	if err := judgeVolume(kind, t.volumeAfterQueue(vm.Volumes[i]), wish.SizeGiB); err != nil {
		return Decision{}, err
	}
	params.VolumeName = vm.Volumes[i].Name
	if kind == hcp.JobDeleteVolume {
		params.After = t.copiesOf(wish.ID)
	}
	return t.accepted(cmd, t.enqueue(kind, params))
}

func (t *turn) newVolume(wish *hcp.VolumeWish, params *hcp.JobParams) error {
	vm := &t.vm
	switch {
	case slices.ContainsFunc(vm.Volumes, func(v hcp.Volume) bool { return v.Name == wish.Name }):
		return hcp.Errorf(hcp.CodeConflict, "name_taken", "the VM already has a volume with this name").WithHint("choose another name")
	case len(vm.Volumes) >= hcp.MaxVolumes:
		return hcp.Errorf(hcp.CodeConflict, "too_many_volumes", "a VM can have at most %d data volumes", hcp.MaxVolumes).WithHint("grow an existing volume, or delete one")
	}
	params.Volume, params.VolumeName = hcp.VolumeID(t.NewID(hcp.KindVolume)), wish.Name
	vm.Volumes = append(vm.Volumes, hcp.Volume{ID: params.Volume, Name: wish.Name, SizeGiB: wish.SizeGiB, State: hcp.VolumeCreating, CreatedAt: t.Now})
	slices.SortFunc(vm.Volumes, func(a, b hcp.Volume) int { return cmp.Compare(a.ID, b.ID) })
	return nil
}

// volumeAfterQueue is how the volume will be when the VM's jobs have succeeded.
func (t *turn) volumeAfterQueue(v hcp.Volume) hcp.Volume {
	v.SizeGiB = v.Counts()
	for _, j := range t.Jobs {
		if j.Cancel != nil || j.Phase != hcp.PhaseForward {
			continue
		}
		switch {
		case slices.Contains(j.Params.Affected, hcp.AffectedVolume{ID: v.ID, Name: v.Name, Effect: hcp.VolumeEffectOverwrite}):
			v.State = hcp.VolumeAttached
		case slices.Contains(j.Params.Affected, hcp.AffectedVolume{ID: v.ID, Name: v.Name, Effect: hcp.VolumeEffectDetach}):
			v.State = hcp.VolumeDetached
		case j.Params.Volume != v.ID:
		case j.Kind == hcp.JobAttachVolume, j.Kind == hcp.JobCreateVolume && j.Params.AttachVolume:
			v.State = hcp.VolumeAttached
		case j.Kind == hcp.JobDetachVolume, j.Kind == hcp.JobCreateVolume:
			v.State = hcp.VolumeDetached
		case j.Kind == hcp.JobDeleteVolume:
			v.State = hcp.VolumeMissing
		}
	}
	return v
}

// judgeVolume says whether a volume in that state takes the verb. Where the state is
// not known the hypervisor is asked.
func judgeVolume(kind hcp.JobKind, v hcp.Volume, gib int) error {
	isUnsure := v.State == hcp.VolumeUnknown
	switch {
	case v.State == hcp.VolumeMissing && v.IsBorrowed() && (kind == hcp.JobAttachVolume || kind == hcp.JobDetachVolume):
	case v.State == hcp.VolumeMissing && kind != hcp.JobDeleteVolume:
		return hcp.Errorf(hcp.CodeConflict, "volume_missing", "the volume no longer exists on the hypervisor").WithHint("refresh the VM to check again, or delete the volume")
	case kind == hcp.JobDetachVolume && v.LeftOn != nil:
	case kind == hcp.JobAttachVolume && v.State == hcp.VolumeAttached, kind == hcp.JobDetachVolume && v.State == hcp.VolumeDetached:
		return hcp.Errorf(hcp.CodeConflict, "already_in_state", "the volume is already %s", v.State).WithHint("no action is needed")
	case kind == hcp.JobDeleteVolume && v.State == hcp.VolumeAttached && v.LeftOn == nil:
		return hcp.Errorf(hcp.CodeConflict, "volume_attached", "the volume is attached").WithHint("detach it first")
	case kind == hcp.JobGrowVolume && v.State != hcp.VolumeAttached && !isUnsure:
		return hcp.Errorf(hcp.CodeConflict, "not_attached", "a volume can be grown only while it is attached").WithHint("attach it first")
	case kind == hcp.JobGrowVolume && gib < v.SizeGiB:
		return hcp.Errorf(hcp.CodeConflict, "shrink", "a volume cannot be shrunk: it is %d GiB and the request is for %d GiB", v.SizeGiB, gib).
			WithHint("create a smaller volume and copy the data to it")
	case kind == hcp.JobGrowVolume && gib == v.SizeGiB && !isUnsure:
		return hcp.Errorf(hcp.CodeConflict, "already_in_state", "the volume already has the requested size").WithHint("no action is needed")
	}
	return nil
}

// reserveVolumes notes how large volumes may be before the VM's jobs are through.
func (t *turn) reserveVolumes() {
	for i := range t.vm.Volumes {
		v := &t.vm.Volumes[i]
		v.GrowTo = 0
		for _, j := range t.Jobs {
			if j.Kind == hcp.JobGrowVolume && j.Params.Volume == v.ID {
				v.GrowTo = max(v.GrowTo, j.Params.VolumeGiB)
			}
		}
	}
}

// settleVolume draws from the end of a job what became of its volume, beyond what was
// read. One of which nobody knows whether it is there stays listed, and counts.
func (t *turn) settleVolume(job *hcp.Job) {
	vm := &t.vm
	i := vm.VolumeAt(job.Params.Volume)
	if i < 0 || !isVolumeJob(job.Kind) {
		return
	}
	isDone, v := job.State == hcp.JobSucceeded, &vm.Volumes[i]
	isUnsure := !isDone && (slices.ContainsFunc(job.Steps, func(s hcp.Step) bool { return s.Unknown && s.State == hcp.StepFailed }) ||
		job.Cancel != nil && !job.StartedAt.IsZero() && (job.Kind == hcp.JobDetachVolume || job.Kind == hcp.JobGrowVolume)) // nothing took it back
	if isDone && job.Kind == hcp.JobDetachVolume {
		v.LeftOn = nil
		if v.IsBorrowed() { // A missing one is given up.
			v.State = hcp.VolumeDetached
		}
	}
	if isDone {
		vm.Generation++
		defer func() {
			t.event(hcp.EventResourceUpdated, job, hcp.EventData{OldState: t.old.State(), NewState: vm.State()})
		}()
	}
	switch {
	case job.Kind == hcp.JobDeleteVolume && isDone, job.Kind == hcp.JobCreateVolume && !isDone && (job.StartedAt.IsZero() || !isOpen(job)):
		if v.Leftover != "" { // That copy is an orphan now, and no refresh may take it in.
			vm.ReleasedVolumes = append(vm.ReleasedVolumes, v.ID)
		}
		vm.Volumes = slices.Delete(vm.Volumes, i, i+1)
	case job.Kind == hcp.JobCreateVolume && v.State == hcp.VolumeCreating, isUnsure:
		v.State = hcp.VolumeUnknown
		if job.Kind == hcp.JobGrowVolume {
			v.SizeGiB = max(v.SizeGiB, job.Params.VolumeGiB)
		}
	}
}

// dropMissingVolumes forgets those that went with the VM. A borrowed one is returned as missing instead.
func (t *turn) dropMissingVolumes() {
	t.vm.Volumes = slices.DeleteFunc(t.vm.Volumes, func(v hcp.Volume) bool { return v.State == hcp.VolumeMissing && !v.IsBorrowed() })
}

// leaveVolumesOn notes which machine may go on using the VM's volumes.
func (t *turn) leaveVolumesOn(ref *hcp.ProviderRef) {
	for i := range t.vm.Volumes {
		if v := &t.vm.Volumes[i]; ref != nil && v.State == hcp.VolumeAttached {
			on := *ref
			v.LeftOn = &on
		}
	}
}

// volumeEvents reports the volumes that have gone missing or come back, unless a job of HCP is the cause.
func (t *turn) volumeEvents() {
	for _, v := range t.vm.Volumes {
		i := t.old.VolumeAt(v.ID)
		if i < 0 || (v.State == hcp.VolumeMissing) == (t.old.Volumes[i].State == hcp.VolumeMissing) {
			continue
		}
		job := t.causingJob()
		switch {
		case job != nil && job.Kind == hcp.JobDelete && !v.IsBorrowed():
		case job != nil && (job.Kind == hcp.JobDeleteVolume && job.Params.Volume == v.ID || job.Kind.IsMove()):
		case t.vm.Cloning, job != nil && job.Kind == hcp.JobRestoreInPlace:
		case v.State == hcp.VolumeMissing:
			t.effect(hcp.EventVMVolumeMissing, job, hcp.EventData{Volume: v.ID})
		case job == nil || job.Kind != hcp.JobDetachVolume:
			t.effect(hcp.EventVMVolumeFound, job, hcp.EventData{Volume: v.ID})
		}
	}
}
