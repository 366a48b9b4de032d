package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// acceptSecurityGroups stores the VM's new security groups, and queues the job that waits until they are in force.
// They stay whatever becomes of the job, so that a failure never reopens what the tenant has closed.
func (t *turn) acceptSecurityGroups(cmd hcp.Command) (Decision, error) {
	const kind = hcp.JobSetSecurityGroups
	vm, change := &t.vm, *cmd.SecurityGroups
	if change.IfGeneration != 0 && change.IfGeneration != vm.Generation {
		return Decision{}, hcp.Errorf(hcp.CodePreconditionFailed, "generation_moved", "the VM has changed since it was read")
	}
	isSame := slices.Equal(change.IDs, vm.SecurityGroups)
	if last := t.Joinable(kind); last != nil && isSame {
		return t.joined(cmd, last)
	}
	if _, err := t.admit(kind); err != nil {
		return Decision{}, err
	}
	if at := slices.IndexFunc(t.Jobs, func(j hcp.Job) bool { return j.Kind.ChangesNIC() }); at >= 0 {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "job_running", "security groups cannot be changed until the VM's %s job has finished", t.Jobs[at].Kind.Word()).
			WithHint("wait for the job, then try again").WithDetail("job_id", string(t.Jobs[at].ID))
	}
	vm.SetSecurityGroups(change)
	if err := vm.CheckSecurityGroups(change.IDs); err != nil {
		return Decision{}, err
	}
	for _, id := range change.IDs {
		t.Commit.Needs = append(t.Commit.Needs, persistence.Reference{Kind: persistence.RecordResource, ID: id})
	}
	job := t.enqueue(kind, hcp.JobParams{})
	if !isSame {
		vm.Generation++
		t.effect(hcp.EventResourceUpdated, job, hcp.EventData{OldState: t.old.State(), NewState: vm.State()})
	}
	return t.accepted(cmd, job)
}

// checkCancel refuses to cancel a change of security groups, which has been stored already.
func (t *turn) checkCancel(id hcp.JobID) error {
	if job := t.Find(id); job != nil && job.Kind == hcp.JobSetSecurityGroups {
		return hcp.Errorf(hcp.CodeConflict, "not_cancellable", "a change of security groups cannot be cancelled").
			WithHint("set the previous security groups again")
	}
	return nil
}
