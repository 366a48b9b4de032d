package vm

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// The pause between two checks for late effects is a quarter of the newest call's age, within these bounds.
const (
	minLateCheckPause = 5 * time.Second
	maxLateCheckPause = 15 * time.Minute
)

// lateCallRetention ends the checks on a hypervisor that never responds again.
const lateCallRetention = 30 * 24 * time.Hour

// tracksLateCalls reports whether a kind of job leaves a LateCall. The others only read, or are
// covered by the inventory scan and by their own residue.
func tracksLateCalls(kind hcp.JobKind) bool {
	return !slices.Contains([]hcp.JobKind{hcp.JobCreate, hcp.JobDelete, hcp.JobCleanup, hcp.JobAdopt, hcp.JobUnmanage,
		hcp.JobRefresh, hcp.JobDeleteSnapshot, hcp.JobAddNIC, hcp.JobRemoveNIC, hcp.JobClone, hcp.JobHoldForClone, hcp.JobRebuild, hcp.JobCapture,
		hcp.JobSetSecurityGroups, hcp.JobBackup, hcp.JobRestoreBackup, hcp.JobRestoreInPlace,
		hcp.JobMigrateDisk, hcp.JobMigrateVolume, hcp.JobSetHA}, kind) &&
		!isISOJob(kind) // A driver cannot report what is in the drive.
}

func createsResource(kind hcp.JobKind) bool {
	return kind == hcp.JobCreateVolume || kind == hcp.JobSnapshot
}

// mayTakeEffectLate reports whether a provider call of a finished job may still be under way.
func mayTakeEffectLate(job *hcp.Job) bool {
	switch {
	case job.StartedAt.IsZero() || !tracksLateCalls(job.Kind):
		return false
	case job.Kind.IsMove(): // A retire call that arrives late, or that no rollback took back, would keep the VM from starting.
		return (job.Kind == hcp.JobMove || job.Kind == hcp.JobRollBackMove) && job.Steps[1].Attempts > 0
	case createsResource(job.Kind) && job.Steps[0].Attempts > 1: // An earlier attempt may have been cut off.
		return true
	case job.State == hcp.JobSucceeded:
		return false
	}
	return isUnconfirmed(job)
}

// isUnconfirmed reports whether a job that did not succeed may still have changed the hypervisor, or may yet.
func isUnconfirmed(job *hcp.Job) bool {
	gaveUp := job.Error != nil && (job.Error.Code == hcp.CodeVerificationFailed || job.Error.Reason == "step_deadline")
	return gaveUp || isOpen(job) || slices.ContainsFunc(job.Steps, func(s hcp.Step) bool { return s.Unknown || s.Task.IsWork() })
}

// settleLateCalls updates the VM's late calls for a job that has ended.
func (t *turn) settleLateCalls(job *hcp.Job) {
	vm, isDone := &t.vm, job.State == hcp.JobSucceeded
	power, _ := job.PowerAfter()
	vm.LateCalls = slices.DeleteFunc(vm.LateCalls, func(c hcp.LateCall) bool {
		switch {
		case vm.Lifecycle == hcp.LifecycleDeleted: // Only a volume can outlive its VM, and a released VM keeps its own.
			return c.Kind != hcp.JobCreateVolume || job.Kind == hcp.JobUnmanage && t.old.VolumeAt(c.Params.Volume) >= 0
		case c.Power == hcp.PowerPaused || c.Power == hcp.PowerSuspended: // The effect cannot be told from this job's.
			return isDone && c.Power == power
		}
		return false
	})
	for i, c := range vm.LateCalls {
		if isDone && job.Kind != hcp.JobDeleteVolume && c.Kind == hcp.JobCreateVolume && c.Params.Volume == job.Params.Volume {
			vm.LateCalls[i].WasUsable = true
		}
	}
	if mayTakeEffectLate(job) {
		if job.Kind == hcp.JobBin || job.Kind == hcp.JobReboot && job.Step == 0 {
			power = hcp.PowerStopped
		}
		vm.LateCalls = append(vm.LateCalls, hcp.LateCall{Job: job.ID, Kind: job.Kind, Params: job.Params, Power: power,
			WasUsable: isDone, Since: t.Now})
	}
	if mayDetachLate(job) {
		vm.LateCalls = append(vm.LateCalls, hcp.LateCall{Job: job.ID, Kind: hcp.JobDetachVolume, Params: job.Params, Since: t.Now})
	}
	vm.LateCheckAt = zeroTime
	if len(vm.LateCalls) > 0 {
		vm.LateCheckAt = t.Now.Add(minLateCheckPause)
	}
}

// beginLateCheck stores the time of the next check before this one runs, so that a hypervisor that
// does not respond is not asked at every scan.
func (t *turn) beginLateCheck() Decision {
	vm := &t.vm
	age := t.Now.Sub(vm.LateCalls[len(vm.LateCalls)-1].Since)
	vm.LateCheckAt = t.Now.Add(min(max(age/4, minLateCheckPause), maxLateCheckPause))
	vm.LateCalls = slices.DeleteFunc(vm.LateCalls, func(c hcp.LateCall) bool { return t.Now.Sub(c.Since) > lateCallRetention })
	d := t.unchangedForTenant()
	d.checksLateCalls = len(vm.LateCalls) > 0
	return d
}

// unchangedForTenant closes a turn that changed only the late calls.
func (t *turn) unchangedForTenant() Decision {
	d := t.decision()
	d.State.VM.UpdatedAt, d.Commit.VM.UpdatedAt = t.old.UpdatedAt, t.old.UpdatedAt
	return d
}

// hasLateResidue reports whether a job needs attention because its call took effect late. These
// kinds of job need it for no other reason.
func hasLateResidue(job hcp.Job) bool {
	return job.State == hcp.JobNeedsAttention && tracksLateCalls(job.Kind) && !job.Kind.IsForOperators()
}

// settleLateCondition keeps the condition by which the system status finds late residue.
func (t *turn) settleLateCondition() {
	vm := &t.vm
	switch {
	case t.Last != nil && hasLateResidue(*t.Last), slices.ContainsFunc(t.Attention, hasLateResidue):
		if !vm.HasCondition("leftover") {
			vm.SetCondition(hcp.Condition{Type: "leftover", Reason: hcp.JobTriggerLateEffect, Since: t.Now,
				Message: "an operation took effect on the hypervisor after its job had failed; see the job that needs attention"})
		}
	case slices.ContainsFunc(vm.Conditions, func(c hcp.Condition) bool { return c.Type == "leftover" && c.Reason == hcp.JobTriggerLateEffect }):
		vm.ClearCondition("leftover")
	}
}

// clearsLateResidue reports whether the job by has removed or accepted the late residue of old.
func (t *turn) clearsLateResidue(by, old *hcp.Job) bool {
	vm := &t.vm
	isSameVolume := old.Params.Volume != "" && old.Params.Volume == by.Params.Volume
	_, setsPower := by.PowerAfter()
	switch {
	case by.State != hcp.JobSucceeded:
		return false
	case old.Kind == hcp.JobCreateVolume:
		return isSameVolume || vm.VolumeAt(old.Params.Volume) < 0
	case old.Kind == hcp.JobSnapshot:
		return vm.Snapshot(string(old.Params.Snapshot)) == nil
	case by.Kind == hcp.JobRefresh, vm.Lifecycle == hcp.LifecycleDeleted:
		return true
	case isVolumeJob(old.Kind):
		return isSameVolume
	case old.Params.Flavor != nil:
		return by.Params.Flavor != nil
	}
	return setsPower
}
