package netsync_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func (p *provider) IsSettled(context.Context, string) (bool, error) {
	return !p.isUnsettled.Load(), nil
}

func (p *provider) Health(ctx context.Context, o network.LoadBalancer) (map[network.Target]network.Health, error) {
	if err := p.call(""); err != nil {
		return nil, err
	}
	return p.Backend.(network.HealthReader).Health(ctx, o)
}

// NW5: a member that a sync has to hold back must not wait for the next scan.
func TestALoadBalancerIsSyncedUntilItHasSettled(t *testing.T) {
	w := newWorld(t)
	w.net.isUnsettled.Store(true)
	vm := w.addVM()
	balancer := w.create("load-balancer", fields{"subnet": w.subnet, "listeners": []string{"tcp/80"}, "vms": []hcp.VMID{vm.ID}})
	w.follow()
	want := w.net.object(balancer)
	isSyncedAgain := func() bool {
		w.tamper(balancer, nil)
		w.pass(5 * time.Second)
		return w.has(balancer)
	}
	if !isSyncedAgain() {
		t.Fatal("it was not synced again")
	}
	vm.Power = hcp.PowerStopped
	w.write(vm, hcp.EventJobSucceeded)
	w.follow()
	if got := w.net.object(balancer).(network.LoadBalancer); len(got.Members) > 0 {
		t.Errorf("an event waits for the next attempt: %+v, was %+v", got, want)
	}
	w.net.isUnsettled.Store(false)
	w.pass(5 * time.Second)
	if isSyncedAgain() || w.repairs.Load() > 0 {
		t.Errorf("it is still synced, or counts as %d repairs", w.repairs.Load())
	}
}

func TestAMemberIsNotHealthyUnlessTheProviderSaysSo(t *testing.T) {
	w := newWorld(t)
	web := func(vm *hcp.VM) { vm.Labels = map[string]string{"tier": "web"} }
	w.addVM(web)
	w.addVM(web, func(vm *hcp.VM) { vm.Power = hcp.PowerStopped })
	named := w.addVM()
	id := w.create("load-balancer",
		fields{"subnet": w.subnet, "listeners": []string{"tcp/80"}, "selector": fields{"tier": "web"}, "vms": []hcp.VMID{named.ID}})
	expect := func(when, want string) {
		t.Helper()
		r := netsync.Reader{Store: w.Store}
		o, _, err := netsync.Load[networking.LoadBalancerSpec, networking.LoadBalancerStatus](t.Context(), r, id)
		w.check(err)
		members, err := networking.HealthOfMembers(t.Context(), r, w.syncer.Providers, o)
		w.check(err)
		if got := networking.SummarizeMembers(o.Spec, members); got != "tcp/80: "+want {
			t.Errorf("%s: got %s, want %s", when, got, want)
		}
	}
	expect("at first", "2 healthy, 1 stopped")
	named.NICs = nil
	w.write(named, hcp.EventJobSucceeded)
	w.addVM(web)
	expect("before a sync", "1 detached, 1 healthy, 1 pending, 1 stopped")
	w.net.fail("", unreachable())
	expect("during an outage", "1 detached, 1 stopped, 2 unknown")
	w.net.fail("", nil)
	w.resume()
	w.lead()
	expect("after a restore", "1 detached, 1 healthy, 2 withheld")
}

func TestEffectiveRulesSayWhatIsNotInForce(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	rule := func(port string) fields {
		return fields{"name": "p" + port, "security_group": group, "protocol": "tcp", "ports": port, "cidr": "0.0.0.0/0"}
	}
	http := w.do("security-group-rule", resource.Create, "", rule("80"))
	before := w.net.object(group)
	w.do("security-group-rule", resource.Create, "", rule("22"))
	vm := w.addVM(func(vm *hcp.VM) { vm.SecurityGroups, vm.Networks = []string{group}, []string{"web"} })
	expect := func(when string, want ...string) {
		t.Helper()
		all, err := networking.EffectiveRules(t.Context(), netsync.Reader{Store: w.Store}, w.syncer.Providers, *vm)
		w.check(err)
		var got []string
		for _, r := range all.NICs[0].Rules {
			name := "outbound"
			if r.Rule != nil {
				name = r.Rule.Name
			}
			got = append(got, fmt.Sprint(name, " ", r.State))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}
	expect("at first", "p22 applied", "p80 applied", "outbound applied")
	w.tamper(group, before)
	w.resume()
	w.lead()
	expect("after a restore", "p22 withheld", "p80 applied", "outbound applied")
	w.holdJobs.Store(true)
	w.submit("security-group-rule", resource.Create, "", rule("443"))
	w.submit("security-group-rule", resource.Delete, http, nil)
	expect("during jobs", "p22 withheld", "p443 pending", "p80 removing", "outbound applied")
}
