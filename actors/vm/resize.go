package vm

import (
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// acceptResize judges the sizes that were asked for against those the VM will have
// after its jobs. What it grows by is held from this commit on; what it shrinks by is
// given back when the machine has been seen with the smaller sizes.
func (t *turn) acceptResize(cmd hcp.Command) (Decision, error) {
	power, err := t.admit(hcp.JobResize)
	if err != nil {
		return Decision{}, err
	}
	now, r := t.flavorAfterQueue(), cmd.Resize
	want := now
	if r.Flavor != nil {
		want = *r.Flavor
	}
	if err := now.CheckSameGPUs(want); err != nil {
		return Decision{}, err
	}
	if r.DiskGiB > 0 {
		want.DiskGiB = r.DiskGiB
	}
	if want.DiskGiB < now.DiskGiB {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "shrink", "a disk cannot be shrunk: it is %d GiB and the request is for %d GiB; set disk_gib to the current size to keep it", now.DiskGiB, want.DiskGiB).
			WithHint("set disk_gib to the disk's current size")
	}
	if want.SameSizes(now) {
		if n := len(t.Jobs); n > 0 && t.Jobs[n-1].Kind == hcp.JobResize && t.Jobs[n-1].Cancel == nil {
			return t.joined(cmd, &t.Jobs[n-1])
		}
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "already_in_state", "the VM already has the requested size").WithHint("no action is needed")
	}
	// A VM that was last seen stopped is accepted during an outage, and the driver checks again.
	_, lastKnown := t.afterQueue(t.vm.Power)
	if changes := want.VCPUs != now.VCPUs || want.MemoryMiB != now.MemoryMiB; changes && lastKnown != hcp.PowerStopped && !r.Live {
		if why := whyNotLive(now, want, r.Limits, power); why != "" {
			return Decision{}, hcp.Errorf(hcp.CodeConflict, "not_stopped", "%s", why).WithHint("stop the VM first")
		}
	}
	return t.accepted(cmd, t.enqueue(hcp.JobResize, hcp.JobParams{Flavor: &want, Live: r.Live || r.Limits != nil}))
}

// whyNotLive says what keeps a running VM from getting other vCPUs or memory, on a cluster that can at most add them.
func whyNotLive(now, want hcp.FlavorPin, limits *hcp.Sizes, power hcp.Power) string {
	switch {
	case limits == nil && power == hcp.PowerUnknown:
		return "the VM's cluster can change vCPUs and memory only while the VM is stopped, and its power state is unknown"
	case want.VCPUs < now.VCPUs || want.MemoryMiB < now.MemoryMiB:
		return "vCPUs and memory can be reduced only while the VM is stopped"
	case limits == nil:
		return "the VM's cluster can change vCPUs and memory only while the VM is stopped"
	case int64(want.VCPUs) > limits.VCPUs || int64(want.MemoryMiB) > limits.MemoryMiB:
		return fmt.Sprintf("while it is running, this VM can have at most %d vCPUs and %d MiB of memory; the request is for %d vCPUs and %d MiB",
			limits.VCPUs, limits.MemoryMiB, want.VCPUs, want.MemoryMiB)
	}
	return ""
}

// admit is what each verb that needs an active VM asks first.
func (t *turn) admit(kind hcp.JobKind) (after hcp.Power, err error) {
	lifecycle, power := t.afterQueue(t.known().View().Power)
	if kind != hcp.JobRefresh { // to look is always taken
		if err := hcp.JudgeVerb(kind, lifecycle, power); err != nil {
			return power, err
		}
	}
	if err := t.checkRestored(kind); err != nil {
		return power, err
	}
	if err := t.checkNoISO(kind); err != nil {
		return power, err
	}
	return power, t.CheckQueue(noun)
}

// flavorAfterQueue is what the VM will have when its jobs have succeeded.
func (t *turn) flavorAfterQueue() hcp.FlavorPin {
	flavor := t.vm.Flavor
	for _, j := range t.Jobs {
		if j.Params.Flavor != nil && j.Cancel == nil && j.Phase == hcp.PhaseForward {
			flavor = *j.Params.Flavor
		}
	}
	return flavor
}

