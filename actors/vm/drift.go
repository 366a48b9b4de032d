package vm

import (
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// driftCondition stands while HCP has given up to make a field as wished.
const driftCondition = "drift"

// reconcile does what the VM's policy says about a power that was changed outside
// of HCP, and reports whether that changed anything.
func (t *turn) reconcile() (changed bool) {
	vm := &t.vm
	if !vm.DriftsPower() {
		if vm.HasCondition(driftCondition) {
			vm.ClearCondition(driftCondition)
			return true
		}
		return false
	}
	switch vm.Reconcile.OfPower() {
	case hcp.DriftAccept:
		if vm.WantsAutoRestart() && vm.LastRun != (hcp.LastRun{}) || vm.HasCondition(hcp.ConditionHAError) {
			return false // Its host or a fault stopped it, which is nobody's decision to keep it off.
		}
		vm.Desired.Power = vm.Power
		vm.Generation++
		t.event(hcp.EventResourceUpdated, nil, hcp.EventData{OldState: t.old.State(), NewState: vm.State(), Reason: "drift_accepted"})
		return true
	case hcp.DriftRevert:
		return t.revert()
	}
	return false
}

// revert makes the power as wished, unless somebody changes it again and again.
func (t *turn) revert() (changed bool) {
	vm := &t.vm
	if t.lacksQuota() {
		return false
	}
	vm.Reverts = hcp.RevertsSince(vm.Reverts, t.Now)
	if len(vm.Reverts) >= hcp.MostReverts {
		if vm.HasCondition(driftCondition) {
			return false
		}
		vm.SetCondition(hcp.Condition{Type: driftCondition, Reason: "flapping", Since: t.Now,
			Message: fmt.Sprintf("the power state was changed outside HCP %d times within %s; HCP reverted it to %s each time and has paused reconciliation for a while",
				hcp.MostReverts, engine.Rounded(hcp.RevertWindow), vm.Desired.Power)})
		return true
	}
	vm.ClearCondition(driftCondition)
	vm.Reverts = append(vm.Reverts, t.Now)
	kind, params := hcp.JobStart, hcp.JobParams{}
	if vm.Desired.Power == hcp.PowerStopped {
		kind, params.StopMode = hcp.JobStop, hcp.StopGraceful
	}
	t.isAsked = true
	t.enqueue(kind, params)
	t.StartHead()
	return true
}

// predatesLastJob reports whether the read behind a notice began before the VM's last job ended. Such a
// notice may show the machine before or during that job, so it is dropped and the next inventory decides.
func predatesLastJob(vm *hcp.VM, n Notice, now time.Time) bool {
	return vm.LastJob != nil && n.At.Before(vm.LastJob.FinishedAt) && !clock.IsFuture(vm.LastJob.FinishedAt, now)
}

// pastShapeRetention is longer than any hypervisor lists a machine with its previous sizes.
const pastShapeRetention = time.Minute

// notePastShape records that the machine may have had this shape until now. Older entries can expire,
// because the newest one alone marks every earlier observation as stale.
func (t *turn) notePastShape(shape hcp.Shape) {
	vm := &t.vm
	kept := slices.DeleteFunc(slices.Clone(vm.PastShapes), func(p hcp.WasShaped) bool {
		return p.Shape == shape || t.Now.Sub(p.Until) > pastShapeRetention
	})
	vm.PastShapes = append(kept, hcp.WasShaped{Shape: shape, Until: t.Now})
}

// noteJobShapes covers jobs that change the machine's sizes without changing the VM's record, such as
// a resize that was rolled back or a snapshot revert that removed drift.
func (t *turn) noteJobShapes(job *hcp.Job) {
	shape := t.vm.Shape()
	switch to := job.Params.Flavor; {
	case to != nil:
		shape.VCPUs, shape.MemoryMiB = to.VCPUs, to.MemoryMiB
		shape.DiskGiB += to.DiskGiB - t.vm.Flavor.DiskGiB
		t.notePastShape(shape)
	case isVolumeJob(job.Kind):
		t.notePastShape(shape)
	}
}
