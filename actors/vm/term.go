package vm

import (
	"net/http"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// acceptDelete is always taken, but for a VM that is protected: it frees the name at
// once, ends what is before it and waits for the turn. Where the project has a recycle
// bin the VM goes there first.
func (t *turn) acceptDelete(cmd hcp.Command) (Decision, error) {
	vm := &t.vm
	way := hcp.DeleteVM{}
	if cmd.Delete != nil {
		way = *cmd.Delete
	}
	if err := cmd.Call.Parent.CheckOwner(noun, vm.Parent); err != nil {
		return Decision{}, err
	}
	if vm.DeletionProtection {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "deletion_protected", "the VM has deletion protection enabled").
			WithHint("disable deletion_protection first")
	}
	if vm.Adopting() {
		// The machine is not ours: all that may go is our marker.
		cmd.Reason = "deleted"
		return t.acceptUnmanage(cmd)
	}
	isBin := way.Retention > 0 && (vm.Lifecycle == hcp.LifecycleActive || vm.Lifecycle == hcp.LifecycleBinned)
	for i := range t.Jobs {
		if j := &t.Jobs[i]; j.Kind == hcp.JobDelete || isBin && j.Kind == hcp.JobBin {
			if way.DropVolumes && !j.Params.DropVolumes {
				j.Params.DropVolumes = true
				t.Trail(j, "a later request also deletes the data volumes")
			}
			return t.joined(cmd, j)
		}
	}
	if isBin && vm.Lifecycle == hcp.LifecycleBinned {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "already_binned", "the VM is already in the recycle bin").
			WithHint("restore it, or delete it permanently")
	}
	if isBin {
		return t.accepted(cmd, t.toBin(way))
	}
	job, err := t.toDelete(way.DropVolumes)
	if err != nil {
		return Decision{}, err
	}
	return t.accepted(cmd, job)
}

// toDelete ends what the VM has to do and asks for its delete.
func (t *turn) toDelete(dropVolumes bool) (*hcp.Job, error) {
	vm := &t.vm
	next, err := vm.Lifecycle.Next(hcp.TriggerDeleteAsked)
	if err != nil {
		return nil, err
	}
	kept, copies := t.jobsBeforeDelete()
	vm.Lifecycle, vm.Bin = next, nil
	vm.Desired.Power = hcp.PowerStopped
	t.CancelExcept("deleted", kept)
	return t.enqueue(hcp.JobDelete, hcp.JobParams{StopMode: hcp.StopForce, DropVolumes: dropVolumes || vm.Cloning, After: copies}), nil
}

// toBin puts the VM off and keeps it for a while.
func (t *turn) toBin(way hcp.DeleteVM) *hcp.Job {
	vm := &t.vm
	t.move(hcp.TriggerBinned)
	vm.Bin = &hcp.Bin{At: t.Now, Until: t.Now.Add(way.Retention), By: t.Call.Actor, DropVolumes: way.DropVolumes}
	vm.Desired.Power = hcp.PowerStopped
	vm.Generation++
	kept, copies := t.jobsBeforeDelete()
	t.CancelExcept("binned", kept)
	return t.enqueue(hcp.JobBin, hcp.JobParams{StopMode: hcp.StopGraceful, StopAnyway: true, DropVolumes: way.DropVolumes, After: copies})
}

// settleBin draws from the end of the job that puts a VM into the bin whether it is there.
func (t *turn) settleBin(job *hcp.Job) {
	vm := &t.vm
	if job.Kind != hcp.JobBin || vm.Lifecycle != hcp.LifecycleBinned {
		return
	}
	if job.State == hcp.JobSucceeded {
		vm.Bin.DropVolumes = job.Params.DropVolumes
		until := vm.Bin.Until
		t.event(hcp.EventVMBinned, job, hcp.EventData{At: &until})
		return
	}
	t.move(hcp.TriggerRestored)
	vm.Bin = nil
	vm.Generation++
}

// settleRefusedStop leaves a VM running that has the last access to an encrypted volume. Its expiry would go on to delete it,
// and is therefore postponed.
func (t *turn) settleRefusedStop(job *hcp.Job) {
	vm := &t.vm
	isStop := job.Kind == hcp.JobStop || job.Kind == hcp.JobBin
	if !isStop || job.Error == nil || job.Error.Reason != hcp.ReasonKeyMissing || vm.Lifecycle != hcp.LifecycleActive {
		return
	}
	vm.Desired.Power = hcp.PowerRunning
	vm.Generation++
	if vm.Expiry == hcp.ExpiryStopped {
		vm.ExpiresAt, vm.Expiry = t.Now.Add(restoreGrace).Truncate(time.Second), ""
		t.event(hcp.EventResourceUpdated, nil, hcp.EventData{OldState: t.old.State(), NewState: vm.State(), Reason: hcp.ReasonKeyMissing})
	}
}

