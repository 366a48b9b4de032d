package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// join takes the VM's seat in its placement group and its fixed addresses; part gives
// them back, but for the addresses of a machine that was left and may use them.
func (t *turn) join(crowd int) {
	vm := &t.st.VM
	t.addresses(false)
	if vm.Group == nil {
		return
	}
	t.commit.Groups = append(t.commit.Groups, persistence.GroupChange{Pin: *vm.Group, Crowd: crowd,
		GroupMember: hcp.GroupMember{Group: vm.Group.ID, VM: vm.ID, Cluster: vm.Cluster, Host: vm.Host}})
}

func (t *turn) part() {
	vm := &t.st.VM
	if !t.isLeft {
		t.addresses(true)
	}
	if vm.Group == nil {
		return
	}
	t.commit.Groups = append(t.commit.Groups, persistence.GroupChange{GroupMember: hcp.GroupMember{Group: vm.Group.ID, VM: vm.ID}})
}

func (t *turn) addresses(release bool) {
	for _, nic := range t.st.VM.NICs {
		if ip := nic.IP(); ip != "" {
			t.commit.Addresses = append(t.commit.Addresses, persistence.AddressChange{Network: nic.Network, IP: ip, VM: t.st.VM.ID, Release: release})
		}
	}
}

// endUndone ends a job that did not reach its goal and has taken back what it did. A
// create that found no room goes on at the next place instead.
func (t *turn) endUndone(job *hcp.Job) {
	if job.Kind == hcp.JobCreate && job.Cancel == nil && job.Error != nil && job.Error.Code == hcp.CodeNoCapacity &&
		len(job.Params.Elsewhere) > 0 && t.st.VM.Lifecycle == hcp.LifecycleCreating &&
		!t.st.VM.MayBeLate(t.now) && t.now.Before(job.Deadline) {
		t.placeAgain(job)
		return
	}
	t.finish(t.endOf(job))
}

// placeAgain begins the create anew elsewhere in the zone. The claim moves in the same
// commit; when the new place is full, too, the store refuses it: see placesLeft.
func (t *turn) placeAgain(job *hcp.Job) {
	vm, next := &t.st.VM, job.Params.Elsewhere[0]
	job.Params.Elsewhere = slices.Clone(job.Params.Elsewhere[1:])
	t.release()
	vm.GoTo(next)
	vm.Ref, vm.CreateIntent, vm.SentRefs = nil, false, nil
	t.hold(vm.Flavor.Sizes())
	t.join(next.Crowd)
	job.Cluster, job.Phase, job.Error, job.Cause, job.TakenRefs = next.Cluster, hcp.PhaseForward, nil, "", nil
	steps := t.Kinds[job.Kind].Initial()
	for i, old := range job.Steps { // no two calls of a job bear one token
		steps[i].Attempts, steps[i].UndoTries, steps[i].UndoBase = old.Attempts, old.UndoTries, old.UndoTries
	}
	job.Steps = steps
	t.trail(job, "the first placement has insufficient capacity; trying the next candidate")
	t.beginStep(job, 0)
}

// moveJobs puts every live job on the VM's cluster, because requests about a job are routed by
// its cluster. This also repairs the queued jobs that an earlier release left on a former one.
func (t *turn) moveJobs() {
	for i := range t.st.Jobs {
		if job := &t.st.Jobs[i]; job.Cluster != t.st.VM.Cluster {
			job.Cluster, t.dirty[job.ID] = t.st.VM.Cluster, true
		}
	}
}

// placesLeft is how many other places the VM's create knows of.
func (s State) placesLeft() int {
	if job := firstJob(s); job != nil && job.Kind == hcp.JobCreate {
		return len(job.Params.Elsewhere)
	}
	return 0
}

func (s State) withoutNextPlace() State {
	s = s.clone()
	s.Jobs[0].Params.Elsewhere = slices.Clone(s.Jobs[0].Params.Elsewhere[1:])
	return s
}
