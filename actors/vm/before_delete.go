package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// outlivesVM reports whether a job is making a copy of the disks that is meant to stay when the VM is gone.
func outlivesVM(job hcp.Job) bool {
	isCopy := job.Kind == hcp.JobBackup || job.Kind == hcp.JobCapture || job.Kind == hcp.JobHoldForClone
	return isCopy && job.Cancel == nil && job.Phase == hcp.PhaseForward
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
