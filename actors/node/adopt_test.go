package node

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/fault"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// stranger puts a running machine with two disks on the sim that nobody of HCP made.
func (b *bundle) stranger(marker string) simapi.Machine {
	b.t.Helper()
	ids, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "create", Name: "legacy", Marker: marker, VCPUs: 2, MemoryMiB: 512, DiskGiB: 3, Power: simapi.Running})
	b.must(err)
	_, err = b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "add_disk", VM: ids[0], GiB: 4})
	b.must(err)
	return b.machine(ids[0])
}

// machine is the truth about a machine, past the driver; its ID is empty when it is not there.
func (b *bundle) machine(id string) simapi.Machine {
	b.t.Helper()
	list, err := b.sim.List(context.Background())
	b.must(err)
	for _, m := range list.Machines {
		if m.ID == id {
			return m.Machine
		}
	}
	return simapi.Machine{}
}

// onlyMarker asserts that nothing of the machine changed but its marker.
func (b *bundle) onlyMarker(before simapi.Machine, marker hcp.VMID) {
	b.t.Helper()
	now := b.machine(before.ID)
	if now.Marker != string(marker) {
		b.t.Errorf("the machine carries marker %q, want %q", now.Marker, marker)
	}
	now.Marker = before.Marker
	now.Addresses, before.Addresses = nil, nil // the guest may have come up meanwhile
	if !reflect.DeepEqual(now, before) {
		b.t.Errorf("the machine was changed from %+v to %+v", before, now)
	}
}

func (b *bundle) adoptCommand(name string, m simapi.Machine) hcp.Command {
	v := b.newVM(name)
	v.Ref, v.ProviderName, v.Power, v.Image, v.DeletionProtection = &hcp.ProviderRef{ID: m.ID, Host: m.Host}, m.Name, hcp.PowerRunning, hcp.ImagePin{Name: hcp.AdoptedWord}, true
	v.Flavor = hcp.FlavorPin{Name: hcp.AdoptedWord, VCPUs: m.VCPUs, MemoryMiB: m.MemoryMiB, DiskGiB: m.DiskGiB}
	for _, gib := range m.VolumeGiB {
		v.Flavor.DiskGiB += gib
	}
	v.Adoption = &hcp.Adoption{By: "tester", Was: hcp.VMID(m.Marker)}
	return hcp.Command{Verb: hcp.VerbAdopt, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes()}}
}

func (b *bundle) adopt(name string, m simapi.Machine) hcp.Answer {
	b.t.Helper()
	return b.do(b.adoptCommand(name, m))
}

func (b *bundle) unmanage(id hcp.VMID) hcp.Answer {
	b.t.Helper()
	return b.do(hcp.Command{Verb: hcp.VerbUnmanage, VM: id, Reason: "moves"})
}

func (b *bundle) orphans() []string {
	b.t.Helper()
	var a hcp.Answer
	b.eventually("the cluster is governed", func() bool {
		var err error
		a, err = b.ask(hcp.Command{Verb: hcp.VerbClusterOrphans})
		if err != nil && !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
			b.t.Fatal(err)
		}
		return err == nil
	})
	var list hcp.OrphanList
	b.must(json.Unmarshal(a.Body, &list))
	var ids []string
	for _, o := range list.Items {
		ids = append(ids, o.Ref.ID)
	}
	return ids
}

// none asserts that no call changed a machine's life.
func (b *bundle) none(ops ...simapi.Op) {
	b.t.Helper()
	for _, op := range ops {
		c, err := b.sim.Count(context.Background(), op)
		b.must(err)
		if c.Calls != 0 {
			b.t.Errorf("%d calls of %s went out", c.Calls, op)
		}
	}
}

