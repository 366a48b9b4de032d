package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/harness"
)

func groupOf(t *testing.T, c *harness.Client, name string) (g v1.PlacementGroup) {
	t.Helper()
	if r := c.Get("/placement-groups/" + name); r.Status != http.StatusOK || r.Into(&g) != nil {
		t.Fatal(r)
	}
	return g
}

func makeGroup(t *testing.T, c *harness.Client, name string, rule hcp.GroupRule, soft bool) {
	t.Helper()
	if r := c.Post("/placement-groups", "group-"+name, v1.CreatePlacementGroup{Name: name, Rule: rule, Soft: soft}); r.Status != http.StatusCreated {
		t.Fatal(r)
	}
}

// onHosts counts our machines of that name by host.
func onHosts(t *testing.T, sim *simctl.Client, prefix string) map[string]int {
	t.Helper()
	list, err := sim.List(t.Context())
	ok(t, err)
	on := map[string]int{}
	for _, m := range list.Machines {
		if m.Ours && len(m.Name) > len(prefix) && m.Name[:len(prefix)] == prefix {
			on[m.Host]++
		}
	}
	return on
}

// F01: creates at the same time all saw the same host free, and the group was together on it.
func TestF01_AntiAffinityHoldsUnderParallelCreatesFromTwoProcesses(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{})
	sim := p.Sims[0].Control
	ok(t, sim.Host(t.Context(), simapi.HostRequest{Name: "host-5", VCPUs: 1 << 16, MemoryMiB: 1 << 28, DiskGiB: 1 << 22}))
	if r := p.Nodes[0].Ops.Post("/v1/ops/clusters/"+p.Sims[0].Cluster+"/probe", "", nil); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	makeGroup(t, p.Nodes[0].P, "db", hcp.RuleAntiAffinity, false)
	makeGroup(t, p.Nodes[0].P, "web", hcp.RuleAntiAffinity, true)
	create := func(group string, n int) (accepted []hcp.AcceptedView) {
		answers := make([]harness.Response, n)
		parallel(n, func(i int) {
			answers[i] = p.Nodes[i%2].P.Post("/vms", name(group, i), harness.VMSpec(name(group, i), harness.With("placement_group", group)))
		})
		for _, r := range answers {
			if r.Status == http.StatusAccepted {
				accepted = append(accepted, harness.Accepted(t, r))
			} else if problem := (v1.Problem{}); r.Into(&problem) != nil || problem.Code != hcp.CodeNoCapacity || problem.Reason != string(hcp.RuleAntiAffinity) || problem.Details["reasons"] == nil {
				t.Errorf("refused with %s", r)
			}
		}
		return accepted
	}
	began := time.Now()
	hard := create("db", 50)
	t.Logf("50 creates into a hard group took %v", time.Since(began).Round(time.Millisecond))
	soft := create("web", 23)
	if len(hard) != 5 || len(soft) != 23 {
		t.Fatalf("%d of 50 were placed in the hard group and %d of 23 in the soft one; want 5 and all", len(hard), len(soft))
	}
	for _, a := range append(hard, soft...) {
		p.Nodes[0].P.Succeeds(t, a.JobID, 120*time.Second)
	}
	if on := onHosts(t, sim, "db-"); len(on) != 5 {
		t.Errorf("the hard group is on %v", on)
	}
	least, most := 23, 0
	for _, n := range onHosts(t, sim, "web-") {
		least, most = min(least, n), max(most, n)
	}
	if most-least > 1 {
		t.Errorf("the soft group is on %v", onHosts(t, sim, "web-"))
	}
	if g := groupOf(t, p.Nodes[1].P, "db"); !g.Compliant || len(g.Members) != 5 {
		t.Errorf("the group reads %+v", g)
	}
}

// C11: the hypervisor moved two VMs that are to be apart to one host, and nobody was told.
func TestC11_AMoveThatBreaksAPlacementGroupIsTold(t *testing.T) {
	t.Parallel()
	everywhere(t, aMoveThatBreaksAGroup)
}

