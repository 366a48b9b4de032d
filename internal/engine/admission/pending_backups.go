package admission

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// A backup opens its repository before it queues a job on its VM, which usually takes a second or two. The wait ends
// before the default timeout of a request.
const (
	backupStartWait = 8 * time.Second
	backupStartPoll = 100 * time.Millisecond
)

// destroysDisks reports whether a verb deletes or overwrites what a backup of the VM would read.
func destroysDisks(verb hcp.Verb) bool {
	return slices.Contains([]hcp.Verb{hcp.VerbDelete, hcp.VerbDeleteVolume, hcp.VerbRebuild, hcp.VerbRevert, hcp.VerbRestoreInPlace}, verb)
}

// awaitPendingBackups keeps such a command from overtaking a backup that was accepted before it. While the backup has its job
// in the VM's queue, that queue keeps the order.
func (s *Service) awaitPendingBackups(ctx context.Context, a *Attempt, cmd hcp.Command) error {
	if !destroysDisks(cmd.Verb) || s.isResource(cmd) {
		return nil
	}
	began := s.Clock.Mono()
	ticks, stop := s.Clock.NewTicker(backupStartPoll)
	defer stop()
	awaited := map[hcp.JobID]hcp.ProjectID{}
	var refusal error
	for {
		jobs, err := s.pendingBackups(ctx, a, cmd.VM)
		if refusal != nil && ctx.Err() != nil { // The request's timeout has cut the read.
			return refusal
		} else if err != nil {
			return err
		}
		if len(jobs) == 0 {
			return s.refuseFailedBackups(ctx, awaited)
		}
		for _, job := range jobs {
			awaited[job.ID] = job.Project
		}
		job := jobs[0]
		refusal = hcp.Errorf(hcp.CodeConflict, "backup_pending", "the backup %s of the VM's disks is not complete yet", job.VMName).
			WithHint("wait for the backup, or cancel its job").WithDetail("job_id", string(job.ID))
		if s.Clock.Mono()-began >= backupStartWait {
			return refusal
		}
		select {
		case <-ticks:
		case <-ctx.Done():
			return refusal
		}
	}
}

// refuseFailedBackups refuses a command that has waited for a backup which has failed outside the VM's queue.
func (s *Service) refuseFailedBackups(ctx context.Context, awaited map[hcp.JobID]hcp.ProjectID) error {
	for id, project := range awaited {
		job, err := s.Store.GetJob(ctx, project, id)
		if err != nil {
			return err
		}
		if job.State != hcp.JobSucceeded && (job.State.Final() || isEnding(job)) {
			return hcp.MissingCopy(job)
		}
	}
	return nil
}

// pendingBackups returns the jobs of the backups that have yet to ask the VM for its disks, or to complete their copy.
func (s *Service) pendingBackups(ctx context.Context, a *Attempt, id hcp.VMID) (jobs []hcp.Job, _ error) {
	k := a.Found
	if k == nil || k.VM.ID != id {
		found, err := s.Store.GetVM(ctx, "", string(id))
		if err != nil {
			return nil, err
		}
		k = &found
	}
	isCreating := filter.Test{Field: "state", Kind: filter.Word, Op: filter.Is, Text: string(hcp.ResourceCreating)}
	unfinished := persistence.ResourceFilter{Project: k.VM.Project, Kind: catalog.KindBackup, Where: isCreating}
	backups, err := kind.List[struct{}, struct{ Private catalog.StoredBackup }](ctx, s.Store, unfinished)
	if err != nil {
		return nil, err
	}
	for _, backup := range backups {
		if !isOf(backup.Status.Private, k.VM) {
			continue
		}
		st, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, backup.ID)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
		if len(st.Jobs) == 0 || isEnding(st.Jobs[0]) {
			continue
		}
		isQueued, err := s.isInQueueOfVM(ctx, st.Jobs[0])
		if err != nil {
			return nil, err
		}
		if !isQueued {
			jobs = append(jobs, st.Jobs[0])
		}
	}
	return jobs, nil
}

// isOf reports whether a backup that HCP is taking has a disk of the VM.
func isOf(b catalog.StoredBackup, vm hcp.VM) bool {
	return !b.IsImported && slices.ContainsFunc(b.Disks, func(disk hcp.BackupDisk) bool {
		return b.VM != nil && b.VM.ID == vm.ID || vm.VolumeAt(disk.Volume) >= 0
	})
}

func isEnding(job hcp.Job) bool { return job.Cancel != nil || job.Phase != hcp.PhaseForward }

// isInQueueOfVM reports whether a backup has asked the VM for its disks, and the VM has not finished reading them.
func (s *Service) isInQueueOfVM(ctx context.Context, backup hcp.Job) (bool, error) {
	if len(backup.Children) == 0 || backup.Children[0].Job == "" {
		return false, nil
	}
	reading, err := s.Store.GetJob(ctx, backup.Project, backup.Children[0].Job)
	return !reading.State.Final(), err
}
