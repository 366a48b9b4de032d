package vm

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// verbJobs maps the verbs that make a job to its kind.
var verbJobs = map[hcp.Verb]hcp.JobKind{
	hcp.VerbStart: hcp.JobStart, hcp.VerbStop: hcp.JobStop, hcp.VerbReboot: hcp.JobReboot,
	hcp.VerbRefresh: hcp.JobRefresh, hcp.VerbPause: hcp.JobPause, hcp.VerbSuspend: hcp.JobSuspend, hcp.VerbResume: hcp.JobResume,
	hcp.VerbEjectISO: hcp.JobEjectISO,
}

// Accept judges one command against the state after the jobs already queued. An
// error refuses it and changes nothing.
func (c *Core) Accept(st State, cmd hcp.Command, now time.Time) (Decision, error) {
	t := c.begin(st, now)
	t.Call, t.isAsked, t.isUnreachable = cmd.Call, true, cmd.Unreachable
	if cmd.Create != nil && cmd.Create.CheckReferences {
		t.Commit.Needs = persistence.ReferencesOfVM(cmd.Create.VM)
	}
	if cmd.Verb == hcp.VerbCreate {
		return t.acceptCreate(cmd)
	}
	if cmd.Verb == hcp.VerbAdopt {
		return t.acceptAdopt(cmd)
	}
	if cmd.Verb == hcp.VerbReinstate {
		return t.acceptReinstate(cmd)
	}
	if !st.exists() || st.VM.Lifecycle == hcp.LifecycleDeleted && cmd.Verb != hcp.VerbAbandon && !t.isForKeptVolume(cmd) &&
		(st.VM.Counterpart == nil || cmd.Verb != hcp.VerbConfirmMove && cmd.Verb != hcp.VerbReconcileMove) {
		return Decision{}, hcp.NotFound("VM")
	}
	if err := t.CheckOperatorJob(cmd); err != nil {
		return Decision{}, err
	}
	if err := cmd.Call.CheckPart(noun, st.VM.Project, st.VM.Parent); err != nil && !isOpenOnAPart(cmd) {
		return Decision{}, err
	}
	if err := t.checkUnmoved(cmd.Verb); err != nil {
		return Decision{}, err
	}
	if err := t.checkWhole(cmd); err != nil {
		return Decision{}, err
	}
	switch cmd.Verb {
	case hcp.VerbMove, hcp.VerbConfirmMove, hcp.VerbRollBackMove, hcp.VerbReconcileMove:
		return t.acceptMoveJob(cmd, hcp.JobKind(cmd.Verb))
	case hcp.VerbMigrate:
		return t.acceptMigrate(cmd)
	case hcp.VerbMigrateDisk, hcp.VerbMigrateVolume:
		return t.acceptStorageMigration(cmd)
	case hcp.VerbSetHA:
		return t.acceptSetHA(cmd)
	case hcp.VerbDelete:
		return t.acceptDelete(cmd)
	case hcp.VerbHoldForClone:
		return t.acceptHold(cmd)
	case hcp.VerbRebuild:
		return t.acceptRebuild(cmd)
	case hcp.VerbRestoreInPlace:
		return t.acceptRestoreInPlace(cmd)
	case hcp.VerbUnmanage:
		return t.acceptUnmanage(cmd)
	case hcp.VerbRebind:
		return t.acceptRebind(cmd)
	case hcp.VerbUpdate:
		return t.acceptUpdate(cmd)
	case hcp.VerbRetry:
		return t.acceptRetry(cmd)
	case hcp.VerbCancel:
		return t.acceptCancel(cmd)
	case hcp.VerbRetryUndo:
		return t.acceptRetryUndo(cmd)
	case hcp.VerbAbandon:
		return t.acceptAbandon(cmd)
	case hcp.VerbResize:
		return t.acceptResize(cmd)
	case hcp.VerbAddNIC, hcp.VerbRemoveNIC:
		return t.acceptNIC(cmd, hcp.JobKind(cmd.Verb))
	case hcp.VerbSetSecurityGroups:
		return t.acceptSecurityGroups(cmd)
	case hcp.VerbSnapshot:
		return t.acceptSnapshot(cmd)
	case hcp.VerbRevert:
		return t.acceptRevert(cmd)
	case hcp.VerbDeleteSnapshot:
		return t.acceptDeleteSnapshot(cmd)
	case hcp.VerbInsertISO:
		return t.acceptInsertISO(cmd)
	case hcp.VerbCapture:
		return t.acceptCapture(cmd)
	case hcp.VerbBackup:
		return t.acceptBackup(cmd)
	case hcp.VerbRecover:
		return t.acceptRecover(cmd)
	case hcp.VerbRestore:
		return t.acceptRestore(cmd)
	case hcp.VerbReleaseVolume:
		return t.acceptRelease(cmd)
	case hcp.VerbDisownVolume:
		return t.acceptDisown(cmd)
	}
	if kind, is := volumeJobs[cmd.Verb]; is {
		return t.acceptVolume(cmd, kind)
	}
	kind, ok := verbJobs[cmd.Verb]
	if !ok {
		return Decision{}, hcp.Errorf(hcp.CodeInternal, "unknown_verb", "unknown VM operation %s", cmd.Verb)
	}
	return t.acceptVerb(cmd, kind)
}