func TestAMachineIsAdoptedUsedAndLetGo(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	m := b.stranger("")
	a := b.adopt("web", m)
	if job := b.final(a.Job); job.State != hcp.JobSucceeded {
		t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.onlyMarker(m, a.VM)
	b.none("clone", "power_on", "power_off", "shutdown", "reset", "delete", "configure")
	v := b.vm(a.VM)
	if v.State() != hcp.StateRunning || !v.Holding || v.Adopting() || v.Flavor.Sizes() != (hcp.Sizes{VCPUs: 2, MemoryMiB: 512, DiskGiB: 7}) {
		t.Errorf("the VM is %s, holding %v, adopting %v, sizes %+v", v.State(), v.Holding, v.Adopting(), v.Flavor.Sizes())
	}
	b.balanced()
	if ids := b.orphans(); len(ids) != 0 {
		t.Errorf("orphans are %v", ids)
	}
	for _, verb := range []hcp.Verb{hcp.VerbStop, hcp.VerbStart} { // it is a VM as any other
		d := b.do(hcp.Command{Verb: verb, VM: a.VM, Stop: &hcp.StopVM{Mode: hcp.StopForce}})
		if job := b.final(d.Job); job.State != hcp.JobSucceeded {
			t.Fatalf("%s: %s; error %+v", verb, stepsOf(job), job.Error)
		}
	}
	before := b.machine(m.ID)
	d := b.unmanage(a.VM)
	if job := b.final(d.Job); job.State != hcp.JobSucceeded {
		t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.onlyMarker(before, "")
	b.none("delete", "shutdown", "clone")
	if v := b.vm(a.VM); v.State() != hcp.StateDeleted || v.Holding || v.Ref != nil {
		t.Errorf("the VM is %s, holding %v, ref %v", v.State(), v.Holding, v.Ref)
	}
	b.balanced()
	if ids := b.orphans(); !slices.Equal(ids, []string{m.ID}) {
		t.Errorf("orphans are %v, want the machine that was let go", ids)
	}
	again := b.adopt("web", b.machine(m.ID)) // its name is free, and so is the machine
	if job := b.final(again.Job); job.State != hcp.JobSucceeded {
		t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
	}
}

func TestAMarkerThatAnAbandonedAdoptionLeftIsAdoptedAnew(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	m := b.stranger("")
	b.faults.Set(fault.Rule{Op: "Mark", When: fault.After, Err: refusedByProvider}, fault.Rule{Op: "Unmark", Err: refusedByProvider})
	a := b.adopt("web", m)
	b.final(a.Job)
	b.faults.Set()
	b.do(hcp.Command{Verb: hcp.VerbAbandon, VM: a.VM, Job: a.Job, Reason: "looked"})
	if v := b.vm(a.VM); v.State() != hcp.StateDeleted || v.Holding || v.Ref != nil {
		t.Errorf("the VM is %s, holding %v, ref %v", v.State(), v.Holding, v.Ref)
	}
	b.onlyMarker(m, a.VM)
	if ids := b.orphans(); !slices.Equal(ids, []string{m.ID}) {
		t.Errorf("orphans are %v, want the machine with the marker that was left", ids)
	}
	again := b.adopt("web", b.machine(m.ID))
	if job := b.final(again.Job); job.State != hcp.JobSucceeded {
		t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.onlyMarker(m, again.VM)
	b.balanced()
}

func TestOfTwoAdoptionsOfOneMachineOneIsTaken(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	m := b.stranger("")
	type outcome struct {
		a   hcp.Answer
		err error
	}
	results := make(chan outcome, 2)
	for i := range 2 {
		c := b.adoptCommand(fmt.Sprintf("web-%d", i), m)
		go func() {
			a, err := b.ask(c)
			results <- outcome{a, err}
		}()
	}
	var won []hcp.Answer
	for range 2 {
		r := <-results
		if r.err == nil {
			won = append(won, r.a)
		} else if e := hcp.AsError(r.err); e.Code != hcp.CodeConflict || e.Reason != "ref_taken" {
			t.Errorf("refused with %v", r.err)
		}
	}
	if len(won) != 1 {
		t.Fatalf("%d adoptions were accepted", len(won))
	}
	if job := b.final(won[0].Job); job.State != hcp.JobSucceeded {
		t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.onlyMarker(m, won[0].VM)
	b.balanced()
}

func TestAMachineThatChangedHandsIsLeftAlone(t *testing.T) {
	// Between the look that an adoption was accepted on and the mark, another HCP took
	// the machine, or its sizes changed.
	t.Parallel()
	b := newBundle(t)
	m := b.stranger("")
	c := b.adoptCommand("web", m)
	c.Create.VM.Flavor.VCPUs++
	job := b.final(b.do(c).Job)
	if job.State != hcp.JobFailed || job.Error.Reason != "changed_meanwhile" {
		t.Errorf("%s; error %+v", stepsOf(job), job.Error)
	}
	other := hcp.VMID(b.ids.New(hcp.KindVM))
	theirs := b.stranger(string(other))
	c = b.adoptCommand("web", theirs)
	c.Create.VM.Adoption.Was = ""
	job = b.final(b.do(c).Job)
	if job.State != hcp.JobFailed || job.Error.Reason != "already_managed" {
		t.Errorf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.onlyMarker(m, "")
	b.onlyMarker(theirs, other)
}

func TestAnAdoptionIsNotWeighedAgainstRoomThatItUsesAlready(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	// The machine takes most of what its cluster has: as foreign it is not to give, and
	// its own claim would find no room.
	m := b.stranger("")
	for _, host := range []string{"host-1", "host-2", "host-3", "host-4"} {
		b.must(b.sim.Host(context.Background(), simapi.HostRequest{Name: host, VCPUs: 1, MemoryMiB: 200, DiskGiB: 3}))
	}
	b.eventually("there is less room than the machine uses", func() bool {
		room, err := b.store.ClusterCapacity(context.Background())
		return err == nil && room[b.id].Limit.MemoryMiB < int64(m.MemoryMiB)
	})
	a := b.adopt("web", m)
	if job := b.final(a.Job); job.State != hcp.JobSucceeded {
		t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.balanced()
	v := b.newVM("more")
	if _, err := b.ask(hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: hcp.Sizes{VCPUs: 1, MemoryMiB: 400, DiskGiB: 1}}}); !hcp.IsCode(err, hcp.CodeNoCapacity) {
		t.Errorf("a create beside it gives %v", err)
	}
}

func TestAdoptAndReleaseGoOnAfterARestart(t *testing.T) {
	for _, pause := range []time.Duration{0, 15 * time.Millisecond, 60 * time.Millisecond, 110 * time.Millisecond} {
		t.Run(pause.String(), func(t *testing.T) {
			t.Parallel()
			b := newBundle(t)
			m := b.stranger("")
			for _, op := range []simapi.Op{simapi.OpMark, simapi.OpUnmark} {
				b.must(b.sim.Delay(context.Background(), op, 80*time.Millisecond))
			}
			wait := func() {
				over := make(chan struct{})
				time.AfterFunc(pause, func() { close(over) })
				<-over
				b.restart()
			}
			a := b.adopt("web", m)
			wait()
			if ids := b.orphans(); len(ids) != 0 {
				t.Errorf("while it is adopted orphans are %v", ids)
			}
			if job := b.final(a.Job); job.State != hcp.JobSucceeded {
				t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
			}
			b.onlyMarker(m, a.VM)
			d := b.unmanage(a.VM)
			wait()
			if job := b.final(d.Job); job.State != hcp.JobSucceeded {
				t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
			}
			b.onlyMarker(m, "")
			b.balanced()
		})
	}
}

func TestOrphansAreNeverDeletedByThemselves(t *testing.T) {
	// Machines of nobody, of another HCP, and one that a deleted VM of ours left its
	// marker on: many sweeps, a restart and a release later all are as they were.
	t.Parallel()
	b := newBundle(t)
	a := b.adopt("was-ours", b.stranger(""))
	b.final(a.Job)
	b.final(b.unmanage(a.VM).Job)
	b.must(b.sim.ResetCounts(context.Background()))
	before := []simapi.Machine{b.stranger(""), b.stranger(string(a.VM)), b.stranger(b.ids.New(hcp.KindVM))}
	for range 2 {
		n := b.faults.Calls("Inventory")
		b.eventually("five more sweeps", func() bool { return b.faults.Calls("Inventory") >= n+5 })
		b.restart()
	}
	for _, m := range before {
		b.onlyMarker(m, hcp.VMID(m.Marker))
	}
	if ids := b.orphans(); len(ids) != 4 {
		t.Errorf("orphans are %v, want those three and the one that was let go", ids)
	}
	b.none("delete", "power_off", "shutdown", "power_on", "configure", simapi.OpMark, simapi.OpUnmark)
}

func TestAMachineWhoseMarkerWasTakenOffIsHadBack(t *testing.T) {
	// Its VM was stuck: it read running, no verb worked, and the machine could not be adopted,
	// for the VM had its id.
	t.Parallel()
	b := newBundle(t)
	a := b.create("web")
	b.final(a.Job)
	if _, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "unmark", VM: string(a.VM)}); err != nil {
		t.Fatal(err)
	}
	b.eventually("the VM says so", func() bool {
		v := b.vm(a.VM)
		return v.Power == hcp.PowerUnknown && len(v.Conditions) == 1 && v.Conditions[0].Reason == "unmarked"
	})
	m := b.machine(b.vm(a.VM).Ref.ID)
	if job := b.final(b.unmanage(a.VM).Job); job.State != hcp.JobSucceeded {
		t.Fatalf("unmanage: %s; error %+v", stepsOf(job), job.Error)
	}
	if job := b.final(b.adopt("web", m).Job); job.State != hcp.JobSucceeded {
		t.Fatalf("adopt: %s; error %+v", stepsOf(job), job.Error)
	}
	b.balanced()
}
