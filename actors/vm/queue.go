package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// enqueue appends a new job behind those that live.
func (t *turn) enqueue(kind hcp.JobKind, params hcp.JobParams) *hcp.Job {
	vm := &t.vm
	return t.Enqueue(hcp.Job{Kind: kind, Params: params, RetryOf: t.retried, VM: vm.ID, VMName: vm.Name,
		Region: vm.Region, Zone: vm.Zone, Cluster: vm.Cluster, Org: vm.Org, Project: vm.Project, Owner: vm.Owner})
}

// StepBegun notes the sizes that a job starts from, and the intent to create the VM.
func (t *turn) StepBegun(job *hcp.Job) {
	step := job.Current()
	if job.Step == 0 && step.Attempts == 1 && job.Params.Flavor != nil {
		job.Params.Was = new(t.vm.Flavor)
	}
	if job.Kind.TakesSlot() && step.Attempts <= engine.MaxFullCopies {
		step.Progress = 0 // The copy of a disk starts over, and may take longer than the timeout to catch up.
	}
	if job.Kind == hcp.JobRebuild {
		t.rebuildStepBegun(job)
	}
	if t.makes(job) {
		t.onCreated(job, func(vm *hcp.VM) {
			vm.CreateIntent = true
			sends(vm)
		})
		if step.Unknown && step.LookUntil.IsZero() {
			step.LookUntil = t.Now.Add(t.core.Settle(t.createdOn(job)))
		}
	}
}

// sends notes that a call is about to go out that makes the machine under its provider id.
func sends(vm *hcp.VM) {
	if vm.Ref != nil && !slices.Contains(vm.SentRefs, vm.Ref.ID) {
		vm.SentRefs = append(vm.SentRefs, vm.Ref.ID)
	}
}

// isMade closes what was open about how the VM came to its machine. Should a lost call
// of it still come true after the machine's end, that is for a person to judge: what
// looks the same is a backup which somebody brought back under the old id.
func (t *turn) isMade() {
	t.vm.LateUntil, t.vm.SentRefs, t.vm.Took = zeroTime, nil, nil
}

// Skip cancels the jobs that need a VM which was deleted or never created, and a start that would lack a volume.
func (t *turn) Skip(job *hcp.Job) (reason string) {
	switch {
	case job.Kind == hcp.JobDeleteVolume, job.Kind == hcp.JobConfirmMove, t.isLeftBehind(job.Kind, job.Params.Volume):
	case job.Kind == hcp.JobMigrateVolume && !job.Params.AttachVolume && t.vm.VolumeAt(job.Params.Volume) >= 0:
	case t.vm.Lifecycle == hcp.LifecycleDeleted:
		return "deleted"
	case t.vm.Lifecycle == hcp.LifecycleError && job.Kind != hcp.JobDelete && job.Kind != hcp.JobUnmanage:
		return "create_failed"
	case job.Kind == hcp.JobStart && t.isBehindUnattachedVolume(job):
		return "volume_not_attached"
	}
	return ""
}

func (t *turn) Ending(job *hcp.Job) {
	t.settleRebuild(job)
	t.settleRestoreInPlace(job)
	if !job.StartedAt.IsZero() {
		t.settleVM(job)
	}
	t.isUnreachable = t.isUnreachable || failedUnreachable(*job) && !job.Kind.IsMove()
	t.settleMove(job)
	t.settleSizes(job)
	t.settleSnapshot(job)
	t.settleISO(job)
	t.settleCapture(job)
	t.settleVolume(job)
	t.settleNIC(job)
	t.settleBin(job)
	t.settleLackingCopy(job)
	t.settleRefusedStop(job)
	t.settleMigration(job)
	t.settleStorageMigration(job)
	if !isOutdated(job) {
		t.settleLateCalls(job)
	}
	if job.IsAutoRestart() && (job.Cancel != nil || job.Abandoned != nil) {
		t.cancelRestart()
	}
}

func (t *turn) Ran(job *hcp.Job) {
	t.noteJobShapes(job)
	t.vm.LastJob = engine.Summary(job)
	t.resolve(job)
	t.restoreHA(job)
	if job.Kind == hcp.JobDelete && t.vm.Lifecycle == hcp.LifecycleDeleted && t.vm.Counterpart != nil {
		t.deleteCounterpart(hcp.JobTriggerDeleted)
	}
}