func aMoveThatBreaksAGroup(t *testing.T, on harness.Options) {
	w := system(t, on)
	makeGroup(t, w.P, "db", hcp.RuleAntiAffinity, false)
	a := w.P.Made(t, "db-a", harness.With("placement_group", "db"))
	b := w.P.Made(t, "db-b", harness.With("placement_group", "db"))
	hosts := map[hcp.VMID]string{}
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	for _, m := range list.Machines {
		hosts[hcp.VMID(m.Marker)] = m.Host
	}
	if hosts[a.ID] == hosts[b.ID] || a.PlacementGroup != "db" {
		t.Fatalf("they are on %v, in the group %q", hosts, a.PlacementGroup)
	}
	told := func(types string) int {
		var page v1.Page[v1.Event]
		if r := w.P.Get("/history?types=" + types); r.Status != http.StatusOK || r.Into(&page) != nil {
			t.Fatal(r)
		}
		return len(page.Items)
	}
	move := func(to string, compliant bool, violations, restored int) {
		t.Helper()
		_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "migrate", VM: string(b.ID), Host: to})
		ok(t, err)
		harness.Eventually(t, 30*time.Second, fmt.Sprintf("the group is compliant: %v", compliant), func() string {
			if g := groupOf(t, w.P, "db"); g.Compliant != compliant {
				return fmt.Sprintf("%+v", g)
			}
			if v, r := told("placement.violation"), told("placement.restored"); v != violations || r != restored {
				return fmt.Sprintf("%d violations and %d restorations are told", v, r)
			}
			return ""
		})
	}
	move(hosts[a.ID], false, 1, 0)
	move(hosts[b.ID], true, 1, 1)
	if r := w.P.Delete("/placement-groups/db"); r.Code() != hcp.CodeConflict {
		t.Errorf("a group with VMs was deleted: %s", r)
	}
	for _, id := range []hcp.VMID{a.ID, b.ID} {
		w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/"+string(id))).JobID, 60*time.Second)
	}
	if r := w.P.Delete("/placement-groups/db"); r.Status != http.StatusNoContent {
		t.Errorf("an empty group is not deleted: %s", r)
	}
}

// F04: rooms were given out by an inventory that was a minute old, and the hosts were overbooked.
func TestF04_NothingIsOverbookedWhateverTheAgeOfTheInventory(t *testing.T) {
	w := system(t, harness.Options{Env: map[string]string{"HCP_PROVIDER__INVENTORY_INTERVAL": "60s"}})
	var flavor v1.Flavor
	if r := w.P.Get("/flavors/tiny"); r.Into(&flavor) != nil {
		t.Fatal(r)
	}
	const room = 37
	for i, n := range []int64{10, 10, 10, 7} {
		ok(t, w.Sim.Host(t.Context(), simapi.HostRequest{Name: fmt.Sprintf("host-%d", i+1), MemoryMiB: n * int64(flavor.MemoryMiB)}))
	}
	if r := w.Ops.Post("/v1/ops/clusters/local-sim/probe", "", nil); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	zone := v1.PutZone{Name: "local", Region: "local", Members: []v1.ZoneMember{{Cluster: "local-sim", CPURatio: 16, MemoryRatio: 1}}}
	if r := w.Ops.Put("/v1/ops/zones/local", zone); r.Status != http.StatusOK { // makes the room be judged anew
		t.Fatal(r)
	}
	harness.Eventually(t, 30*time.Second, "the forecast is the room there is", func() string {
		var c v1.ZoneCapacity
		if r := w.Ops.Get("/v1/ops/zones/local/capacity/tiny?image=tiny"); r.Into(&c) != nil || c.Fits != room {
			return r.String()
		}
		return ""
	})
	accepted := 0
	answers := make([]harness.Response, 100)
	parallel(len(answers), func(i int) {
		answers[i] = w.P.Post("/vms", name("key", i), harness.VMSpec(name("web", i), harness.With("power", "stopped")))
	})
	for _, r := range answers {
		switch {
		case r.Status == http.StatusAccepted:
			accepted++
			w.P.Succeeds(t, harness.Accepted(t, r).JobID, 120*time.Second)
		case r.Code() != hcp.CodeNoCapacity:
			t.Errorf("neither accepted nor full: %s", r)
		}
	}
	if accepted != room {
		t.Errorf("%d were placed where %d have room", accepted, room)
	}
}

