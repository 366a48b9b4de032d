package vm

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Resume takes up the job that has the turn after an activation. What was running when
// the process ended has an unknown outcome: the next try looks before it acts.
func (c *Core) Resume(st State, now time.Time) Decision {
	return c.decide(st, now, (*engine.Turn).Resume)
}

// Due begins the attempt that a waiting job waits for.
func (c *Core) Due(st State, now time.Time) Decision { return c.decide(st, now, (*engine.Turn).Due) }

// Interrupted makes the next attempt look for a VM that the lost call may have created.
func (t *turn) Interrupted(job *hcp.Job) {
	if step := job.Current(); step.Task == nil && t.makes(job) {
		step.Unknown, step.LookUntil = true, t.Now.Add(t.core.Settle(t.createdOn(job)))
		t.onCreated(job, t.expectLate)
	}
}

func (t *turn) ClockStepped(by time.Duration) { t.vm.LateUntil = clock.Shifted(t.vm.LateUntil, by) }

// Hurry begins the next attempt of a job that waits for its provider: it answers
// again.
func (c *Core) Hurry(st State, now time.Time) Decision {
	job := st.queue().Head()
	if job == nil || job.NextAttemptAt.IsZero() {
		return Decision{State: st}
	}
	if e := job.Current().Error; e == nil || e.Code != hcp.CodeProviderUnavailable {
		return Decision{State: st}
	}
	t := c.begin(st, now)
	t.Retry(t.Head())
	return t.decision()
}

// Notice is what an inventory sweep saw and the VM's record does not say.
type Notice struct {
	Seen *drivers.Observation // nil: absent
	// Missing: a healthy provider said "not found" when asked directly, or that Seen is
	// there instead, which does not carry the VM's marker. If Seen does carry it, Seen is the
	// only machine that does, and has another provider ID.
	Missing bool
	Residue bool // Seen carries the marker of a VM that should have no machine
	At      time.Time
	// MayRestart says that no maintenance or freeze holds back a restart after a host reboot.
	MayRestart bool
}

// Observe weighs a notice. While a job has the turn the provider's state is its
// business, and the notice is dropped: the next sweep sees again. A job that waits for a slot
// does not delay the restart after a host reboot.
func (c *Core) Observe(st State, n Notice, now time.Time) Decision {
	if !st.exists() || len(st.Jobs) > 0 && (!n.MayRestart || !onlyAwaitsSlots(st.Jobs)) {
		return Decision{State: st}
	}
	t := c.begin(st, now)
	t.KeepRunning()
	vm := &t.vm
	switch {
	case n.Residue:
		gone := vm.Lifecycle == hcp.LifecycleError && vm.Rebuilding == nil || vm.Lifecycle == hcp.LifecycleDeleted
		if !gone || n.Seen == nil || !vm.IsLate(n.Seen.Ref.ID, now) || failedCleanup(st, now) {
			return Decision{State: st}
		}
		vm.CreateIntent = true // it is seen: until it is gone it is residue, however long that takes
		t.enqueue(hcp.JobCleanup, hcp.JobParams{})
		t.StartHead()
	case vm.Lifecycle != hcp.LifecycleActive, predatesLastJob(vm, n, now):
		return Decision{State: st}
	case n.Missing && (n.Seen != nil && n.Seen.Marked(vm.ID) || n.Seen == nil && vm.HasChangedID()):
		if !t.noteIDChange(n.Seen != nil) && !vm.HasDriftToReport(nil) {
			return Decision{State: st}
		}
	case n.Missing:
		if vm.HasCondition("missing") && vm.Power == hcp.PowerUnknown && !vm.HasChangedID() && !vm.HasDriftToReport(nil) {
			return Decision{State: st}
		}
		if t.isReleasedLate(n) {
			t.reopened(t.UndoAgain("the release took effect late; rolling it back again"))
			break
		}
		t.missing(n.Seen != nil)
	case n.Seen != nil && (n.At.After(vm.PowerAt) || clock.IsFuture(vm.PowerAt, now)):
		vm.ClearCondition("missing")
		t.noteObservation(*n.Seen)
		isNew := n.Seen.Power != vm.Power || vm.LastRun != t.old.LastRun || !slices.Equal(vm.Conditions, t.old.Conditions)
		isNew = isNew || !vm.PanickedAt.Equal(t.old.PanickedAt)
		if isNew {
			vm.Power, vm.PowerAt = n.Seen.Power, n.At
		}
		vm.ReportedDrift = vm.NextReportedDrift(new(provider.ObservedOf(*n.Seen, n.At)))
		isNew = isNew || !slices.Equal(vm.ReportedDrift, t.old.ReportedDrift)
		isRestarted := n.MayRestart && t.autoRestart()
		if !isRestarted && !t.reconcile() && !isNew {
			return Decision{State: st}
		}
	default:
		return Decision{State: st}
	}
	return t.decision()
}

// cleanupPause is how long HCP lets residue be that it could not remove.
const cleanupPause = 15 * time.Minute

// failedCleanup reports whether a cleanup failed so lately that another would
// only fail again; each sweep asks for one.
func failedCleanup(st State, now time.Time) bool {
	last := st.Last
	return last != nil && last.Kind == hcp.JobCleanup && last.State != hcp.JobSucceeded && now.Sub(last.FinishedAt) < cleanupPause
}
