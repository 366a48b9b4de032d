package vm

import (
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// acceptRetry asks again for what the VM's last job did not do, as a new job: a
// create on the same VM, a verb with the same options.
func (t *turn) acceptRetry(cmd hcp.Command) (Decision, error) {
	vm := &t.vm
	last := t.Last
	isAfterLook := len(t.Jobs) == 0 && last != nil && last.ID != cmd.Job && onlyLooked(last.Kind)
	if err := t.CheckRetry(noun, cmd.Job); err != nil && !isAfterLook {
		return Decision{}, err
	}
	t.retried = &hcp.EarlierJob{ID: last.ID, TraceID: last.TraceID}
	switch {
	case last.ID == cmd.Job && last.Kind != hcp.JobCreate && !t.state().hasOutdatedDelete():
		return t.askAgain(cmd, last)
	case !t.state().mayRetry():
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "the VM has no failed create job to retry").
			WithHint("request the operation again instead")
	}
	next, err := vm.Lifecycle.Next(hcp.TriggerRetryAsked)
	if err != nil {
		return Decision{}, err
	}
	vm.Lifecycle = next
	vm.ClearCondition(createFailed)
	vm.ClearCondition("residue")
	vm.ClearCondition("leftover")
	t.hold(vm.Flavor.Sizes())
	t.join(0)
	params := hcp.JobParams{StartAfter: vm.Desired.Power == hcp.PowerRunning}
	if last.Kind == hcp.JobCreate {
		params = last.Params
	}
	job := t.enqueue(hcp.JobCreate, params)
	if last.State == hcp.JobNeedsAttention || vm.MayBeLate(t.Now) {
		// Something of the try before may be there: look before acting. Until then it is
		// residue, also when this try ends before it has looked.
		job.Steps[1].Unknown, vm.CreateIntent = true, true
	}
	return t.accepted(cmd, job)
}

// createFailed is the condition of a VM whose create has not succeeded.
const createFailed = "create_failed"

// onlyLooked names the kinds of job that a failed create may be tried again
// after: they leave the VM as it is, and HCP itself asks for one of them.
func onlyLooked(kind hcp.JobKind) bool { return kind == hcp.JobRefresh || kind == hcp.JobCleanup }

// mayRetry reports whether the VM waits for its failed create to be tried again.
func (s State) mayRetry() bool {
	if s.Last == nil || len(s.Jobs) > 0 || s.VM.Lifecycle != hcp.LifecycleError {
		return false
	}
	if onlyLooked(s.Last.Kind) {
		return slices.ContainsFunc(s.VM.Conditions, func(c hcp.Condition) bool { return c.Type == createFailed })
	}
	return s.Last.Kind == hcp.JobCreate && s.Last.State != hcp.JobSucceeded || s.hasOutdatedDelete()
}

// askAgain accepts the verb of a job that has ended as if it came for the first time.
func (t *turn) askAgain(cmd hcp.Command, last *hcp.Job) (Decision, error) {
	switch last.Kind {
	case hcp.JobDelete:
		cmd.Delete = &hcp.DeleteVM{DropVolumes: last.Params.DropVolumes}
		return t.acceptDelete(cmd)
	case hcp.JobUnmanage:
		cmd.Reason = last.Params.Reason
		return t.acceptUnmanage(cmd)
	case hcp.JobMove, hcp.JobConfirmMove, hcp.JobRollBackMove, hcp.JobReconcileMove:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "the jobs of a move cannot be retried").
			WithHint("an operator can request the operation again")
	case hcp.JobClone, hcp.JobHoldForClone:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "the jobs of a clone cannot be retried").WithHint("clone the source VM again")
	case hcp.JobBackup:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "this job is part of a backup").WithHint("retry the backup's own job")
	case hcp.JobRestoreBackup, hcp.JobRestoreInPlace:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "a restore cannot be retried").WithHint("restore the backup again")
	case hcp.JobRebuild:
		if t.vm.Rebuilding == nil { // A retry needs neither a confirmation nor the permission to rebuild.
			return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "the VM has a complete boot disk, which a retry of the rebuild would erase").
				WithHint("run hcpctl vm rebuild if you still want that")
		}
		cmd.Rebuild = last.Params.Rebuild
		return t.acceptRebuild(cmd)
	case hcp.JobAdopt:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "an adoption cannot be retried").
			WithHint("retry its rollback, then adopt the VM again")
	case hcp.JobSetHA:
		cmd.Enable = last.Params.HA
		return t.acceptSetHA(cmd)
	case hcp.JobMigrateDisk, hcp.JobMigrateVolume:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "a migration cannot be retried").WithHint("migrate the disk again")
	case hcp.JobMigrate:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "a migration cannot be retried").WithHint("migrate the VM again")
	case hcp.JobCleanup:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "cleanup jobs are retried automatically").
			WithHint("delete the VM to retry the cleanup immediately")
	}
	if p := last.Params; isVolumeJob(last.Kind) {
		if last.Kind == hcp.JobAttachVolume && t.vm.VolumeAt(p.Volume) < 0 {
			return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "the VM no longer has the volume, so the attach cannot be retried").WithHint("attach the volume again")
		}
		cmd.Volume = &hcp.VolumeWish{ID: p.Volume, Name: p.VolumeName, SizeGiB: p.VolumeGiB, Attach: p.AttachVolume}
		return t.acceptVolume(cmd, last.Kind)
	}
	switch p := last.Params; last.Kind {
	case hcp.JobBin:
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_retryable", "a delete job cannot be retried").WithHint("delete the VM again")
	case hcp.JobResize:
		cmd.Resize = &hcp.ResizeVM{Flavor: p.Flavor, Live: p.Live}
		return t.acceptResize(cmd)
	case hcp.JobAddNIC, hcp.JobRemoveNIC:
		cmd.NIC = p.NIC
		return t.acceptNIC(cmd, last.Kind)
	case hcp.JobSetSecurityGroups:
		cmd.SecurityGroups = &hcp.SecurityGroupChange{IDs: t.vm.SecurityGroups, VPCs: t.vm.SecurityGroupVPCs}
		return t.acceptSecurityGroups(cmd)
	case hcp.JobSnapshot:
		cmd.Snapshot = &hcp.SnapshotVM{Name: p.Name, Memory: p.Memory}
		return t.acceptSnapshot(cmd)
	case hcp.JobInsertISO:
		cmd.ISO = p.ISO
		return t.acceptInsertISO(cmd)
	case hcp.JobCapture:
		cmd.Capture = &hcp.CaptureVM{Name: p.Capture.Name}
		return t.acceptCapture(cmd)
	case hcp.JobRevert:
		cmd.Snapshot = &hcp.SnapshotVM{ID: p.Snapshot}
		if p.Revert != nil {
			if err := t.checkRevertRetry(last); err != nil {
				return Decision{}, err
			}
			cmd.Snapshot.Revert = t.repeatedRevert(p)
		}
		return t.acceptRevert(cmd)
	case hcp.JobDeleteSnapshot:
		cmd.Snapshot = &hcp.SnapshotVM{ID: p.Snapshot}
		return t.acceptDeleteSnapshot(cmd)
	}
	cmd.Stop = &hcp.StopVM{Mode: last.Params.StopMode, Timeout: last.Params.StopTimeout}
	return t.acceptVerb(cmd, last.Kind)
}

