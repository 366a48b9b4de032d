package netsync_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence/fault"
)

func inGroup(id string) func(*hcp.VM) { return func(vm *hcp.VM) { vm.SecurityGroups = []string{id} } }

func (w *world) addRule(group, ports string) string {
	w.t.Helper()
	return w.create("security-group-rule", fields{"security_group": group, "protocol": "tcp", "ports": ports, "cidr": "0.0.0.0/0"})
}

func (w *world) addBalancer(body fields) string {
	w.t.Helper()
	body["subnet"], body["listeners"] = w.subnet, []string{"tcp/80"}
	return w.create("load-balancer", body)
}

func (w *world) abandon(job hcp.JobID) {
	w.t.Helper()
	_, err := w.Command(hcp.VerbAbandon, w.Job(job))
	w.check(err)
}

func TestAFloatingIPLeavesItsOldTargetBeforeItReachesTheNewOne(t *testing.T) {
	w := newWorld(t)
	vm := string(w.addVM().ID)
	first, second := w.addBalancer(fields{}), w.addBalancer(fields{})
	ip := w.create("floating-ip", fields{"vm": vm})
	for _, move := range []struct {
		vm, balancer string
		want         []string
	}{{"", first, []string{ip, first}}, {"", second, []string{first, second}}, {"", first, []string{second, first}}, {vm, "", []string{first, ip}}} {
		w.net.take()
		w.do("floating-ip", resource.Update, ip, fields{"vm": move.vm, "load_balancer": move.balancer})
		if _, changed := w.net.take(); !slices.Equal(changed, move.want) {
			t.Errorf("the move to %s%s changed %v, want %v", move.vm, move.balancer, changed, move.want)
		}
	}
}

func TestTheMembersOfALargeGroupAreSyncedOverSeveralCalls(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	var vms []string
	for range 300 {
		vms = append(vms, string(w.addVM(inGroup(group)).ID))
	}
	if _, isPending := errors.AsType[kind.Pending](w.syncer.Sync(t.Context(), group)); !isPending {
		t.Error("one call synced all members")
	}
	w.net.take()
	w.do("security-group", resource.Update, group, fields{"egress_mbps": 10})
	if calls, changed := w.net.take(); calls != 1+len(vms) || !slices.Equal(slices.Sorted(slices.Values(changed)), slices.Sorted(slices.Values(vms))) {
		t.Errorf("the job made %d calls and changed %d objects, want one call for the group and each of %d members", calls, len(changed), len(vms))
	}
}

func TestASubnetThatIsDeletedBetweenTwoReadsIsNoError(t *testing.T) {
	w := newWorld(t)
	vm := w.addVM()
	w.net.fail(w.subnet, unreachable()) // Its sync would wait for the lock that the provider holds during the reads.
	w.reads.Add(fault.Rule{Method: "GetVM", Nth: 1, When: fault.After, Hook: func(context.Context) {
		w.deleteVM(vm)
		w.abandon(w.submit("subnet", resource.Delete, w.subnet, nil).Job)
	}})
	if w.check(w.syncer.Sync(t.Context(), string(vm.ID))); w.has(string(vm.ID)) {
		t.Error("the port of the deleted VM still exists")
	}
}

func TestOfConcurrentSyncsTheNewestStateStays(t *testing.T) {
	w := newWorld(t)
	vm := w.addVM()
	id := string(vm.ID)
	var syncs sync.WaitGroup
	for i := range 41 {
		vm.NoPortSecurity = i%2 == 0
		w.write(vm, hcp.EventResourceUpdated)
		syncs.Go(func() {
			if err := w.syncer.Sync(t.Context(), id); err != nil {
				t.Error(err)
			}
		})
	}
	if syncs.Wait(); w.net.object(id).(network.VM).Ports[0].Secured {
		t.Error("a sync of an older state came last")
	}
}

func TestAPortIsNotCreatedWithoutItsSecurityGroup(t *testing.T) {
	w := newWorld(t)
	w.net.fail("", unreachable())
	created := w.submit("security-group", resource.Create, "", fields{"name": "web", "vpc": w.vpc})
	_, err := w.Command(hcp.VerbCancel, w.Job(created.Job))
	w.check(err)
	w.Await("the rollback has begun", func() bool { return w.Job(created.Job).Phase == hcp.PhaseUndo })
	vm := w.vmWithoutPorts(inGroup(string(created.VM)))
	w.net.fail("", nil)
	if err := w.syncer.Sync(t.Context(), string(vm.ID)); hcp.AsError(err).Reason != "dependency_failed" || w.has(string(vm.ID)) {
		t.Errorf("the sync returned %v, and the port exists: %t", err, w.has(string(vm.ID)))
	}
}

func TestTheJobOfAFloatingIPEndsAmongManyLoadBalancers(t *testing.T) {
	w := newWorld(t)
	balancers := make([]string, 300) // more than one call syncs
	for i := range balancers {
		balancers[i] = w.ids.New(hcp.IDKindOf(networking.KindLoadBalancer))
	}
	sources := w.syncer.Models[0].Sources
	i := slices.IndexFunc(sources, func(s netsync.Source) bool { return s.Kind == networking.KindFloatingIP })
	sources[i].Affects = func(_ context.Context, _ netsync.Reader, id string) ([]string, error) {
		return append(slices.Clone(balancers), id), nil
	}
	if ip := w.create("floating-ip", fields{"vm": w.addVM().ID}); !w.has(ip) {
		t.Error("the provider lacks the floating IP")
	}
}
