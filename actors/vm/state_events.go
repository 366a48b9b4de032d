package vm

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// stateEvents reports how this turn changed the state that a tenant sees.
func (t *turn) stateEvents() {
	vm, job := &t.vm, t.causingJob()
	oldState, newState := t.old.State(), vm.State()
	change := hcp.EventData{OldState: oldState, NewState: newState, OldPower: t.old.Power, NewPower: vm.Power}
	switch {
	case t.old.ID == "":
		change.OldState, change.OldPower = "", ""
		t.effect(hcp.EventResourceCreated, t.Head(), change)
		return
	case vm.Lifecycle == hcp.LifecycleDeleted && t.old.Lifecycle != hcp.LifecycleDeleted:
		if last := t.Last; last != nil && last.State == hcp.JobSucceeded && leftMoreThanDisks(last) {
			change.Reason = "machine_left"
		}
		t.effect(hcp.EventResourceDeleted, job, change)
		return
	case vm.Lifecycle == hcp.LifecycleError && t.old.Lifecycle != hcp.LifecycleError:
		t.effect(hcp.EventVMFailed, job, change)
		return
	}
	switch events := t.Commit.Events; {
	case vm.Power != t.old.Power && vm.Power == hcp.PowerRunning:
		t.effect(hcp.EventVMStarted, job, change)
	case vm.Power != t.old.Power && vm.Power == hcp.PowerStopped:
		change.Reason = t.interruption()
		t.effect(hcp.EventVMStopped, job, change)
	case vm.HasCondition(hcp.ConditionIOError) && !t.old.HasCondition(hcp.ConditionIOError):
		change.Reason = hcp.ConditionIOError
		t.effect(hcp.EventResourceUpdated, job, change)
	case newState != oldState && len(events) > 0: // The job's own event carries the change.
		data := &events[len(events)-1].Data
		data.OldState, data.NewState = oldState, newState
	case newState != oldState && vm.Power != t.old.Power && !vm.HasCondition("missing"):
		t.effect(hcp.EventResourceUpdated, job, change)
	}
	if vm.HasCondition(hcp.ConditionHAError) && !t.old.HasCondition(hcp.ConditionHAError) {
		change.Reason = hcp.ConditionHAError
		t.effect(hcp.EventResourceUpdated, job, change)
	}
	if vm.HasCondition(hcp.ConditionGuestPanicked) && !t.old.HasCondition(hcp.ConditionGuestPanicked) {
		change.Reason = hcp.ConditionGuestPanicked
		t.effect(hcp.EventResourceUpdated, job, change)
	}
	if vm.Power != t.old.Power && vm.HasCondition("missing") && vm.Power == hcp.PowerUnknown {
		change.Reason = "missing"
		t.effect(hcp.EventVMUnknown, job, change)
	}
}

// driftEvents reports each field whose drift began or ended in this turn.
func (t *turn) driftEvents() {
	vm := &t.vm
	vm.ReportedDrift = vm.NextReportedDrift(nil)
	report := func(typ hcp.EventType, drifts, except []hcp.Drift) {
		for _, d := range drifts {
			if slices.ContainsFunc(except, d.SameField) {
				continue
			}
			data := hcp.EventData{Drift: &d}
			if d.Field == "power" {
				data.Reason = t.interruption()
			}
			t.effect(typ, t.causingJob(), data)
		}
	}
	report(hcp.EventVMDriftCleared, t.old.ReportedDrift, vm.ReportedDrift)
	report(hcp.EventVMDriftDetected, vm.ReportedDrift, t.old.ReportedDrift)
}

// causingJob is the job that changed the VM in this turn: the one that ended, or else the one that was running.
// It is nil for a change that an inventory scan found, even if the scan starts a job.
func (t *turn) causingJob() *hcp.Job {
	if i := slices.IndexFunc(t.Done, func(j hcp.Job) bool { return !j.StartedAt.IsZero() }); i >= 0 {
		return &t.Done[i]
	}
	return t.oldHead
}

// effect appends an event about the VM itself, and links it to the job that caused it, if any.
func (t *turn) effect(typ hcp.EventType, job *hcp.Job, data hcp.EventData) {
	t.event(typ, nil, data)
	if job != nil {
		e := &t.Commit.Events[len(t.Commit.Events)-1]
		e.Job, e.TraceID = job.ID, cmp.Or(e.TraceID, job.TraceID)
	}
}
