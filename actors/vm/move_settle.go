package vm

import (
	"cmp"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// onCreated changes the record of what the job creates, which for a move is the counterpart.
func (t *turn) onCreated(job *hcp.Job, change func(*hcp.VM)) {
	if job.Kind == hcp.JobMove {
		t.vm.ChangeCounterpart(change)
	} else {
		change(&t.vm)
	}
}

// createdOn is the cluster on which the job's current step makes its calls, if that step creates something.
func (t *turn) createdOn(job *hcp.Job) hcp.ClusterID {
	if t.makes(job) && job.Kind == hcp.JobMove {
		return job.Params.Move.To.Cluster
	}
	return job.Cluster
}

// switched forgets what was known about the copy that has just become the counterpart, and moves the VM's seat.
func (t *turn) switched() {
	vm := &t.vm
	vm.Power, vm.PowerAt, vm.LastRun = hcp.PowerStopped, t.Now, hcp.LastRun{}
	vm.CreateIntent, vm.SentRefs, vm.LateUntil = false, nil, zeroTime
	vm.ClearCondition("missing")
	vm.ClearCondition(hcp.ConditionIOError)
	vm.ClearCondition(hcp.ConditionCrashed)
	vm.ClearCondition(hcp.ConditionGuestPanicked)
	vm.ClearCondition(hcp.ConditionHAError)
	vm.Generation++
	t.Commit.DropObserved = append(t.Commit.DropObserved, vm.ID)
	if vm.IsOnSubnet() { // Its NICs may have changed between OVN and a VLAN.
		t.effect(hcp.EventResourceUpdated, t.Head(), hcp.EventData{OldState: t.old.State(), NewState: vm.State()})
	}
	if vm.Group != nil { // Only a hard rule can refuse a move, and nothing refuses the way back.
		t.Commit.Groups = append(t.Commit.Groups, persistence.GroupChange{Pin: *vm.Group, Standing: !vm.Group.Hard || !vm.Counterpart.IsSource ||
			t.Head().Kind != hcp.JobMove, GroupMember: hcp.GroupMember{Group: vm.Group.ID, VM: vm.ID, Cluster: vm.Cluster, Host: cmp.Or(vm.Host, vm.Ref.Host)}})
	}
}

// claimCounterpart keeps the claim on the other cluster for as long as the counterpart is recorded.
func (t *turn) claimCounterpart() {
	claim := func(cluster hcp.ClusterID, sizes hcp.Sizes, isStanding bool) {
		t.Commit.Claims = append(t.Commit.Claims, persistence.CapacityChange{Cluster: cluster, VM: t.vm.ID, Sizes: sizes, Standing: isStanding})
	}
	switch was, is := t.old.Counterpart, t.vm.Counterpart; {
	case was == nil && is == nil:
	case was == nil:
		claim(is.Cluster, is.Sizes, false)
	case is == nil:
		claim(was.Cluster, hcp.Sizes{}, false)
	case was.Cluster != is.Cluster:
		claim(is.Cluster, is.Sizes, true)
		claim(t.vm.Cluster, roomOf(&t.vm), true)
	}
}

// settleMove drops the counterpart once it is gone, or an operator has taken it over by abandoning the job.
func (t *turn) settleMove(job *hcp.Job) {
	vm, c := &t.vm, t.vm.Counterpart
	if c == nil || !job.Kind.IsMove() || job.Kind == hcp.JobReconcileMove {
		return
	}
	isDone := job.State == hcp.JobSucceeded || job.Kind == hcp.JobMove && isOutdated(job)
	switch {
	case !isDone:
	case job.Kind == hcp.JobMove:
		t.effect(hcp.EventVMMoved, job, hcp.EventData{})
		return
	case job.Kind == hcp.JobRollBackMove:
		t.effect(hcp.EventVMMoveRolledBack, job, hcp.EventData{})
	case c.IsSource && vm.Lifecycle != hcp.LifecycleDeleted:
		t.effect(hcp.EventVMMoveConfirmed, job, hcp.EventData{})
	}
	isUndone := job.Kind == hcp.JobMove && job.State != hcp.JobNeedsAttention
	switch {
	case job.Abandoned != nil && c.IsSource && (job.Kind != hcp.JobConfirmMove || job.Step == 0 && vm.Lifecycle != hcp.LifecycleDeleted):
		return // The source is intact, and a rollback needs it.
	case job.Abandoned != nil:
	case !isDone && !isUndone:
		return
	case t.Now.Before(c.LateUntil) && (isUndone || job.Params.Trigger != ""):
		vm.ChangeCounterpart(func(target *hcp.VM) { target.Ref = nil })
		return // A lost call may still create it, so Tend deletes it again later.
	}
	vm.Counterpart = nil
	vm.ClearCondition("residue")
	vm.ClearCondition("leftover")
}

// deleteCounterpart queues the job that deletes a counterpart which nobody needs.
func (t *turn) deleteCounterpart(trigger string) {
	t.enqueue(hcp.JobConfirmMove, hcp.JobParams{Trigger: trigger})
}

// isDeletingCounterpart reports whether a job has reached the steps that delete the counterpart for good.
func isDeletingCounterpart(job *hcp.Job) bool {
	return job.Kind.IsMove() && slices.ContainsFunc(job.Steps, func(s hcp.Step) bool { return s.Name == "delete" && s.Attempts > 0 })
}

// counterpartResidue names what may be left on the other cluster.
func (t *turn) counterpartResidue() (left []hcp.Residue) {
	vm, c := &t.vm, t.vm.Counterpart
	if c == nil {
		return nil
	}
	if c.Ref != nil {
		left = append(left, hcp.Residue{Kind: "vm", Name: ownName(*vm), Where: vm.ZoneName, Ref: c.Ref.ID})
	}
	for _, v := range c.Volumes {
		left = append(left, hcp.Residue{Kind: "volume", Name: v.Name, Where: vm.ZoneName, Ref: string(v.ID)})
	}
	if len(left) == 0 {
		left = append(left, hcp.Residue{Kind: "vm", Name: ownName(*vm), Where: vm.ZoneName})
	}
	return left
}

// switchRefused fails the attempt whose switch the store refused. A create that was given the same provider ID lets
// go of it soon, so that is retried.
func (c *Core) switchRefused(st State, r *persistence.Refusal, now time.Time) Decision {
	err := r.Err
	if r.Kind == persistence.RefusedRef {
		err = hcp.Errorf(hcp.CodeUnavailable, "ref_in_use", "another VM in the cluster has this provider ID")
	}
	run := *st.Running
	return c.Advance(st, run, []saga.StepResult{{Index: run.Step, StartedAt: now, EndedAt: now, Result: saga.Fail(err)}}, now)
}

// recordLateMove repairs a VM that is retired although no job is moving it, and records a volume that was attached late.
func (t *turn) recordLateMove(f lateFinding) (isFound bool) {
	if f.volume != nil {
		f.call.Params.Volume = hcp.VolumeID(f.volume.Name)
		t.updateVolume(f, "")
	}
	if f.machine.Retired && len(t.Jobs) == 0 {
		t.enqueue(hcp.JobReconcileMove, hcp.JobParams{Trigger: hcp.JobTriggerLateEffect})
	}
	return f.volume != nil || f.machine.Retired
}