// acceptRestore takes the VM out of the bin. It stays off.
func (t *turn) acceptRestore(cmd hcp.Command) (Decision, error) {
	vm := &t.vm
	switch {
	case vm.Lifecycle != hcp.LifecycleBinned:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_binned", "the VM is not in the recycle bin").WithHint("no action is needed")
	case len(t.Jobs) == 1 && (t.Jobs[0].Kind.IsMigration() || t.Jobs[0].Kind == hcp.JobSetHA):
		t.KeepRunning()
	case len(t.Jobs) > 0:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "job_running", "the VM is still being moved to the recycle bin").WithHint("wait for the job, or cancel it")
	}
	t.move(hcp.TriggerRestored)
	vm.Bin = nil
	vm.ClearCondition(deletionHeld)
	vm.Generation++
	if cmd.Update != nil && cmd.Update.Name != nil {
		vm.Name = *cmd.Update.Name
	}
	if !vm.ExpiresAt.IsZero() && !t.Now.Before(vm.ExpiresAt) { // it would be deleted again at once
		vm.ExpiresAt, vm.Expiry = zeroTime, ""
	}
	t.event(hcp.EventVMRestored, nil, hcp.EventData{OldState: t.old.State(), NewState: vm.State()})
	return t.answered(cmd, nil, http.StatusOK)
}

// Tend does what is due by itself: the steps of an expiry, and the end of the time in
// the recycle bin. retention is that of the project's bin.
func (c *Core) Tend(st State, retention time.Duration, now time.Time) Decision {
	due := st.VM.DueAt()
	if !st.exists() || len(st.Jobs) > 0 || due.IsZero() || now.Before(due) {
		return Decision{State: st}
	}
	t := c.begin(st, now)
	vm := &t.vm
	grace := vm.ExpiresAt.Add(hcp.ExpiryGrace)
	switch {
	case len(vm.LateCalls) > 0 && due.Equal(vm.LateCheckAt):
		return t.beginLateCheck()
	case vm.Counterpart != nil && due.Equal(vm.Counterpart.LateUntil):
		vm.ChangeCounterpart(func(target *hcp.VM) { target.LateUntil = zeroTime })
		t.deleteCounterpart(hcp.JobTriggerLateEffect)
		t.StartHead()
	case vm.Lifecycle == hcp.LifecycleBinned:
		t.end(vm.Bin.DropVolumes)
	case vm.Expiry == "":
		vm.Expiry = hcp.ExpiryWarned
		at := vm.ExpiresAt
		t.event(hcp.EventVMExpiring, nil, hcp.EventData{At: &at})
	case vm.Expiry == hcp.ExpiryWarned:
		vm.Expiry, vm.LastRun = hcp.ExpiryStopped, hcp.LastRun{} // It is not restarted after a host reboot.
		data := hcp.EventData{At: &grace}
		if vm.DeletionProtection {
			data.At = nil
		}
		t.event(hcp.EventVMExpired, nil, data)
		if vm.Lifecycle == hcp.LifecycleActive && vm.Power != hcp.PowerStopped {
			vm.Desired.Power = hcp.PowerStopped
			t.Trail(t.enqueue(hcp.JobStop, hcp.JobParams{StopMode: hcp.StopGraceful, StopAnyway: true}), "the VM has expired")
			t.StartHead()
		}
	case retention > 0 && vm.Lifecycle == hcp.LifecycleActive:
		t.Trail(t.toBin(hcp.DeleteVM{Retention: retention}), "the VM has expired")
		t.StartHead()
	default:
		t.end(false) // whoever expires has not asked for the end of its data
	}
	return t.decision()
}

// end deletes a VM whose time is over.
func (t *turn) end(dropVolumes bool) {
	job, err := t.toDelete(dropVolumes)
	if err != nil {
		panic("lifecycle table lacks an edge: " + err.Error())
	}
	t.Trail(job, "the VM's expiry or retention period has ended")
	t.StartHead()
}

// hasDetached reports whether the VM has volumes that no machine holds.
func hasDetached(vm *hcp.VM) bool {
	return slices.ContainsFunc(vm.Volumes, func(v hcp.Volume) bool { return v.State != hcp.VolumeAttached })
}
