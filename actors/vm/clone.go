package vm

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
)

// enqueueClone makes the new VM a clone of source.
func (t *turn) enqueueClone(source hcp.VMID, startAfter bool) *hcp.Job {
	t.vm.Cloning, t.vm.NICs = true, t.vm.NICsOrDefault()
	job := t.enqueue(hcp.JobClone, hcp.JobParams{Peer: source, StartAfter: startAfter})
	t.Trail(job, "cloning %s", source)
	return job
}

// acceptHold queues the job that keeps this VM unchanged for a clone.
func (t *turn) acceptHold(cmd hcp.Command) (Decision, error) {
	if i := slices.IndexFunc(t.Jobs, func(j hcp.Job) bool { return j.Kind == hcp.JobHoldForClone && j.Params.Peer == cmd.Clone }); i >= 0 {
		return t.joined(cmd, &t.Jobs[i])
	}
	if lifecycle, power := t.afterQueue(t.vm.Power); lifecycle != hcp.LifecycleActive || power != hcp.PowerStopped {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_stopped", "only a stopped VM can be cloned")
	}
	if err := cmp.Or(t.checkRestored(hcp.JobHoldForClone), t.CheckQueue(noun)); err != nil {
		return Decision{}, err
	}
	job := t.enqueue(hcp.JobHoldForClone, hcp.JobParams{Peer: cmd.Clone})
	t.Trail(job, "other jobs wait until the disks are copied to %s", cmd.Clone)
	return t.accepted(cmd, job)
}

// settleClone removes the record of a clone or a restored VM that has been rolled back, which frees its name. A clone that has left
// something behind stays in error state, as a create does.
func (t *turn) settleClone(job *hcp.Job) {
	vm := &t.vm
	vm.FromBackup = ""
	switch {
	case job.State == hcp.JobSucceeded, isKeptByOutdated(job, vm):
		vm.Cloning = false
		t.move(hcp.TriggerCreated)
		t.isMade()
	case job.State == hcp.JobNeedsAttention || job.Abandoned != nil:
		t.move(hcp.TriggerCreateFailed)
		for i, v := range vm.Volumes {
			if v.State == hcp.VolumeCreating {
				vm.Volumes[i].State = hcp.VolumeUnknown
			}
		}
		if job.Abandoned != nil {
			t.letGo(job)
		}
	case vm.Lifecycle == hcp.LifecycleDeleting: // The delete that follows ends the record.
		vm.Ref, vm.Volumes = nil, nil
		t.release()
	default:
		t.released()
	}
}

// peers implements saga.Peers.
type peers struct{ deps *Deps }

func (p peers) Load(ctx context.Context, id hcp.VMID) (hcp.VM, []hcp.Job, error) {
	st, err := p.deps.Store.LoadVM(ctx, id)
	return st.VM, st.Jobs, err
}

func (p peers) ParentOf(ctx context.Context, id hcp.JobID) (hcp.Job, error) {
	job, err := p.deps.Store.GetJob(ctx, "", id)
	if err != nil {
		return hcp.Job{}, err
	}
	if job.Parent == nil {
		return hcp.Job{}, hcp.NotFound("job")
	}
	return p.deps.Store.GetJob(ctx, "", hcp.JobID(job.Parent.ID))
}

func (p peers) Send(ctx context.Context, cmd hcp.Command) error {
	cmd.ID, cmd.Call = hcp.CommandID(p.deps.Core.NewID(hcp.KindCommand)), hcp.Call{Actor: journal.System, Action: string(cmd.Verb)}
	answer, err := p.deps.Send(ctx, cmd)
	if err == nil && answer.Fault != nil {
		return answer.Fault.Error()
	}
	return err
}
