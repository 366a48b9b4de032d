package netsync_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

func labeled(vm *hcp.VM) { vm.Labels = map[string]string{"role": "web"} }

func (w *world) members(balancer string) int {
	return len(w.net.object(balancer).(network.LoadBalancer).Members)
}

func TestWhatDerivesFromAVMFollowsIt(t *testing.T) {
	w := newWorld(t)
	selecting := w.addBalancer(fields{"selector": fields{"role": "web"}})
	for _, c := range []struct {
		name                          string
		event                         hcp.EventType
		change                        func(*hcp.VM)
		port, floating, named, chosen bool
	}{
		{"deleted", hcp.EventResourceDeleted, func(vm *hcp.VM) { vm.Lifecycle, vm.Holding = hcp.LifecycleDeleted, false }, false, false, false, false},
		{"failed create", hcp.EventVMFailed, func(vm *hcp.VM) { vm.Lifecycle, vm.Holding = hcp.LifecycleError, false }, false, false, false, false},
		{"failed create with residue", hcp.EventVMFailed, func(vm *hcp.VM) { vm.Lifecycle, vm.Power = hcp.LifecycleError, hcp.PowerUnknown }, true, true, false, false},
		{"NIC removed", hcp.EventResourceUpdated, func(vm *hcp.VM) { vm.NICs = nil }, false, false, false, false},
		{"moved to a VLAN", hcp.EventVMMoved, func(vm *hcp.VM) { vm.NICs[0].On, vm.NoPortSecurity = "vlan7", true }, false, true, true, true},
		{"moved to a filtered VLAN", hcp.EventVMMoved, func(vm *hcp.VM) { vm.NICs[0].On = "vlan7" }, true, true, true, true},
		{"stopped", hcp.EventVMStopped, func(vm *hcp.VM) { vm.Power = hcp.PowerStopped }, true, true, false, false},
		{"label removed", hcp.EventResourceUpdated, func(vm *hcp.VM) { vm.Labels = nil }, true, true, true, false},
	} {
		others := w.members(selecting)
		vm := w.addVM(labeled)
		ip, naming := w.create("floating-ip", fields{"vm": vm.ID}), w.addBalancer(fields{"vms": []hcp.VMID{vm.ID}})
		state := func() [4]bool {
			w.follow()
			return [4]bool{w.has(string(vm.ID)), w.has(ip), w.members(naming) == 1, w.members(selecting) == others+1}
		}
		if got := state(); slices.Contains(got[:], false) {
			t.Fatalf("before %s: port, floating IP and memberships are %v", c.name, got)
		}
		c.change(vm)
		w.write(vm, c.event)
		if got, want := state(), [4]bool{c.port, c.floating, c.named, c.chosen}; got != want {
			t.Errorf("%s: port, floating IP and memberships are %v, want %v", c.name, got, want)
		}
	}
	if n := w.repairs.Load(); n != 0 {
		t.Errorf("%d changes counted as repairs", n)
	}
}

func TestAnEventReadsNoOtherVM(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	w.addBalancer(fields{"selector": fields{"role": "web"}})
	w.addVM(labeled, inGroup(group))
	w.follow()
	lists := func() int { return w.reads.Calls("ListVMs") + w.reads.Calls("ReferringVMs") }
	before := lists()
	w.addVM(inGroup(group))
	w.addRule(group, "22")
	if w.follow(); lists() != before {
		t.Errorf("a new port and a new rule listed VMs %d times", lists()-before)
	}

	w.net.take()
	reads := func() int {
		return w.reads.Calls("GetVM") + w.reads.Calls("ReferringResources") + w.reads.Calls("ListResources")
	}
	before = reads()
	w.vmWithoutPorts(func(vm *hcp.VM) { vm.Project, vm.NICs = hcp.ProjectID(w.ids.New(hcp.KindProject)), nil })
	w.follow()
	if calls, _ := w.net.take(); calls != 0 || reads() != before {
		t.Errorf("a VM of a project without networking cost %d provider calls and %d reads", calls, reads()-before)
	}
}

func TestAnAbandonedDeleteIsCompleted(t *testing.T) {
	w := newWorld(t)
	group, balancer := w.create("security-group", fields{"vpc": w.vpc}), w.addBalancer(fields{})
	rule, ip := w.addRule(group, "22"), w.create("floating-ip", fields{"load_balancer": balancer})
	w.follow()

	w.net.fail(group, unreachable())
	w.abandon(w.submit("security-group-rule", resource.Delete, rule, nil).Job)
	w.net.fail(group, nil)
	if w.follow(); len(w.rules(group)) != 0 {
		t.Error("the rule is still in force after its running delete was abandoned")
	}

	w.net.fail(balancer, rejected())
	job := w.submit("floating-ip", resource.Delete, ip, nil).Job
	w.await(job, hcp.JobNeedsAttention)
	w.abandon(job)
	w.net.fail(balancer, nil)
	if w.follow(); len(w.net.object(balancer).(network.LoadBalancer).Addresses) != 1 {
		t.Error("the load balancer keeps the floating IP after its failed delete was abandoned")
	}
}