func (t *turn) acceptCreate(cmd hcp.Command) (Decision, error) {
	if t.state().exists() {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "exists", "the VM already exists")
	}
	vm := cmd.Create.VM
	vm.Lifecycle, vm.Power, vm.Generation, vm.CreatedAt = hcp.LifecycleCreating, hcp.PowerStopped, 1, t.Now
	t.vm = vm
	t.hold(cmd.Create.Claim)
	t.join(cmd.Create.Crowd)
	if u := cmd.Create.Reserved; u != nil {
		if err := t.Commit.Reserve(u.Next, u.Version); err != nil {
			return Decision{}, err
		}
		t.vm.Took = &hcp.ReservationShare{Reservation: u.Next.ID, Owner: u.Next.Owner, Cluster: u.From}
	}
	if r := cmd.Create.Backup; r != nil {
		return t.accepted(cmd, t.enqueueRestore(r, cmd.Create.Start))
	}
	if source := cmd.Create.CloneOf; source != "" {
		return t.accepted(cmd, t.enqueueClone(source, cmd.Create.Start))
	}
	job := t.enqueue(hcp.JobCreate, hcp.JobParams{StartAfter: cmd.Create.Start, Elsewhere: cmd.Create.Elsewhere})
	if cmd.Create.Why != "" {
		t.Trail(job, "%s", cmd.Create.Why)
	}
	return t.accepted(cmd, job)
}

func (t *turn) acceptVerb(cmd hcp.Command, kind hcp.JobKind) (Decision, error) {
	vm := &t.vm
	if last := t.Joinable(kind); last != nil {
		if cmd.Stop != nil && cmd.Stop.Mode == hcp.StopForce && last.Params.StopMode != hcp.StopForce {
			// It joins, and what asked the guest so far cuts the power from its next round on.
			last.Params.StopMode = hcp.StopForce
			t.Trail(last, "a later request changed this to a forced stop")
			if len(t.Jobs) == 1 && last.State == hcp.JobWaiting {
				t.Retry(last) // it waited to ask the guest once more
			}
		}
		return t.joined(cmd, last)
	}
	power, err := t.admit(kind)
	if err != nil {
		return Decision{}, err
	}
	if kind == hcp.JobSuspend {
		if err := vm.CheckNoGPU("be suspended", "stop the VM instead"); err != nil {
			return Decision{}, err
		}
	}
	params := hcp.JobParams{}
	if kind == hcp.JobStop || kind == hcp.JobReboot {
		params.StopMode = hcp.StopGraceful
		if cmd.Stop != nil {
			params.StopMode, params.StopTimeout = cmd.Stop.Mode, cmd.Stop.Timeout
		}
		if params.StopMode == hcp.StopGraceful && (power == hcp.PowerPaused || power == hcp.PowerSuspended) {
			return Decision{}, hcp.Errorf(hcp.CodeConflict, "wrong_power", "a %s VM cannot be shut down gracefully; resume it first, or force the stop", power).
				WithHint("resume the VM first, or force the stop")
		}
	}
	// Paused and suspended are ways of running that somebody wants to come back from.
	if power, _ := hcp.PowerAfter(kind); power == hcp.PowerRunning || power == hcp.PowerStopped {
		vm.Desired.Power = power
	}
	return t.accepted(cmd, t.enqueue(kind, params))
}