// settleVM draws from a job's end what it means for the VM: lifecycle, quota,
// capacity, conditions.
func (t *turn) settleVM(job *hcp.Job) {
	vm := &t.vm
	t.isLeft = (job.Abandoned != nil || job.State == hcp.JobSucceeded) && (job.Kind == hcp.JobUnmanage || leftMoreThanDisks(job))
	if job.Abandoned != nil && !job.Kind.Creates() {
		t.letGo(job)
		return
	}
	ok := job.State == hcp.JobSucceeded || isKeptByOutdated(job, vm)
	left := job.State == hcp.JobNeedsAttention
	if left {
		kind := "leftover"
		if vm.Holding {
			kind = "residue" // named residue keeps its quota and room until it is gone
		}
		vm.SetCondition(hcp.Condition{Type: kind, Reason: string(faultCode(job)), Since: t.Now,
			Message: "the VM may have leftover resources on the hypervisor; see the job for details"})
	}
	switch job.Kind {
	case hcp.JobCreate:
		if ok {
			t.move(hcp.TriggerCreated)
			t.isMade()
			return
		}
		if vm.Lifecycle != hcp.LifecycleError { // it is already, when an undo that gave up was gone on with
			t.move(hcp.TriggerCreateFailed)
		}
		if vm.Lifecycle == hcp.LifecycleError {
			vm.SetCondition(hcp.Condition{Type: createFailed, Reason: string(faultCode(job)), Message: faultText(job), Since: t.Now})
		}
		switch {
		case job.Abandoned != nil:
			t.letGo(job)
		case !left:
			vm.Ref = nil // undone, or no more than reserved
			t.release()
		}
	case hcp.JobDelete:
		if !ok {
			t.move(hcp.TriggerDeleteFailed)
			return
		}
		t.move(hcp.TriggerDeleted)
		vm.DeletedAt, vm.Power, vm.Conditions = t.Now, hcp.PowerStopped, nil
		t.dropMissingVolumes()
		t.release()
		t.Commit.DropObserved = append(t.Commit.DropObserved, vm.ID)
	case hcp.JobClone, hcp.JobRestoreBackup:
		t.settleClone(job)
	case hcp.JobAdopt:
		t.settleAdopt(job)
	case hcp.JobUnmanage:
		if ok {
			t.released()
		}
	case hcp.JobCleanup:
		if ok {
			vm.ClearCondition("residue")
			vm.ClearCondition("leftover")
			t.release()
		}
	case hcp.JobMove, hcp.JobConfirmMove, hcp.JobRollBackMove, hcp.JobReconcileMove: // Their errors may be about the counterpart.
	case hcp.JobSetSecurityGroups: // It does not call the hypervisor.
	default:
		t.settleMachine(job)
	}
}

// settleMachine draws from the end of a job that needs the VM's machine whether there is
// one: a job looks at it more closely than any list.
func (t *turn) settleMachine(job *hcp.Job) {
	e := job.Error
	switch {
	case job.Kind == hcp.JobStop && job.State == hcp.JobSucceeded: // the next sweep knows whose was off
	case job.State == hcp.JobSucceeded:
		t.vm.ClearCondition("missing")
	case e == nil || t.vm.Lifecycle != hcp.LifecycleActive:
	case e.Reason == "missing" && t.vm.HasChangedID(): // only an inventory scan can tell otherwise
	case e.Reason == "missing", e.Reason == "foreign_object":
		t.missing(e.Reason == "foreign_object")
	}
}

// missing notes that the VM's machine is not there any more, as far as a healthy
// provider can tell: what it was seen as last is no power it can have. Who removed it
// the store may not know: it may be older than that.
func (t *turn) missing(isReplaced bool) {
	c := hcp.Condition{Type: "missing", Reason: "not_found", Since: t.Now,
		Message: "the VM no longer exists on the hypervisor, and HCP has no record of deleting it"}
	if isReplaced {
		c.Reason = "unmarked"
		c.Message = "the VM with this ID on the hypervisor has no matching ownership marker: either the marker was removed or it is a different VM; HCP will not change it"
	}
	t.vm.Power, t.vm.PowerAt = hcp.PowerUnknown, t.Now
	t.vm.SetCondition(c)
}

// move takes a lifecycle edge; the table has all that can happen here.
func (t *turn) move(on hcp.Trigger) {
	next, err := t.vm.Lifecycle.Next(on)
	if err != nil {
		panic("lifecycle table lacks an edge: " + err.Error())
	}
	t.vm.Lifecycle = next
}

func faultCode(j *hcp.Job) hcp.Code {
	if j.Error == nil {
		return hcp.CodeCancelled
	}
	return j.Error.Code
}

func faultText(j *hcp.Job) string {
	if j.Error == nil {
		return "the create was cancelled"
	}
	return j.Error.Message
}
