package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// acceptNIC accepts a job that adds or removes a NIC. A new NIC is recorded, and has its address, from this commit on.
func (t *turn) acceptNIC(cmd hcp.Command, kind hcp.JobKind) (Decision, error) {
	vm, change := &t.vm, *cmd.NIC
	if last := t.Joinable(kind); last != nil && isSameChange(kind, *last.Params.NIC, change) {
		return t.joined(cmd, last)
	}
	if _, err := t.admit(kind); err != nil {
		return Decision{}, err
	}
	if err := t.checkNICChange(kind, change); err != nil {
		return Decision{}, err
	}
	if kind == hcp.JobAddNIC {
		change.NIC.MAC, change.NIC.State = vm.NextMAC(), hcp.NICAdding
		vm.AddNIC(change)
		vm.Generation++
		t.address(change.NIC, false)
		t.Commit.Needs = append(t.Commit.Needs, persistence.ReferencesOfNIC(change.NIC)...)
	}
	after := vm.Clone()
	if kind == hcp.JobRemoveNIC {
		after.RemoveNIC(change)
	}
	if err := after.CheckSecurityGroups(after.SecurityGroups); err != nil {
		return Decision{}, err
	}
	return t.accepted(cmd, t.enqueue(kind, hcp.JobParams{NIC: &change}))
}

func isSameChange(kind hcp.JobKind, a, b hcp.NICChange) bool {
	if kind == hcp.JobRemoveNIC {
		return a.NIC.MAC == b.NIC.MAC
	}
	return a.NIC.Network == b.NIC.Network && a.NIC.Address == b.NIC.Address
}

func (t *turn) checkNICChange(kind hcp.JobKind, change hcp.NICChange) error {
	vm, isAdd := &t.vm, kind == hcp.JobAddNIC
	// Jobs that do more than change the power state may read the VM's NICs, and must not see this one early.
	busy := slices.IndexFunc(t.Jobs, func(j hcp.Job) bool { return verbJobs[hcp.Verb(j.Kind)] == "" })
	isReplacement := func(n hcp.NIC) bool { return n.MAC != change.NIC.MAC && n.State == "" }
	// The name that the VM recorded for a subnet may be another network's by now.
	isDuplicate := func(n hcp.NICView) bool {
		if change.NIC.IsOnSubnet() {
			return n.Subnet == string(change.NIC.Network)
		}
		return n.Subnet == "" && n.Network != "" && n.Network == change.Network
	}
	switch at := vm.NICAt(change.NIC.MAC); {
	case busy >= 0:
		return hcp.Errorf(hcp.CodeConflict, "job_running", "NICs cannot be changed until the VM's %s job has finished", t.Jobs[busy].Kind.Word()).
			WithHint("wait for the job, then try again").WithDetail("job_id", string(t.Jobs[busy].ID))
	case len(vm.Snapshots) > 0:
		return hcp.Errorf(hcp.CodeConflict, "has_snapshots", "NICs cannot be changed while the VM has snapshots, because a revert would restore the old NICs and addresses").
			WithHint("delete the VM's snapshots first")
	case isAdd && slices.ContainsFunc(vm.NICViews(), isDuplicate):
		return hcp.Errorf(hcp.CodeConflict, "nic_exists", "the VM already has a NIC on network %s", change.Network).
			WithHint("if its state is unknown or it needs another address, remove the NIC and add it again")
	case isAdd && max(len(vm.NICs), len(change.Existing)) >= hcp.MaxNICs:
		return hcp.Errorf(hcp.CodeConflict, "too_many_nics", "a VM can have at most %d NICs", hcp.MaxNICs).WithHint("remove a NIC first")
	case isAdd:
	case at < 0:
		return hcp.NotFound("NIC")
	case vm.NICs[at].State == "" && !slices.ContainsFunc(vm.NICs, isReplacement):
		return hcp.Errorf(hcp.CodeConflict, "last_nic", "the VM's only NIC cannot be removed").WithHint("add another NIC first")
	}
	return nil
}

// settleNIC records what became of a job's NIC. Its address is released only if the NIC is known to be gone.
func (t *turn) settleNIC(job *hcp.Job) {
	vm, change := &t.vm, job.Params.NIC
	if change == nil {
		return
	}
	at, isDone := vm.NICAt(change.NIC.MAC), job.State == hcp.JobSucceeded
	wasRefused := job.Error != nil && job.Error.Reason == "not_stopped" // After any other error, a removal may be partly done.
	switch isAdd := job.Kind == hcp.JobAddNIC; {
	case at < 0:
		return
	case isAdd && isDone:
		vm.NICs[at].State = ""
	case !isDone && !job.StartedAt.IsZero() && (isUnconfirmed(job) || !isAdd && !wasRefused):
		vm.NICs[at].State = hcp.NICUnknown
	case isAdd, isDone:
		vm.RemoveNIC(*change)
		t.address(change.NIC, true)
	default:
		return
	}
	vm.Generation++
	t.effect(hcp.EventResourceUpdated, job, hcp.EventData{OldState: t.old.State(), NewState: vm.State()})
}
