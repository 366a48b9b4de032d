package vm

import (
	"net/http"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// acceptReinstate stores a record again that a restore of the store has lost. Its jobs are lost too, and none is repeated.
// The VM exists already, so all that it uses is counted and not weighed.
func (t *turn) acceptReinstate(cmd hcp.Command) (Decision, error) {
	if t.state().exists() {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "exists", "the VM already exists")
	}
	t.vm = cmd.Create.VM.Clone()
	vm := &t.vm
	vm.Took, vm.PendingISO = nil, nil
	t.endLostJob()
	if vm.Holding {
		t.hold(vm.Flavor.Sizes())
		t.join(0)
	}
	for i, v := range vm.Volumes {
		if v.State == hcp.VolumeCreating {
			vm.Volumes[i].State = hcp.VolumeUnknown
		}
		if v.IsBorrowed() {
			t.Commit.Loans = append(t.Commit.Loans, persistence.Loan{Volume: v.ID})
		}
	}
	decision, err := t.answered(cmd, nil, http.StatusCreated)
	decision.Commit.MarkStanding()
	return decision, err
}

// endLostJob leaves the lifecycle that only a job can end.
func (t *turn) endLostJob() {
	const message = "HCP's database was lost while the VM was being created, so it may be incomplete"
	switch vm := &t.vm; {
	case vm.Lifecycle == hcp.LifecycleDeleting:
		vm.Lifecycle = hcp.LifecycleActive
		if vm.Ref == nil {
			vm.Lifecycle = hcp.LifecycleError
		}
	case vm.Activity == hcp.JobRestoreInPlace:
		vm.FromBackup = ""
		t.doubtDisks("HCP's database was lost during a restore in place, so the VM's disks may be partly overwritten")
	case vm.Lifecycle != hcp.LifecycleCreating:
	case vm.Ref == nil || vm.CreateIntent:
		vm.Lifecycle = hcp.LifecycleError
		vm.SetCondition(hcp.Condition{Type: createFailed, Reason: hcp.ReasonDatabaseRestored, Message: message, Since: t.Now})
	default:
		vm.Lifecycle, vm.Cloning, vm.FromBackup, vm.Desired.Power = hcp.LifecycleActive, false, "", vm.Power
		t.isMade()
		t.doubtDisks(message)
	}
}

// doubtDisks keeps a VM off until its owner accepts its data. One that runs has got past the step that writes its disks.
func (t *turn) doubtDisks(message string) {
	vm := &t.vm
	if vm.Power == hcp.PowerRunning {
		return
	}
	disks := []hcp.VolumeID{drivers.BootDisk}
	for _, v := range vm.Volumes {
		disks = append(disks, v.ID)
	}
	markPartlyRestored(vm, disks, hcp.Condition{Reason: hcp.ReasonDatabaseRestored, Message: message, Since: t.Now})
}
