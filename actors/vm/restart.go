package vm

import (
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// A VM that crashes its host, or that cannot start, gets maxRestarts attempts within restartWindow.
// restartPause follows a failed one, because a host's storage and networks may come up late.
const (
	maxRestarts   = 3
	restartWindow = time.Hour
	restartPause  = time.Minute
)

// The condition of a VM that a reboot of its host has stopped, and its reasons.
const (
	rebootCondition = "host_reboot"
	restartPending  = "restart_pending"
	restartLimit    = "restart_limit"
)

// noteObservation records what an observation of the VM's machine says about why it is not running.
func (t *turn) noteObservation(o drivers.Observation) {
	vm := &t.vm
	before := hcp.VM{Power: t.old.Power, LastRun: vm.LastRun} // A job's step has already recorded the new power state.
	vm.LastRun = provider.RunAfter(before, o)
	if o.Power == hcp.PowerRunning {
		vm.ClearCondition(rebootCondition)
		vm.ClearCondition(hcp.ConditionCrashed)
	}
	if provider.HasCrashed(before, o) {
		vm.SetCondition(hcp.Condition{Type: hcp.ConditionCrashed, Reason: hcp.JobTriggerCrash, Since: t.Now,
			Message: "the VM crashed: its process on the host was killed or failed, or its guest panicked"})
	}
	t.notePanic(o)
	if o.HAFailed {
		vm.SetCondition(hcp.Condition{Type: hcp.ConditionHAError, Reason: "start_failed", Since: t.Now,
			Message: "the hypervisor's high availability (HA) has given up on the VM; ask the operator to " + hcp.HAErrorRemedy})
	} else {
		vm.ClearCondition(hcp.ConditionHAError)
	}
	if !o.IOError {
		vm.ClearCondition(hcp.ConditionIOError)
		return
	}
	vm.SetCondition(hcp.Condition{Type: hcp.ConditionIOError, Reason: "storage_error", Since: t.Now,
		Message: "the hypervisor paused the VM because its storage is full or failing; resume the VM after the operator has repaired the storage"})
}

// autoRestart starts a VM that a crash or a reboot of its host has stopped, and reports whether it changed
// anything. The VM stays interrupted until it is seen running, so a failed start is tried again.
func (t *turn) autoRestart() (changed bool) {
	vm := &t.vm
	if !vm.LastRun.Interrupted || !vm.WantsAutoRestart() || t.lacksQuota() {
		return false
	}
	if last := t.Last; last != nil && last.IsAutoRestart() && last.State != hcp.JobSucceeded && t.Now.Sub(last.FinishedAt) < restartPause {
		return false
	}
	recent := slices.DeleteFunc(slices.Clone(vm.AutoRestarts), func(at time.Time) bool { return t.Now.Sub(at) >= restartWindow })
	condition, cause := rebootCondition, "its host rebooted"
	if vm.LastRun.Crashed {
		condition, cause = hcp.ConditionCrashed, "it crashed"
	}
	if len(recent) >= maxRestarts {
		vm.LastRun = hcp.LastRun{}
		vm.SetCondition(hcp.Condition{Type: condition, Reason: restartLimit, Since: t.Now, Message: fmt.Sprintf(
			"the VM stopped because %s, and HCP has reached its limit of %d automatic restarts in an hour; start the VM manually",
			cause, maxRestarts)})
		t.event(hcp.EventResourceUpdated, nil, hcp.EventData{Reason: restartLimit})
		return true
	}
	vm.AutoRestarts = append(recent, t.Now)
	vm.ClearCondition(driftCondition)
	t.isAsked = true
	t.Trail(t.enqueue(hcp.JobStart, hcp.JobParams{Trigger: vm.LastRun.Trigger()}), "restarting the VM because %s", cause)
	t.Accepted()
	return true
}

// interruption names what has stopped the VM without a request, or is empty.
func (t *turn) interruption() string {
	switch vm := &t.vm; {
	case vm.HasCondition(hcp.ConditionCrashed):
		return hcp.JobTriggerCrash
	case vm.LastRun.Interrupted:
		return hcp.JobTriggerHostReboot
	}
	return ""
}

// cancelRestart leaves an interrupted VM off.
func (t *turn) cancelRestart() {
	if vm := &t.vm; vm.LastRun.Interrupted {
		vm.LastRun = hcp.LastRun{}
	}
}

// settleRestart drops a restart that is no longer wanted, and shows one that is pending as a condition.
func (t *turn) settleRestart() {
	vm := &t.vm
	if !vm.WantsAutoRestart() {
		t.cancelRestart()
	}
	isPending := func(c hcp.Condition) bool { return c.Reason == restartPending }
	switch {
	case vm.LastRun.Crashed: // It has a condition of its own.
	case vm.LastRun.Interrupted:
		vm.SetCondition(hcp.Condition{Type: rebootCondition, Reason: restartPending, Since: t.Now,
			Message: "the VM stopped because its host rebooted; HCP restarts it as soon as no maintenance or freeze prevents that"})
	case !vm.WantsAutoRestart() || slices.ContainsFunc(vm.Conditions, isPending):
		vm.ClearCondition(rebootCondition)
	}
}