func TestTheStoredSpecIsEnforcedAfterAFailedOrCancelledUpdate(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	rule, vm := w.addRule(group, "1-65535"), string(w.addVM(inGroup(group)).ID)
	w.follow()

	w.net.fail(group, rejected())
	w.await(w.submit("security-group-rule", resource.Update, rule, fields{"ports": "443"}).Job, hcp.JobFailed)
	w.follow()
	w.net.fail(group, nil)
	if w.pass(time.Second); w.rules(group)[0].LastPort != 443 {
		t.Errorf("after the failed update the provider has %+v", w.rules(group))
	}

	w.net.fail(vm, unreachable())
	job := w.submit("security-group", resource.Update, group, fields{"ingress_mbps": 5}).Job
	_, err := w.Command(hcp.VerbCancel, w.Job(job))
	w.check(err)
	w.await(job, hcp.JobCancelled)
	w.net.fail(vm, nil)
	if w.follow(); w.net.object(vm).(network.VM).Ports[0].IngressMbps != 5 {
		t.Errorf("after the cancelled update the provider has %+v", w.net.object(vm))
	}
}

func TestPortsAreRemovedAfterTheirSubnet(t *testing.T) {
	w := newWorld(t)
	vm := w.addVM()
	w.follow()
	w.deleteVM(vm)
	w.do("subnet", resource.Delete, w.subnet, nil)
	w.do("vpc", resource.Delete, w.vpc, nil)
	if w.follow(); len(w.net.world.Objects("")) != 0 {
		t.Errorf("the provider still has %v", w.net.world.Objects(""))
	}
}

func TestAnAddressIsReusedWhileItsOldPortExists(t *testing.T) {
	w := newWorld(t)
	old := w.addVM()
	ip := w.create("floating-ip", fields{"vm": old.ID})
	w.follow()
	w.deleteVM(old)
	heir := w.addVM(func(vm *hcp.VM) { vm.NICs = old.NICs })
	if w.follow(); w.has(string(old.ID)) || w.has(ip) || !w.has(string(heir.ID)) {
		t.Errorf("only the new port should have the address, but the provider has %v", w.net.world.Objects(""))
	}
}

func TestADNSRecordGetsTheAddressThatAGuestReportsLater(t *testing.T) {
	w := newWorld(t)
	cluster := hcp.Cluster{ID: "cls_1", Name: "one"}
	w.check(w.Store.Commit(t.Context(), persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: "cls_1"}, Cluster: &cluster}))
	vm := w.addVM(func(vm *hcp.VM) { vm.NICs = nil })
	zone := w.create("dns-zone", fields{"domain": "shop.example.com"})
	w.create("dns-record", fields{"zone": zone, "host": "www", "type": "A", "vm": vm.ID})
	for _, address := range []string{"192.0.2.7", "192.0.2.8"} { // after the record's create, and after a start
		w.follow()
		state, err := w.Store.LoadCluster(t.Context(), "one")
		w.check(err)
		w.check(w.Store.PutObserved(t.Context(), persistence.Governor{Cluster: cluster.ID, Epoch: state.Epoch},
			[]hcp.Observed{{VM: vm.ID, Cluster: cluster.ID, Power: hcp.PowerRunning, Addresses: []hcp.Address{{IP: address}}, At: w.clock.Now()}}))
		w.pass(time.Second)
		if sets := w.dns.object(zone).(dns.Zone).Sets; len(sets) != 1 || sets[0].Data[0] != address {
			t.Errorf("the zone has %v, want %s", sets, address)
		}
		for range 10 {
			w.pass(time.Minute)
		}
		w.write(vm, hcp.EventVMStarted)
	}
}

func TestAFailingObjectIsRetriedWithBackoffAndDelaysNoOther(t *testing.T) {
	w := newWorld(t)
	stuck, other := w.addVM(), w.addVM()
	w.net.fail(string(stuck.ID), rejected())
	w.dns.fail("", unreachable())
	w.deleteVM(stuck)
	w.deleteVM(other)
	if w.follow(); w.has(string(other.ID)) {
		t.Error("the other port was not removed")
	}
	for range 15 {
		w.pass(time.Second)
	}
	if n := w.failures.Load(); n != 5 {
		t.Errorf("%d attempts in 15 seconds, want them after 0, 1, 3, 7 and 15", n)
	}
	w.net.fail(string(stuck.ID), nil)
	if w.pass(time.Minute); w.has(string(stuck.ID)) {
		t.Error("the port was not removed in the end")
	}
}

func TestOnlyTheLeaderFollowsAndEachTermBeginsWithARepair(t *testing.T) {
	w := newWorld(t)
	var isLeader atomic.Bool
	var asked atomic.Int64
	node := w.node()
	node.IsLeader = func() bool { defer asked.Add(1); return isLeader.Load() }
	node.WaitEvents = func() (<-chan struct{}, func()) {
		always := make(chan struct{})
		close(always)
		return always, func() {}
	}
	defer w.syncer.Follow(node, w.config)()
	for range 2 {
		isLeader.Store(false)
		since := asked.Load()
		w.Await("both followers have seen that they do not lead", func() bool { return asked.Load() > since+8 })
		w.tamper(w.subnet, nil)
		since = asked.Load()
		w.Await("the followers have had a turn", func() bool { return asked.Load() > since+2 })
		if w.has(w.subnet) {
			t.Fatal("a node that is not the leader repaired the subnet")
		}
		isLeader.Store(true)
		w.Await("the subnet is back", func() bool { return w.has(w.subnet) })
	}
}