// afterQueue is where the VM will stand when its jobs have succeeded, starting from that power state.
func (t *turn) afterQueue(power hcp.Power) (hcp.Lifecycle, hcp.Power) {
	lifecycle := t.vm.Lifecycle
	for _, j := range t.Jobs {
		if j.Kind.Creates() {
			if j.Cancel != nil || j.Phase != hcp.PhaseForward {
				continue
			}
			lifecycle = hcp.LifecycleActive
		}
		if after, changes := j.PowerAfter(); changes {
			power = after
		}
	}
	return lifecycle, power
}

func (t *turn) acceptUpdate(cmd hcp.Command) (Decision, error) {
	vm, u := &t.vm, cmd.Update
	if u.IfGeneration != 0 && u.IfGeneration != vm.Generation {
		return Decision{}, hcp.Errorf(hcp.CodePreconditionFailed, "generation_moved", "the VM has changed since it was read")
	}
	if vm.Lifecycle == hcp.LifecycleDeleting || vm.Lifecycle == hcp.LifecycleBinned {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the VM cannot be updated while it is %s", vm.Lifecycle)
	}
	if u.ExpiresAt != nil && !u.ExpiresAt.IsZero() && !u.ExpiresAt.Equal(vm.ExpiresAt) { // An expiry ends in a delete.
		if err := cmd.Call.Parent.CheckOwner(noun, vm.Parent); err != nil {
			return Decision{}, err
		}
	}
	if u.Name != nil {
		vm.Name = *u.Name
		for i := range t.Jobs {
			t.Jobs[i].VMName = vm.Name
			t.Touch(&t.Jobs[i])
		}
	}
	if u.Labels != nil {
		vm.Labels = *u.Labels
	}
	if u.Description != nil {
		vm.Description = *u.Description
	}
	if u.DeletionProtection != nil {
		vm.DeletionProtection = *u.DeletionProtection
	}
	if u.AutoRestart != nil {
		vm.AutoRestart = *u.AutoRestart
	}
	if u.ExpiresAt != nil {
		vm.ExpiresAt, vm.Expiry = *u.ExpiresAt, ""
	}
	if u.Reconcile != nil {
		vm.Reconcile, vm.Reverts = *u.Reconcile, nil
		vm.ClearCondition(driftCondition)
	}
	vm.Generation++
	t.event(hcp.EventResourceUpdated, nil, hcp.EventData{OldState: t.old.State(), NewState: vm.State()})
	t.KeepRunning()
	return t.answered(cmd, nil, http.StatusOK)
}

// accepted answers a command that made a job.
func (t *turn) accepted(cmd hcp.Command, job *hcp.Job) (Decision, error) {
	t.Accepted()
	t.hurryYield()
	return t.answered(cmd, job, http.StatusAccepted)
}

// joined answers a command that asks for what a live job does already.
func (t *turn) joined(cmd hcp.Command, job *hcp.Job) (Decision, error) {
	t.Join(job)
	return t.answered(cmd, job, http.StatusAccepted)
}

// answered renders the answer and makes it durable with the turn.
func (t *turn) answered(cmd hcp.Command, job *hcp.Job, status int) (Decision, error) {
	var id hcp.JobID
	if job != nil {
		id = job.ID
	}
	t.settle()
	body, err := t.body(job)
	if cmd.Shown != nil && job != nil {
		body, err = cmd.Shown.AcceptedBody(*job)
	}
	if err != nil {
		return Decision{}, err
	}
	t.Answer = t.Respond(t.subject(), cmd.Key, id, status, body)
	return t.decision(), nil
}

// body is the 202 of a job, or the VM alone where there is none.
func (t *turn) body(job *hcp.Job) ([]byte, error) {
	known := t.known()
	if job == nil {
		return json.Marshal(known.View())
	}
	return hcp.AcceptedBody(known, *job)
}
