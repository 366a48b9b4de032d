package netsync_test

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

func TestAnEmptiedProviderIsRebuiltInOrderAndReported(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	vm := string(w.addVM(inGroup(group)).ID)
	want := []string{w.vpc, w.subnet, group, vm, w.addBalancer(fields{}), w.create("floating-ip", fields{"vm": vm})}
	if w.pass(driftInterval); w.repairs.Load() != 0 || len(w.events(hcp.EventDriftRepaired)) != 0 {
		t.Fatal("a scan without drift reported a repair")
	}
	for _, id := range want {
		w.tamper(id, nil)
	}
	w.net.take()
	if w.pass(driftInterval - time.Second); w.has(w.vpc) {
		t.Error("a scan ran before the interval had passed")
	}
	w.pass(time.Second)
	if _, changed := w.net.take(); !slices.Equal(changed, want) || w.repairs.Load() != int64(len(want)) {
		t.Errorf("it restored %v and counted %d repairs, want %v", changed, w.repairs.Load(), want)
	}
	if events := w.events(hcp.EventDriftRepaired); len(events) != 1 || events[0].Project != "" {
		t.Errorf("got the events %+v, want one for operators", events)
	}
}

func TestANewLeaderRemovesLeftoversInReverseOrder(t *testing.T) {
	w := newWorld(t)
	vm := w.addVM()
	objects := w.net.world.Objects("")
	w.deleteVM(vm)
	w.do("subnet", resource.Delete, w.subnet, nil)
	w.do("vpc", resource.Delete, w.vpc, nil)
	w.tamper(w.vpc, objects[w.vpc])
	w.tamper(w.subnet, objects[w.subnet])
	w.net.take()
	w.lead()
	if _, changed := w.net.take(); !slices.Equal(changed, []string{string(vm.ID), w.subnet, w.vpc}) {
		t.Errorf("it removed %v, want the port, the subnet and then the VPC", changed)
	}
}

func TestAnOutageAndANewRegistrationEachStartARepair(t *testing.T) {
	w := newWorld(t)
	vm := w.addVM()
	w.net.fail("", unreachable())
	w.pass(probeInterval)
	w.deleteVM(vm)
	w.tamper(w.subnet, nil)
	w.net.take()
	w.follow()
	if calls, _ := w.net.take(); calls != 0 {
		t.Errorf("%d calls between two probes of an unreachable provider", calls)
	}
	w.net.fail("", nil)
	if w.pass(probeInterval); !w.has(w.subnet) || w.has(string(vm.ID)) || w.repairs.Load() != 1 {
		t.Errorf("after the outage it counted %d repairs, and the provider has %v", w.repairs.Load(), w.net.world.Objects(""))
	}

	w.tamper(w.subnet, nil)
	w.register(network.Service)
	if w.follow(); !w.has(w.subnet) || w.repairs.Load() != 1 {
		t.Errorf("after the registration changed it counted %d repairs, and the provider has %v", w.repairs.Load(), w.net.world.Objects(""))
	}
}

func TestWorkThatIsUnderWayIsNotDrift(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	changing := w.addVM()
	w.follow()
	creating := w.vmWithoutPorts(func(vm *hcp.VM) { vm.Lifecycle, vm.Activity = hcp.LifecycleCreating, hcp.JobCreate })
	w.holdJobs.Store(true)
	job := w.submit("security-group-rule", resource.Create, "", fields{"name": "ssh", "security_group": group, "protocol": "any", "cidr": "::/0"}).Job
	w.reads.Add(fault.Rule{Method: "ListVMs", Nth: 1, Hook: func(context.Context) { w.deleteVM(changing); w.publish() }})
	w.lead()
	if len(w.rules(group)) != 1 || !w.has(string(creating.ID)) || w.has(string(changing.ID)) || w.repairs.Load() != 0 {
		t.Errorf("it counted %d repairs, and the provider has %v", w.repairs.Load(), w.net.world.Objects(""))
	}
	w.holdJobs.Store(false)
	w.await(job, hcp.JobSucceeded)
}

func TestEventsAreServedWhileTheProviderCompares(t *testing.T) {
	w := newWorld(t)
	vm := w.addVM()
	w.follow()
	w.net.comparing = func() {
		w.deleteVM(vm)
		w.publish()
		for w.has(string(vm.ID)) && t.Context().Err() == nil {
			runtime.Gosched()
		}
	}
	if w.pass(driftInterval); w.has(string(vm.ID)) || w.repairs.Load() != 0 {
		t.Errorf("it counted %d repairs, and the provider has %v", w.repairs.Load(), w.net.world.Objects(""))
	}
}