// reserve notes the sizes that the VM may have before its jobs are through.
func (t *turn) reserve() {
	vm := &t.vm
	most := vm.Flavor
	for _, j := range t.Jobs {
		if j.Params.Flavor != nil {
			most = most.Larger(*j.Params.Flavor)
		}
	}
	vm.Reserved = nil
	if !most.SameSizes(vm.Flavor) {
		vm.Reserved = &most
	}
}

// claim brings the VM's room on its cluster into step with what it may have.
func (t *turn) claim() {
	vm, volumes := &t.vm, int64(t.vm.ClaimedVolumeGiB())
	if n := len(t.Commit.Claims); t.isBooked && n > 0 { // the machine's room was taken or given back
		t.Commit.Claims[n-1].Sizes.DiskGiB += volumes
		return
	}
	if roomOf(vm) == roomOf(&t.old) {
		return
	}
	t.Commit.Claims = append(t.Commit.Claims, persistence.CapacityChange{Cluster: vm.Cluster, VM: vm.ID, Sizes: roomOf(vm), Standing: !t.isAsked})
}

// roomOf is what a VM takes of its cluster: its machine, and the volumes made for it.
func roomOf(vm *hcp.VM) hcp.Sizes {
	room := hcp.Sizes{DiskGiB: int64(vm.ClaimedVolumeGiB())}
	if vm.Holding {
		room = room.Plus(vm.Held().Sizes())
	}
	return room
}

// settleSizes draws from the end of a job that changes the VM's sizes which it has. An
// undo that gave up leaves them open: then the larger ones stay held, and what the
// machine has shows as drift until somebody resizes it again.
func (t *turn) settleSizes(job *hcp.Job) {
	to, was := job.Params.Flavor, job.Params.Was
	if to == nil || was == nil {
		return
	}
	vm := &t.vm
	switch {
	case job.State == hcp.JobSucceeded:
		if job.Kind == hcp.JobResize {
			vm.Flavor = *to
		} // a revert has read what came back
		vm.Generation++
		t.effect(hcp.EventResourceUpdated, job, hcp.EventData{OldState: t.old.State(), NewState: vm.State()})
	case isOpen(job):
		vm.Flavor = was.Larger(*to)
	case !vm.Flavor.SameSizes(*was): // The rollback could not shrink what had grown.
		vm.Generation++
	}
}

// isOpen reports whether nobody knows what the job that has ended left of its work.
func isOpen(job *hcp.Job) bool {
	return job.Abandoned != nil || slices.ContainsFunc(job.Steps, func(s hcp.Step) bool {
		return s.State == hcp.StepUndoFailed || job.Kind == hcp.JobRevert && s.State == hcp.StepFailed && (s.Unknown || s.Task != nil)
	})
}

// leavesAVM reports whether a VM is as usable as before when the undo of such a job has
// given up: no person is needed, its tenant can ask anew.
func leavesAVM(kind hcp.JobKind) bool {
	return kind == hcp.JobResize || kind == hcp.JobRebuild || kind == hcp.JobSnapshot || isVolumeJob(kind) || kind.ChangesNIC() ||
		isISOJob(kind) || kind == hcp.JobCapture || kind == hcp.JobBackup || kind == hcp.JobMigrateDisk || kind == hcp.JobMigrateVolume
}

// shaped notes how the machine was before a job that changes its sizes: what was seen of
// it before is no drift. A job may do so in several turns, and the first one knows.
func (t *turn) shaped() {
	vm := &t.vm
	before := t.old.Shape()
	if t.old.ID == "" || before == vm.Shape() {
		return
	}
	t.notePastShape(before)
	was := hcp.WasShaped{Shape: before, Until: t.Now}
	if t.old.LastJob != nil {
		was.After = t.old.LastJob.ID
	}
	if vm.Was != nil && vm.Was.After == was.After {
		was.Shape = vm.Was.Shape
	}
	vm.Was = &was
}
