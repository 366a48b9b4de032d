package vm

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/persistence"
)

func (t *turn) subject() journal.Subject {
	vm := &t.vm
	return journal.Subject{ID: string(vm.ID), LRN: hcp.LRNOfVM(vm.Region, vm.Project, vm.ID), Org: vm.Org, Project: vm.Project, Owner: vm.Owner, Labels: vm.Labels}
}

// event appends one event of the VM to the commit.
func (t *turn) event(typ hcp.EventType, job *hcp.Job, data hcp.EventData) {
	data.Name, data.Zone, data.Sizes = t.vm.Name, t.vm.ZoneName, new(t.vm.Flavor.Sizes())
	t.AddEvent(t.subject(), typ, job, data).VM = t.vm.ID
}

func (t *turn) JobEvent(typ hcp.EventType, job *hcp.Job) { t.event(typ, job, hcp.EventData{}) }

// hold takes quota and room for the VM; release gives both back.
func (t *turn) hold(claim hcp.Sizes) {
	vm := &t.vm
	t.refill(true)
	vm.Holding, t.isBooked = true, true
	t.Commit.Claims = append(t.Commit.Claims, persistence.CapacityChange{Cluster: vm.Cluster, VM: vm.ID, Sizes: claim})
}

// refill gives back what a create took from a reservation, before the VM lets go of it, or
// takes it once more. Both in one turn are nothing: the create goes on elsewhere.
func (t *turn) refill(take bool) {
	vm := &t.vm
	switch {
	case vm.Took == nil:
	case t.Commit.Refill != nil:
		t.Commit.Refill = nil
	case vm.Holding != take:
		t.Commit.Refill = &persistence.Refill{ReservationShare: *vm.Took, Org: vm.Org, Project: vm.Project, Take: take}
	}
}

func (t *turn) release() {
	vm := &t.vm
	t.refill(false)
	vm.Holding, t.isBooked, vm.Snapshots = false, true, nil
	t.Commit.Claims = append(t.Commit.Claims, persistence.CapacityChange{Cluster: vm.Cluster, VM: vm.ID})
	t.part()
}