func TestNothingChangesUnderAFreeze(t *testing.T) {
	w := newWorld(t)
	for _, f := range []hcp.Freeze{{Scope: hcp.FreezeAll, Observe: true}, {Scope: hcp.FreezeAll}, {Scope: hcp.FreezeProject, Target: string(w.Project.ID)}} {
		kept, deleted := w.addVM(), w.addVM()
		w.follow()
		lift := w.freeze(f)
		w.tamper(string(kept.ID), nil)
		w.deleteVM(deleted)
		w.net.take()
		w.pass(driftInterval)
		w.lead()
		if _, changed := w.net.take(); len(changed) > 0 {
			t.Errorf("under the freeze %s it changed %v", f.Key(), changed)
		}
		lift()
		if w.follow(); !w.has(string(kept.ID)) || w.has(string(deleted.ID)) {
			t.Errorf("after the freeze %s the provider has %v", f.Key(), w.net.world.Objects(""))
		}
	}
}

func TestObjectsThatARestoredStoreDoesNotKnowAreKept(t *testing.T) {
	w := newWorld(t)
	vpc, vm, later := w.ids.New("vpc"), w.ids.New(hcp.KindVM), w.ids.New("gateway")
	w.tamper(vpc, network.VPC{ID: vpc})
	w.tamper(vm, network.VM{ID: vm, Ports: []network.Port{{Subnet: w.subnet}}})
	w.tamper(later, network.VPC{ID: later})
	w.pass(driftInterval)
	w.pass(driftInterval)
	if !w.has(vpc) || !w.has(vm) || w.orphans.Load() != 3 || len(w.events(hcp.EventOrphansFound)) != 1 {
		t.Fatalf("it counts %d orphans, and the provider has %v", w.orphans.Load(), w.net.world.Objects(""))
	}
	lists := func(want map[string]string) {
		t.Helper()
		orphans, _, err := w.syncer.ListOrphans(t.Context())
		kinds := map[string]string{}
		for _, o := range orphans {
			kinds[o.ID] = o.Kind
		}
		if w.check(err); !maps.Equal(kinds, want) {
			t.Errorf("the listed orphans are %v, want %v", kinds, want)
		}
	}
	lists(map[string]string{vpc: "vpc", vm: "vm", later: ""})
	w.config.RemoveOrphans = true
	if w.lead(); w.has(vpc) || w.has(vm) || !w.has(later) || w.orphans.Load() != 1 {
		t.Errorf("only the object of an unknown kind should be left, but the provider has %v", w.net.world.Objects(""))
	}
	lists(map[string]string{later: ""})
}

func TestAScanReadsVMsByThePageAndYieldsBetweenPages(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	for range persistence.MaxLimit + 1 {
		w.vmWithoutPorts(inGroup(group))
	}
	w.publish()
	w.reads.Add(fault.Rule{Method: "ListVMs", Hook: func(context.Context) { w.clock.mono.Add(int64(time.Second)) }})
	w.net.take()
	single := func() int { return w.reads.Calls("GetVM") + w.reads.Calls("GetResource") }
	step, singleBefore, pagesBefore := w.syncer.NewStepper(w.node(), w.config, network.Service), single(), w.reads.Calls("ListVMs")
	for calls := 0; calls < 2; { // The probe and the comparison.
		pages := w.reads.Calls("ListVMs")
		_, err := step(t.Context())
		if w.check(err); w.reads.Calls("ListVMs") > pages+1 {
			t.Fatal("a step read another page after its time was up")
		}
		n, _ := w.net.take()
		calls += n
	}
	if pages := w.reads.Calls("ListVMs") - pagesBefore; pages != 2 || single() != singleBefore {
		t.Errorf("the scan read %d pages and %d single rows, want 2 and 0", pages, single()-singleBefore)
	}
}

func TestAVMWhosePortsCannotBeRepairedHasACondition(t *testing.T) {
	w := newWorld(t)
	vm := string(w.addVM().ID)
	expect := func(when, condition string) {
		t.Helper()
		found, err := netsync.Diagnose(t.Context(), w.Store, "subnet")
		w.check(err)
		w.expect("the condition "+when, found[vm].Type, condition)
	}
	lift := w.freeze(hcp.Freeze{Scope: hcp.FreezeProject, Target: string(w.Project.ID)})
	w.pass(driftInterval)
	expect("at first", "")
	w.tamper(vm, nil)
	w.pass(driftInterval)
	expect("without its port", netsync.ConditionNotApplied)
	lift()
	w.follow()
	expect("after the repair", "")
}
