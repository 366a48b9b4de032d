package vm

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// reconcilePause follows a failed attempt to retire a counterpart, because every inventory scan asks for another.
const reconcilePause = time.Minute

// acceptMoveJob accepts the jobs of a move only for an idle VM, because each is planned against the VM as it is.
func (t *turn) acceptMoveJob(cmd hcp.Command, kind hcp.JobKind) (Decision, error) {
	if last := t.Joinable(kind); last != nil && (kind != hcp.JobMove || isSameMove(last.Params.Move, cmd.Move)) {
		return t.joined(cmd, last)
	}
	if len(t.Jobs) > 0 {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "job_running", "the VM has an active job").
			WithHint("wait for the job, or cancel it").WithDetail("job_id", string(t.Head().ID))
	}
	var params hcp.JobParams
	var err error
	switch vm := &t.vm; {
	case kind == hcp.JobMove:
		params, err = t.planMove(cmd.Move)
	case vm.Counterpart == nil:
		err = hcp.Errorf(hcp.CodeConflict, "no_move", "the VM has no unconfirmed move").WithHint("no action is needed")
	case kind == hcp.JobRollBackMove:
		params, err = t.planRollBack()
		for _, v := range vm.AttachedVolumes() { // No volume can be attached or detached since the move.
			params.Affected = append(params.Affected, hcp.AffectedVolume{ID: v.ID, Name: v.Name, Effect: hcp.VolumeEffectRevert})
		}
	case kind == hcp.JobReconcileMove && t.Last != nil && t.Last.Kind == kind && t.Last.State != hcp.JobSucceeded &&
		t.Now.Sub(t.Last.FinishedAt) < reconcilePause:
		err = hcp.Errorf(hcp.CodeConflict, "recently_failed", "the same job has just failed")
	}
	if err != nil {
		return Decision{}, err
	}
	if cmd.Stop != nil {
		params.StopMode, params.StopTimeout = cmd.Stop.Mode, cmd.Stop.Timeout
	}
	job := t.enqueue(kind, params)
	switch kind {
	case hcp.JobMove:
		t.addTarget(job)
	case hcp.JobReconcileMove:
		t.Trail(job, "the retired copy of the VM was started or changed outside HCP")
	}
	return t.accepted(cmd, job)
}

func isSameMove(a, b *hcp.MoveVM) bool {
	return b != nil && a.To.Cluster == b.To.Cluster && a.To.Pool == b.To.Pool && a.ConvertGuest == b.ConvertGuest
}

func (t *turn) planMove(move *hcp.MoveVM) (params hcp.JobParams, err error) {
	vm := &t.vm
	isUnsettled := func(v hcp.Volume) bool { return v.State != hcp.VolumeAttached && v.State != hcp.VolumeDetached }
	switch {
	case move == nil || move.To.Cluster == "":
		err = hcp.Errorf(hcp.CodeInternal, "no_target", "the move does not specify a cluster")
	case vm.Counterpart != nil:
		err = hcp.Errorf(hcp.CodeConflict, "move_unconfirmed", "an earlier move of the VM has not been confirmed or rolled back").
			WithHint("confirm that move or roll it back first")
	case vm.Lifecycle != hcp.LifecycleActive:
		err = hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the VM cannot be moved while it is %s", vm.Lifecycle)
	case vm.Power == hcp.PowerPaused || vm.Power == hcp.PowerSuspended:
		err = hcp.Errorf(hcp.CodeConflict, "wrong_power", "a VM that is %s cannot be moved", vm.Power).WithHint("resume or stop the VM first")
	case move.To.Cluster == vm.Cluster:
		err = hcp.Errorf(hcp.CodeConflict, "already_in_state", "the VM is already on that cluster").WithHint("no action is needed")
	case vm.ISO != nil:
		err = hcp.ISOInserted(hcp.JobMove)
	case len(vm.Snapshots) > 0:
		err = hcp.Errorf(hcp.CodeConflict, "move_blocked", "a VM with snapshots cannot be moved").WithHint("delete its snapshots first")
	case slices.ContainsFunc(vm.Volumes, isUnsettled):
		err = hcp.Errorf(hcp.CodeConflict, "move_blocked", "a data volume of the VM is missing or in an unknown state").
			WithHint("refresh the VM, and delete the volumes that are missing")
	default:
		err = vm.CheckNoBorrowed("moved")
	}
	return hcp.JobParams{Move: move, StopMode: hcp.StopGraceful, StartAfter: vm.Power == hcp.PowerRunning}, err
}