// acceptRetryUndo goes on where an undo gave up: the same job, with fresh tries
// and time.
func (t *turn) acceptRetryUndo(cmd hcp.Command) (Decision, error) {
	job, err := t.RetryUndo(noun, cmd.Job)
	if err != nil {
		return Decision{}, err
	}
	t.reopened(job)
	return t.answered(cmd, job, http.StatusAccepted)
}

// reopened forgets the residue of a job whose rollback runs again.
func (t *turn) reopened(job *hcp.Job) {
	job.Residue = keptDisks(job)
	t.vm.ClearCondition("residue")
	t.vm.ClearCondition("leftover")
}

// acceptAbandon ends a job by an operator's word. What it may have left at the
// hypervisor stays named in it and is the operator's from now on. But what a call
// makes that is still out is nobody's yet: the sweep removes it.
func (t *turn) acceptAbandon(cmd hcp.Command) (Decision, error) {
	if job := t.Head(); job != nil && job.ID == cmd.Job {
		if t.mayHaveLeft(job) {
			job.Residue = append(t.residue(), keptDisks(job)...)
		}
		if t.isMaking(job) {
			t.vm.LateUntil = t.Now.Add(hcp.LateWindow)
		}
	}
	job, wasFinal, err := t.Abandon(cmd.Job, cmd.Reason)
	if err != nil {
		return Decision{}, err
	}
	if wasFinal {
		t.abandonedFinal(job)
	}
	return t.answered(cmd, job, http.StatusAccepted)
}

// mayHaveLeft reports whether the job may have left something at the hypervisor.
func (t *turn) mayHaveLeft(job *hcp.Job) bool {
	switch job.Kind {
	case hcp.JobCreate, hcp.JobClone, hcp.JobRestoreBackup, hcp.JobDelete, hcp.JobCleanup, hcp.JobAdopt, hcp.JobUnmanage:
		return t.vm.Ref != nil || t.vm.CreateIntent
	case hcp.JobMove, hcp.JobConfirmMove, hcp.JobRollBackMove:
		return job.Step > 0 || job.Phase == hcp.PhaseUndo
	case hcp.JobRestoreInPlace:
		return job.Step > 0
	}
	return false
}

// letGo draws from an abandoned job what it means for the VM: it claims nothing
// at the hypervisor any more, and holds nothing for it.
func (t *turn) letGo(job *hcp.Job) {
	vm := &t.vm
	vm.ClearCondition("residue")
	vm.ClearCondition("leftover")
	switch job.Kind {
	case hcp.JobDelete:
		t.move(hcp.TriggerAbandoned)
		vm.DeletedAt, vm.Power, vm.Conditions = t.Now, hcp.PowerStopped, nil
		t.leaveVolumesOn(vm.Ref)
		t.Commit.DropObserved = append(t.Commit.DropObserved, vm.ID)
	case hcp.JobAdopt:
		t.released()
		vm.CreateIntent = false
		t.AbandonEarlier(job.Abandoned)
		return
	case hcp.JobCreate, hcp.JobClone, hcp.JobRestoreBackup, hcp.JobCleanup:
	default:
		return // the machine is as much the VM's as before
	}
	vm.Ref, vm.CreateIntent = nil, false
	t.release()
	t.AbandonEarlier(job.Abandoned)
}
