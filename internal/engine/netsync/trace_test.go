package netsync_test

import (
	"net/netip"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/trace"
)

func (w *world) trace(from *hcp.VM, to string) v1.NetworkTrace {
	w.t.Helper()
	project := trace.Project{Reader: netsync.Reader{Store: w.Store}, Providers: w.syncer.Providers, ID: w.Project.ID}
	result, err := project.Trace(w.t.Context(), trace.End{VM: string(from.ID)}, trace.End{Address: netip.MustParseAddr(to)}, "tcp/80")
	w.check(err)
	return result
}

func TestATraceEndsAtAFloatingIPWithoutATarget(t *testing.T) {
	w := newWorld(t)
	client, server := w.addVM(), w.addVM()
	w.create("floating-ip", fields{"address": "203.0.113.50", "vm": server.ID})
	w.expect("the reason", w.trace(client, "203.0.113.50").Reason, "no_ingress_rule")
	w.deleteVM(server)
	w.expect("the reason after the VM's delete", w.trace(client, "203.0.113.50").Reason, "no_floating_ip")
	w.expect("the verdict for another address", w.trace(client, "203.0.113.51").Verdict, "allowed")
}

func TestNothingIsAppliedWhileRepairsAreHeld(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	vm := w.addVM(func(vm *hcp.VM) { vm.SecurityGroups, vm.Networks = []string{group}, []string{"web"} })
	expect := func(when, state string, caveats int) {
		t.Helper()
		all, err := networking.EffectiveRules(t.Context(), netsync.Reader{Store: w.Store}, w.syncer.Providers, *vm)
		w.check(err)
		w.expect("the state "+when, all.NICs[0].Rules[0].State, state)
		if got := w.trace(vm, "198.51.100.1").Caveats; len(got) != caveats {
			t.Errorf("%s, the trace has the caveats %q", when, got)
		}
	}
	lift := w.freeze(hcp.Freeze{Scope: hcp.FreezeProject, Target: string(w.Project.ID)})
	w.pass(driftInterval)
	expect("in a frozen project", "applied", 0)
	w.tamper(group, nil)
	w.pass(driftInterval)
	expect("after the provider has lost the group", "unconfirmed", 1)
	lift()
	w.follow()
	expect("after the repair", "applied", 0)

	w.tamper(group, nil)
	w.net.fail(group, rejected())
	w.pass(driftInterval)
	expect("while the repair fails", "unconfirmed", 1)
	other := networking.DoubtAbout(t.Context(), w.Store, w.syncer.Providers, hcp.ProjectID(w.ids.New(hcp.KindProject)))
	w.expect("the doubt in another project", other, "")
	w.net.fail(group, nil)
	w.pass(time.Minute)
	expect("after the retry", "applied", 0)

	forgotten := w.ids.New(hcp.IDKindOf(networking.KindRoute))
	w.tamper(forgotten, network.Route{ID: forgotten, VPC: w.vpc})
	w.pass(driftInterval)
	expect("beside a route that the store does not know", "applied", 1)
	w.tamper(forgotten, nil)
	w.pass(driftInterval)
	w.freeze(hcp.Observe("", "restored", w.clock.Now()))
	expect("in observe mode", "unconfirmed", 1)
}

func TestAnEventDoesNotHideAFailingRepair(t *testing.T) {
	w := newWorld(t)
	balancer := w.create("load-balancer", fields{"subnet": w.subnet, "listeners": []string{"tcp/80"}})
	w.follow()
	w.tamper(balancer, nil)
	w.net.fail(balancer, rejected())
	w.pass(driftInterval)
	w.await(w.submit("load-balancer", resource.Update, balancer, fields{"listeners": []string{"tcp/81"}}).Job, hcp.JobFailed)
	w.follow()
	if networking.DoubtAbout(t.Context(), w.Store, w.syncer.Providers, w.Project.ID) == "" {
		t.Error("the project counts as applied")
	}
}