// G07: a name with dots and underscores was refused by the hypervisor, long after the 202.
func TestG07_TheHostNameIsShownBefore(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	var plan v1.DryRun
	if r := w.P.Post("/vms?dry_run=true", "dry", harness.VMSpec("web_1.prod")); r.Status != http.StatusOK || r.Into(&plan) != nil {
		t.Fatal(r)
	}
	if plan.Hostname != "web-1-prod" || plan.Placement.Considered != 1 || plan.Placement.Fits != 1 {
		t.Errorf("the plan is %+v", plan)
	}
	if v := w.P.Made(t, "web_1.prod"); v.Hostname != plan.Hostname {
		t.Errorf("the guest is called %s, foreseen was %s", v.Hostname, plan.Hostname)
	}
	if r := w.Ops.Do(t.Context(), harness.Request{Method: http.MethodPatch, Path: "/v1/ops/images/tiny", Body: v1.UpdateImage{OS: new(hcp.OSWindows)}}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	seen := map[string]bool{}
	for i, vm := range []string{"db-production-1x", "db-production-17", "12345"} { // a guest of Windows: 15 characters are all that it takes
		if r := w.P.Post("/vms?dry_run=true", name("dry", i), harness.VMSpec(vm)); r.Status != http.StatusOK || r.Into(&plan) != nil {
			t.Fatal(r)
		}
		v := w.P.Made(t, vm)
		if len(v.Hostname) > hcp.MaxWindowsHostname || seen[v.Hostname] || v.Hostname != plan.Hostname {
			t.Errorf("the guest of %s is called %s, foreseen was %s", vm, v.Hostname, plan.Hostname)
		}
		seen[v.Hostname] = true
	}
}

// A forecast that does not hold is worse than none: what it says of 1,000 VMs is what becomes of them.
func TestTheForecastForManyVMsIsWhatTheirCreatesDo(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true, Sims: 2})
	ops, tenant := p.Nodes[0].Ops, p.Nodes[0].P
	var flavor v1.Flavor
	if r := tenant.Get("/flavors/tiny"); r.Into(&flavor) != nil {
		t.Fatal(r)
	}
	rooms := map[string]int{p.Sims[0].Cluster: 613, p.Sims[1].Cluster: 324}
	zone := v1.PutZone{Name: p.Sims[0].Zone, Region: "local"}
	for _, s := range p.Sims {
		for i := range 4 { // the first host has what is left over
			n := rooms[s.Cluster] / 4
			if i == 0 {
				n = rooms[s.Cluster] - 3*n
			}
			ok(t, s.Control.Host(t.Context(), simapi.HostRequest{Name: fmt.Sprintf("host-%d", i+1), MemoryMiB: int64(n * flavor.MemoryMiB)}))
		}
		if r := ops.Post("/v1/ops/clusters/"+s.Cluster+"/probe", "", nil); r.Status != http.StatusOK {
			t.Fatal(r)
		}
		zone.Members = append(zone.Members, v1.ZoneMember{Cluster: s.Cluster, CPURatio: 64, MemoryRatio: 1})
	}
	if r := ops.Put("/v1/ops/zones/"+zone.Name, zone); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	const asked, fits = 1000, 613 + 324
	forecast := func() (c v1.ZoneCapacity) {
		if r := ops.Get("/v1/ops/zones/" + zone.Name + "/capacity/tiny?image=tiny&count=1000"); r.Status != http.StatusOK || r.Into(&c) != nil {
			t.Fatal(r)
		}
		return c
	}
	harness.Eventually(t, 30*time.Second, "the forecast is the room there is", func() string {
		if c := forecast(); c.Fits != fits {
			return fmt.Sprintf("%+v", c)
		}
		return ""
	})
	foreseen := forecast()
	began := time.Now()
	accepted := 0
	for i := range asked / 200 {
		var b v1.Bulk
		r := tenant.Post("/bulk/create", name("bulk", i), manyVMs(200, name("web", i), harness.With("power", "stopped"), harness.With("zone", zone.Name)))
		if r.Status != http.StatusAccepted || r.Into(&b) != nil {
			t.Fatal(r)
		}
		for _, it := range b.Items {
			switch {
			case it.Error == nil:
				accepted++
			case it.Error.Code != hcp.CodeNoCapacity:
				t.Errorf("%s is neither accepted nor out of room: %+v", it.Name, it.Error)
			}
		}
	}
	t.Logf("%d creates were answered in %v", asked, time.Since(began).Round(time.Millisecond))
	if accepted != foreseen.Fits {
		t.Errorf("%d were accepted, %d foreseen", accepted, foreseen.Fits)
	}
	now := forecast()
	for i, c := range foreseen.Clusters {
		if took := now.Clusters[i].Claimed.MemoryMiB / int64(flavor.MemoryMiB); c.Fits != rooms[c.Name] || took != int64(c.Fits) {
			t.Errorf("%s took %d VMs, %d were foreseen of %d", c.Name, took, c.Fits, rooms[c.Name])
		}
	}
}
