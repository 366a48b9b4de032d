package vm

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// join takes the VM's seat in its placement group and its fixed addresses; part gives
// them back, but for the addresses of a machine that was left and may use them. One on a port of OVN cannot, because
// the port is removed.
func (t *turn) join(crowd int) {
	vm := &t.vm
	for _, nic := range vm.NICs {
		t.address(nic, false)
	}
	if vm.Group == nil {
		return
	}
	t.Commit.Groups = append(t.Commit.Groups, persistence.GroupChange{Pin: *vm.Group, Crowd: crowd,
		GroupMember: hcp.GroupMember{Group: vm.Group.ID, VM: vm.ID, Cluster: vm.Cluster, Host: vm.Host, Zone: vm.Zone}})
}

func (t *turn) part() {
	vm := &t.vm
	for _, nic := range vm.NICs {
		if !t.isLeft || nic.On == hcp.OnOVN {
			t.address(nic, true)
		}
	}
	if vm.Group == nil {
		return
	}
	t.Commit.Groups = append(t.Commit.Groups, persistence.GroupChange{GroupMember: hcp.GroupMember{Group: vm.Group.ID, VM: vm.ID}})
}

// address reserves or releases the static IP address of a NIC, if it has one.
func (t *turn) address(nic hcp.NIC, release bool) {
	if ip := nic.IP(); ip != "" {
		t.Commit.Addresses = append(t.Commit.Addresses, persistence.AddressChange{Network: nic.Network, IP: ip, VM: t.vm.ID, Release: release})
	}
}

// Undone ends a job that did not reach its goal and has taken back what it did. A
// create that found no room goes on at the next place instead.
func (t *turn) Undone(job *hcp.Job) {
	if job.Kind == hcp.JobCreate && job.Cancel == nil && job.Error != nil && job.Error.Code == hcp.CodeNoCapacity &&
		len(job.Params.Elsewhere) > 0 && t.vm.Lifecycle == hcp.LifecycleCreating &&
		!t.vm.MayBeLate(t.Now) && t.Now.Before(job.Deadline) {
		t.placeAgain(job)
		return
	}
	if !t.finishMigrated(job) {
		t.Finish(t.endOf(job))
	}
}

// placeAgain begins the create anew elsewhere in the zone. The claim moves in the same
// commit; when the new place is full, too, the store refuses it: see placesLeft.
func (t *turn) placeAgain(job *hcp.Job) {
	vm, next := &t.vm, job.Params.Elsewhere[0]
	job.Params.Elsewhere = slices.Clone(job.Params.Elsewhere[1:])
	t.release()
	vm.GoTo(next)
	vm.Ref, vm.CreateIntent, vm.SentRefs = nil, false, nil
	t.hold(vm.Flavor.Sizes())
	t.join(next.Crowd)
	job.Cluster, job.Phase, job.Error, job.Cause, job.TakenRefs = next.Cluster, hcp.PhaseForward, nil, "", nil
	steps := t.core.Kinds[job.Kind].Initial()
	for i, old := range job.Steps { // no two calls of a job bear one token
		steps[i].Attempts, steps[i].UndoTries, steps[i].UndoBase = old.Attempts, old.UndoTries, old.UndoTries
	}
	job.Steps = steps
	t.Trail(job, "the first placement has insufficient capacity; trying the next candidate")
	t.BeginStep(job, 0)
}

// moveJobs puts every live job on the VM's cluster, because requests about a job are routed by
// its cluster. This also repairs the queued jobs that an earlier release left on a former one.
func (t *turn) moveJobs() {
	for i := range t.Jobs {
		if job := &t.Jobs[i]; job.Cluster != t.vm.Cluster {
			job.Cluster = t.vm.Cluster
			t.Touch(job)
		}
	}
}

// placesLeft is how many other places the VM's create knows of.
func (s State) placesLeft() int {
	if job := s.queue().Head(); job != nil && job.Kind == hcp.JobCreate {
		return len(job.Params.Elsewhere)
	}
	return 0
}

func (s State) withoutNextPlace() State {
	s = s.clone()
	s.Jobs[0].Params.Elsewhere = slices.Clone(s.Jobs[0].Params.Elsewhere[1:])
	return s
}
