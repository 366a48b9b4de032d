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

// A backup opens its repository before it queues a job on its VM, which usually takes a second or two.
const (
	backupStartWait = 10 * time.Second
	backupStartPoll = 100 * time.Millisecond
)

// destroysDisks reports whether a verb deletes or overwrites what a backup of the VM would read.
func destroysDisks(verb hcp.Verb) bool {
	return slices.Contains([]hcp.Verb{hcp.VerbDelete, hcp.VerbDeleteVolume, hcp.VerbRebuild, hcp.VerbRevert, hcp.VerbRestoreInPlace}, verb)
}

// awaitPendingBackups keeps such a command from overtaking a backup that was accepted before it. Once the backup has its job
// in the VM's queue, that queue keeps the order.
func (s *Service) awaitPendingBackups(ctx context.Context, a *Attempt, cmd hcp.Command) error {
	if !destroysDisks(cmd.Verb) || s.isResource(cmd) {
		return nil
	}
	began := s.Clock.Mono()
	ticks, stop := s.Clock.NewTicker(backupStartPoll)
	defer stop()
	for {
		job, err := s.pendingBackup(ctx, a, cmd.VM)
		if err != nil || job == nil {
			return err
		}
		refusal := hcp.Errorf(hcp.CodeConflict, "backup_pending", "the backup %s has not begun to read the VM's disks yet", job.VMName).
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

// pendingBackup returns the job of a backup that has yet to ask the VM for its disks, or nil.
func (s *Service) pendingBackup(ctx context.Context, a *Attempt, id hcp.VMID) (*hcp.Job, error) {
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
		if !willRead(backup.Status.Private, k.VM) {
			continue
		}
		st, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, backup.ID)
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
		if len(st.Jobs) > 0 && !hasAskedVM(st.Jobs[0]) {
			return &st.Jobs[0], nil
		}
	}
	return nil, nil
}

// willRead reports whether a backup lacks a disk of the VM.
func willRead(b catalog.StoredBackup, vm hcp.VM) bool {
	return slices.ContainsFunc(b.Disks, func(disk hcp.BackupDisk) bool {
		return disk.Snapshot == "" && (b.VM != nil && b.VM.ID == vm.ID || vm.VolumeAt(disk.Volume) >= 0)
	})
}

// hasAskedVM also holds for a job that is ending, and will not ask.
func hasAskedVM(job hcp.Job) bool {
	return job.Cancel != nil || job.Phase != hcp.PhaseForward || len(job.Children) > 0 && job.Children[0].Job != ""
}