// planRollBack powers the target off by default, because its disks are discarded and its guest may not have booted.
func (t *turn) planRollBack() (params hcp.JobParams, err error) {
	vm := &t.vm
	switch {
	case !vm.Counterpart.IsSource:
		err = hcp.Errorf(hcp.CodeConflict, "not_moved", "the VM is already on the cluster that it had before the move").
			WithHint("confirm the move to delete what is left on the other cluster")
	case vm.Lifecycle != hcp.LifecycleActive:
		err = hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "a move cannot be rolled back while the VM is %s", vm.Lifecycle)
	}
	return hcp.JobParams{StopMode: hcp.StopForce, StopAnyway: true,
		StartAfter: vm.Power == hcp.PowerRunning || vm.Desired.Power == hcp.PowerRunning}, err
}

// addTarget records the VM that a move will create. It holds its capacity from this commit on.
func (t *turn) addTarget(job *hcp.Job) {
	vm, to := &t.vm, job.Params.Move.To
	target := hcp.Counterpart{Site: to, ProviderName: vm.ProviderName, Sizes: roomOf(vm), Job: job.ID, Since: t.Now}
	target.Sizes.DiskGiB += int64(vm.VolumeGiB() - vm.ClaimedVolumeGiB()) // The target has all volumes in its default storage.
	if vm.Adoption != nil {                                               // Its name on the source may be taken or invalid elsewhere.
		target.ProviderName = hcp.ProviderName(vm.Name, vm.ID)
	}
	copied := vm.CopyOn(to.Cluster, job.Params.Move.CopyID)
	target.CopyID, target.Origin, target.Volumes = copied.CopyID, copied.Origin, copied.Volumes
	vm.Counterpart = &target
	t.Commit.Needs = append(t.Commit.Needs, persistence.Reference{Kind: persistence.RecordCluster, ID: string(to.Cluster)})
}

// checkUnmoved refuses the commands whose effect a rollback would lose, or that would leave the counterpart behind.
func (t *turn) checkUnmoved(verb hcp.Verb) error {
	c := t.vm.Counterpart
	if c == nil || t.vm.Lifecycle == hcp.LifecycleDeleted {
		return nil
	}
	_, isVolumeVerb := volumeJobs[verb]
	isLost := isVolumeVerb || verb == hcp.VerbResize || verb == hcp.VerbSnapshot || verb == hcp.VerbRevert || hcp.JobKind(verb).ChangesNIC()
	isLost = isLost || verb == hcp.VerbInsertISO || verb == hcp.VerbCapture
	isLost = isLost || verb == hcp.VerbMigrateDisk || verb == hcp.VerbMigrateVolume || verb == hcp.VerbSetHA
	isMoving := slices.ContainsFunc(t.Jobs, func(j hcp.Job) bool { return j.Kind == hcp.JobMove || j.Kind == hcp.JobRollBackMove })
	if isLost && (c.IsSource || isMoving) || verb == hcp.VerbBackup && isMoving || verb == hcp.VerbUnmanage {
		return hcp.Errorf(hcp.CodeConflict, "move_unconfirmed", "this operation is not available until the operator has finished moving the VM").
			WithHint("retry later, or ask the operator to confirm the move or roll it back")
	}
	return nil
}
