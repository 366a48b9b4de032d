package vm

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"slices"
)

// begins reports whether the verb brings the VM's record into being.
func begins(v hcp.Verb) bool {
	return v == hcp.VerbCreate || v == hcp.VerbAdopt || v == hcp.VerbReinstate
}

// acceptAdopt takes a machine that is there under a new record. The provider id
// stands in the very commit that accepts it, and the store takes it once in a
// cluster: of two adoptions of one machine one is refused. The machine's room is
// counted and not weighed: it is in use already.
func (t *turn) acceptAdopt(cmd hcp.Command) (Decision, error) {
	if t.state().exists() {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "exists", "the VM already exists")
	}
	vm := cmd.Create.VM
	if vm.Ref == nil || vm.Adoption == nil {
		return Decision{}, hcp.Errorf(hcp.CodeInternal, "no_machine", "the adoption does not specify a VM on the hypervisor")
	}
	vm.Lifecycle, vm.Generation, vm.CreatedAt = hcp.LifecycleCreating, 1, t.Now
	adoption := *vm.Adoption
	adoption.Done, adoption.At = false, t.Now
	vm.Adoption = &adoption
	t.vm = vm
	sends(&t.vm)
	t.hold(cmd.Create.Claim)
	t.Commit.Claims[len(t.Commit.Claims)-1].Standing = true
	job := t.enqueue(hcp.JobAdopt, hcp.JobParams{})
	t.Trail(job, "adopting %s with the consent of %s", vm.ProviderName, adoption.By)
	return t.accepted(cmd, job)
}

// acceptUnmanage lets the VM's machine go as it is. Like a delete it ends what is
// before it; unlike one it needs no leave of deletion protection: nothing is lost.
func (t *turn) acceptUnmanage(cmd hcp.Command) (Decision, error) {
	vm := &t.vm
	for i := range t.Jobs {
		if t.Jobs[i].Kind == hcp.JobUnmanage {
			return t.joined(cmd, &t.Jobs[i])
		}
	}
	switch {
	case vm.Lifecycle == hcp.LifecycleDeleting, vm.Lifecycle == hcp.LifecycleCreating && !vm.Adopting():
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the VM cannot be released while it is %s", vm.Lifecycle)
	case vm.Ref == nil:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "no_machine", "the VM does not exist on the hypervisor, so there is nothing to release").
			WithHint("delete the VM instead")
	case vm.CreateIntent && !vm.Adopting():
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "unclear_create", "the outcome of the VM's creation is not known yet").
			WithHint("retry the create, or delete the VM")
	}
	if err := vm.CheckNoBorrowed("released"); err != nil {
		return Decision{}, err
	}
	if len(vm.Keys()) > 0 {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "encrypted_volume", "the VM has an encrypted volume, which only HCP can open").
			WithHint("delete the volume, or give it to another VM with hcpctl volume attach --move")
	}
	if hasDetached(vm) {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "detached_volumes", "the VM has detached data volumes that would be left behind").
			WithHint("attach or delete them first")
	}
	t.CancelAll("released")
	job := t.enqueue(hcp.JobUnmanage, hcp.JobParams{Reason: cmd.Reason})
	t.Trail(job, "released by %s: %s", t.Call.Actor, cmd.Reason)
	if slices.ContainsFunc(vm.NICs, func(n hcp.NIC) bool { return n.On == hcp.OnOVN }) {
		t.Trail(job, "the release removes the VM's ports, which disconnects it from its subnets")
	} else if vm.HasFirewall() {
		t.Trail(job, "the VM keeps its firewall on the hypervisor, which HCP no longer updates")
	}
	return t.accepted(cmd, job)
}

// isReleasedLate reports whether a machine lost its marker to a release that was taken
// back: the call that unmarks had been given up, and came true after the undo. Beyond
// the window, or with other sizes, the machine may be somebody else's.
func (t *turn) isReleasedLate(n Notice) bool {
	last, vm := t.Last, &t.vm
	return n.Seen != nil && n.Seen.VM == "" && last != nil && last.Kind == hcp.JobUnmanage && last.Phase == hcp.PhaseUndo &&
		last.Abandoned == nil && last.State != hcp.JobSucceeded && t.Now.Before(last.FinishedAt.Add(hcp.LateWindow)) &&
		n.Seen.VCPUs == vm.Flavor.VCPUs && n.Seen.MemoryMiB == vm.Flavor.MemoryMiB
}

// settleAdopt draws from the end of an adoption what it means for the VM.
func (t *turn) settleAdopt(job *hcp.Job) {
	switch {
	case job.State == hcp.JobSucceeded:
		t.move(hcp.TriggerCreated)
		t.vm.Adoption.Done = true
		t.isMade()
	case job.State == hcp.JobNeedsAttention, t.isReleasedNext():
		t.move(hcp.TriggerCreateFailed) // our marker may be on the machine
	default:
		t.released()
	}
}

// isReleasedNext reports whether a release waits behind the job that has the turn.
func (t *turn) isReleasedNext() bool {
	return len(t.Jobs) > 1 && t.Jobs[1].Kind == hcp.JobUnmanage
}

// released ends the record; the machine, if any, is its owner's. The intent of a
// mark whose outcome nobody knows stays on it. A delete that was asked meanwhile
// came too late: there is nothing of the VM's any more that it could remove.
func (t *turn) released() {
	vm := &t.vm
	on := hcp.TriggerReleased
	if vm.Lifecycle == hcp.LifecycleDeleting {
		on = hcp.TriggerDeleted
	}
	t.move(on)
	vm.Ref, vm.Volumes = nil, nil // what is attached goes with its machine
	vm.DeletedAt, vm.Power, vm.Conditions = t.Now, hcp.PowerUnknown, nil
	t.release()
	t.Commit.DropObserved = append(t.Commit.DropObserved, vm.ID)
}
