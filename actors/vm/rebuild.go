package vm

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// rebuildFailed is the condition of a VM whose rebuild failed after it had begun to delete the boot disk.
const rebuildFailed = "rebuild_failed"

// acceptRebuild queues behind nothing but holds for clones, because it was checked against the VM as it is.
func (t *turn) acceptRebuild(cmd hcp.Command) (Decision, error) {
	vm := &t.vm
	if err := cmp.Or(cmd.Call.Parent.CheckOwner(noun, vm.Parent), vm.CheckRebuild()); err != nil {
		return Decision{}, err
	}
	if last := t.Joinable(hcp.JobRebuild); last != nil && last.Params.Rebuild.Image.ID == cmd.Rebuild.Image.ID {
		return t.joined(cmd, last)
	}
	if i := slices.IndexFunc(t.Jobs, func(j hcp.Job) bool { return j.Kind != hcp.JobHoldForClone }); i >= 0 {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "job_running", "the VM has an active job").
			WithHint("wait for the job, or cancel it").WithDetail("job_id", string(t.Jobs[i].ID))
	}
	power := vm.Power
	if vm.Rebuilding != nil {
		power = vm.Desired.Power
	}
	t.Commit.Needs = append(t.Commit.Needs, persistence.Reference{Kind: persistence.RecordImage, ID: string(cmd.Rebuild.Image.ID)})
	return t.accepted(cmd, t.enqueue(hcp.JobRebuild, hcp.JobParams{
		Rebuild: cmd.Rebuild, StopMode: hcp.StopGraceful, StopAnyway: true, StartAfter: power == hcp.PowerRunning, After: t.copiesOf(""),
	}))
}

// checkWhole refuses the commands that need a VM which exists on its hypervisor with all its volumes.
func (t *turn) checkWhole(cmd hcp.Command) error {
	vm := &t.vm
	_, isVolumeVerb := volumeJobs[cmd.Verb]
	wantsBin := cmd.Delete != nil && cmd.Delete.Retention > 0
	isRebuilding := slices.ContainsFunc(t.Jobs, func(j hcp.Job) bool { return j.Kind == hcp.JobRebuild || j.Kind == hcp.JobRestoreInPlace })
	switch {
	case isVolumeVerb && (isRebuilding || vm.Cloning && vm.Lifecycle == hcp.LifecycleCreating):
		return hcp.Errorf(hcp.CodeConflict, "job_running", "volumes cannot be changed until the VM's clone, restore or rebuild job has finished").
			WithHint("wait for the job, then try again")
	case vm.Rebuilding == nil:
	case cmd.Verb == hcp.VerbUnmanage, wantsBin && vm.Lifecycle == hcp.LifecycleActive:
		return hcp.Errorf(hcp.CodeConflict, "rebuild_incomplete", "this operation is not available until the VM's rebuild has finished").
			WithHint("wait for the rebuild, or retry it if it has failed")
	case wantsBin && cmd.Delete.DropVolumes && vm.Lifecycle == hcp.LifecycleError && len(vm.OwnVolumes()) > 0:
		return hcp.Errorf(hcp.CodeConflict, "rebuild_incomplete", "the recycle bin cannot keep the volumes of a VM whose rebuild has failed").
			WithHint("rebuild the VM first, delete it without its volumes, or delete it permanently")
	}
	return nil
}

// rebuildStepBegun opens and closes the part of a rebuild during which the VM is not whole.
func (t *turn) rebuildStepBegun(job *hcp.Job) {
	vm := &t.vm
	switch step := job.Current().Name; {
	case step == "delete":
		if vm.Rebuilding == nil {
			vm.Rebuilding = &hcp.Rebuilding{OldRef: vm.Ref.ID}
			if len(vm.GPUs) == 0 { // Host is part of the address of a claimed device.
				vm.Host = cmp.Or(vm.Ref.Host, vm.Host)
			}
			for _, v := range vm.AttachedVolumes() {
				vm.Rebuilding.Attach = append(vm.Rebuilding.Attach, v.ID)
			}
		}
		vm.Image = job.Params.Rebuild.Image
		vm.Hostname = hcp.Hostname(vm.Hostname, vm.Image.OS) // Windows allows fewer characters.
	case step == "start" && vm.Rebuilding != nil:
		vm.Rebuilding = nil
		vm.Rebuilds++
		t.isMade()
		vm.ClearCondition(rebuildFailed)
		if vm.Lifecycle == hcp.LifecycleError {
			t.move(hcp.TriggerRecovered)
		}
		vm.Generation++
		t.effect(hcp.EventResourceUpdated, job, hcp.EventData{OldState: t.old.State(), NewState: vm.State(), Reason: "rebuilt"})
	}
}

// settleRebuild puts a VM that is not whole into error state. It keeps its quota, capacity, addresses and volumes.
func (t *turn) settleRebuild(job *hcp.Job) {
	vm := &t.vm
	if job.Kind != hcp.JobRebuild || vm.Rebuilding == nil || vm.Lifecycle != hcp.LifecycleActive {
		return
	}
	t.move(hcp.TriggerRecoverFailed)
	vm.Generation++
	vm.SetCondition(hcp.Condition{Type: rebuildFailed, Reason: string(faultCode(job)), Since: t.Now,
		Message: "the rebuild failed after it had begun to replace the boot disk; the data volumes are intact, and another rebuild repairs the VM"})
}
