package node

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/persistence"
)

func TestADeleteNamesTheMachineThatItHadToLeave(t *testing.T) {
	// Somebody had taken the marker off, and the VM was deleted. The machine ran on with all
	// its data, and nothing said so: the job read as if it had been gone already.
	t.Parallel()
	b := newBundle(t)
	a := b.create("web")
	b.final(a.Job)
	_, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "unmark", VM: string(a.VM)})
	b.must(err)
	v := b.vm(a.VM)
	kept := b.machine(v.Ref.ID)
	job := b.final(b.do(hcp.Command{Verb: hcp.VerbDelete, VM: a.VM}).Job)
	if job.State != hcp.JobSucceeded || len(job.Residue) != 1 || job.Residue[0].Kind != "unmarked" || job.Residue[0].Name != v.ProviderName || job.Residue[0].Ref != kept.ID {
		t.Fatalf("%s; residue %+v", stepsOf(job), job.Residue)
	}
	if note := job.Steps[2].Note; note != "left_unmarked" {
		t.Errorf("the verify has note %q", note)
	}
	if end := job.Ending(); !strings.Contains(end, v.ProviderName) {
		t.Errorf("the job is said to have ended thus: %s", end)
	}
	if v := b.vm(a.VM); v.Lifecycle != hcp.LifecycleDeleted || v.Holding {
		t.Errorf("the VM is %s, holding %v", v.Lifecycle, v.Holding)
	}
	events, err := b.store.VMHistory(context.Background(), a.VM, 0, 1000)
	b.must(err)
	if !slices.ContainsFunc(events, func(e hcp.Event) bool { return e.Type == hcp.EventResourceDeleted && e.Data.Reason == "machine_left" }) {
		t.Error("no event tells of the machine that was left")
	}
	b.onlyMarker(kept, "")
	if ids := b.orphans(); !slices.Equal(ids, []string{kept.ID}) {
		t.Errorf("orphans are %v, want the machine that was left", ids)
	}
}

func TestADeleteWhoseMachineIsAnotherVMsLeavesNothing(t *testing.T) {
	// The id carries another VM's marker: that the machine is the deleted VM's is ruled out.
	t.Parallel()
	b := newBundle(t)
	a, other := b.create("web"), b.create("db")
	b.final(a.Job)
	b.final(other.Job)
	id := b.vm(a.VM).Ref.ID
	_, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "delete", VM: id})
	b.must(err)
	theirs := b.copied(other.VM, id, simapi.Running)
	job := b.final(b.do(hcp.Command{Verb: hcp.VerbDelete, VM: a.VM}).Job)
	if job.State != hcp.JobSucceeded || len(job.Residue) > 0 || job.Steps[2].Note != "not_ours" {
		t.Errorf("%s; note %q, residue %+v", stepsOf(job), job.Steps[2].Note, job.Residue)
	}
	b.onlyMarker(theirs, other.VM)
}

func TestAMachineThatIsLeftKeepsItsFixedAddress(t *testing.T) {
	// A released machine ran on, and the next VM got its address: two answered to it.
	t.Parallel()
	b := newBundle(t)
	card := hcp.NIC{Network: "net_1", On: "private", MAC: "02:00:00:00:00:01", Address: "10.7.0.5/24"}
	ends := map[string]func(hcp.VMID) hcp.Answer{
		"released": b.unmanage,
		"deleted without its marker": func(id hcp.VMID) hcp.Answer {
			_, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "unmark", VM: string(id)})
			b.must(err)
			return b.do(hcp.Command{Verb: hcp.VerbDelete, VM: id})
		},
		"deleted": func(id hcp.VMID) hcp.Answer { return b.do(hcp.Command{Verb: hcp.VerbDelete, VM: id}) },
	}
	for how, end := range ends {
		vm := b.newVM("web")
		vm.Networks, vm.NICs = []string{"back"}, []hcp.NIC{card}
		b.final(b.do(hcp.Command{Verb: hcp.VerbCreate, VM: vm.ID, Create: &hcp.CreateVM{VM: vm, Claim: vm.Flavor.Sizes()}}).Job)
		b.final(end(vm.ID).Job)
		taken, err := b.store.AddressesOf(context.Background(), card.Network, "")
		b.must(err)
		if how == "deleted" {
			if len(taken) > 0 {
				t.Errorf("a deleted VM has kept %+v", taken)
			}
			continue
		}
		if len(taken) != 1 || taken[0] != (hcp.AddressUse{IP: "10.7.0.5", VM: vm.ID, Name: "web", Project: vm.Project, Left: true}) {
			t.Errorf("%s: taken are %+v", how, taken)
		}
		b.must(b.store.Commit(context.Background(), persistence.Commit{Addresses: []persistence.AddressChange{{Network: card.Network, IP: "10.7.0.5", VM: vm.ID, Release: true}}}))
	}
}
