package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// outlivesVM reports whether a job is making a copy of the disks that is meant to stay when the VM is gone.
func outlivesVM(job hcp.Job) bool {
	isCopy := job.Kind == hcp.JobBackup || job.Kind == hcp.JobCapture || job.Kind == hcp.JobHoldForClone
	return isCopy && engine.IsAdvancing(job)
}

// jobsBeforeDelete returns the jobs that a delete waits for instead of cancelling them: the copies, and any stop before
// one of them, on which that copy may depend.
func (t *turn) jobsBeforeDelete() (kept []hcp.JobID, copies []hcp.AwaitedJob) {
	if t.vm.Lifecycle == hcp.LifecycleCreating { // The delete cancels the create, so there is nothing to copy.
		return nil, nil
	}
	for i, job := range t.Jobs {
		switch {
		case outlivesVM(job):
			kept = append(kept, job.ID)
			copies = append(copies, hcp.AwaitedJob{ID: job.ID, Kind: job.Kind})
		case job.Kind == hcp.JobStop && slices.ContainsFunc(t.Jobs[i:], outlivesVM):
			kept = append(kept, job.ID)
		}
	}
	return kept, copies
}

// copiesOf returns the jobs that are copying a volume, or any disk if the ID is empty.
func (t *turn) copiesOf(volume hcp.VolumeID) (copies []hcp.AwaitedJob) {
	isThatDisk := func(d hcp.BackupDisk) bool { return d.Volume == volume }
	for _, job := range t.Jobs {
		if outlivesVM(job) && (volume == "" || job.Kind == hcp.JobBackup && slices.ContainsFunc(job.Params.Backup.Disks, isThatDisk)) {
			copies = append(copies, hcp.AwaitedJob{ID: job.ID, Kind: job.Kind})
		}
	}
	return copies
}

// settleLackingCopy takes back what the acceptance of a job has changed, if a failed copy has kept it from starting.
// settleBin has already taken the VM out of the recycle bin.
func (t *turn) settleLackingCopy(job *hcp.Job) {
	vm := &t.vm
	if !engine.LacksCopy(job) || job.Kind != hcp.JobDelete && job.Kind != hcp.JobBin && job.Kind != hcp.JobRevert {
		return
	}
	if job.Kind == hcp.JobDelete {
		t.move(hcp.TriggerDeleteFailed)
		if vm.Rebuilding == nil { // Otherwise the delete has cancelled a rebuild, and the VM is not whole.
			t.move(hcp.TriggerRecovered)
		}
	}
	if vm.Lifecycle == hcp.LifecycleActive && vm.Power != hcp.PowerUnknown {
		vm.Desired.Power = hcp.PowerRunning // A paused or suspended VM counts as running.
		if vm.Power == hcp.PowerStopped {
			vm.Desired.Power = hcp.PowerStopped
		}
	}
	vm.Generation++
	t.event(hcp.EventResourceUpdated, job, hcp.EventData{OldState: t.old.State(), NewState: vm.State(), Reason: hcp.ReasonCopyFailed})
}
