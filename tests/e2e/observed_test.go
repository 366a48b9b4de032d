package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// C02: a VM that was missing in one report counted as stopped.
func TestC02_AbsenceFromAListIsNotStopped(t *testing.T) {
	t.Parallel()
	everywhere(t, absenceFromAListIsNotStopped)
}

func absenceFromAListIsNotStopped(t *testing.T, on harness.Options) {
	on.Env = map[string]string{"HCP_PROVIDER__INVENTORY_INTERVAL": "300ms"}
	w := system(t, on)
	v := w.P.Made(t, "web")
	before := events(t, w, v.ID)
	ok(t, w.Sim.ResetCounts(t.Context()))
	ok(t, w.Sim.Omit(t.Context(), string(v.ID), 3))
	harness.Eventually(t, 30*time.Second, "three lists without the VM and one with it", func() string {
		if now := w.P.VM(t, "web"); now.State != hcp.StateRunning || now.Power != hcp.PowerRunning || len(now.Conditions) > 0 {
			t.Fatalf("missing in a list, the VM is %s, power %s, %v", now.State, now.Power, now.Conditions)
		}
		count, err := w.Sim.Count(t.Context(), simapi.OpList)
		if err != nil {
			return err.Error()
		}
		if count.Calls < 5 { // the fifth begins when the fourth was judged
			return fmt.Sprintf("%d lists", count.Calls)
		}
		return ""
	})
	if after := events(t, w, v.ID); len(after) != len(before) {
		t.Fatalf("events of an absence: %v", after)
	}
	var page v1.Page[v1.Event]
	if r := w.P.Get("/history?types=vm.unknown,vm.stopped"); r.Status != http.StatusOK || r.Into(&page) != nil || len(page.Items) > 0 {
		t.Fatalf("events of an absence: %s", r)
	}
}

// events are those of one VM that its project has seen, newest first.
func events(t *testing.T, w *harness.World, vm hcp.VMID) []v1.Event {
	t.Helper()
	var page v1.Page[v1.Event]
	if r := w.P.Get("/vms/" + string(vm) + "/history?page_size=1000"); r.Status != http.StatusOK || r.Into(&page) != nil {
		t.Fatalf("history: %s", r)
	}
	return page.Items
}

// C04: a report during the boot flipped a starting VM back to stopped.
func TestC04_ReportsDuringAStartDoNotFlipThePower(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{Env: map[string]string{"HCP_PROVIDER__INVENTORY_INTERVAL": "200ms"}})
	v := w.P.Made(t, "web", harness.With("power", "stopped"))
	ok(t, w.Sim.ResetCounts(t.Context()))
	lists := func() int64 {
		count, err := w.Sim.Count(t.Context(), simapi.OpList)
		ok(t, err)
		return count.Calls
	}
	// slowStart holds a start until five reports have come, and calls look meanwhile.
	slowStart := func(look func()) hcp.AcceptedView {
		ok(t, w.Sim.HangTask(t.Context(), simapi.OpPowerOn, 1))
		a := harness.Accepted(t, w.P.Post("/vms/web/start", "", nil))
		before := lists()
		harness.Eventually(t, time.Minute, "reports come during the start", func() string {
			look()
			if n := lists() - before; n < 5 {
				return fmt.Sprint(n, " reports")
			}
			return ""
		})
		release(t, w, simapi.OpPowerOn)
		return a
	}
	var powers, states []string
	var a hcp.AcceptedView
	add := func(list *[]string, s string) {
		if s != "" && (len(*list) == 0 || (*list)[len(*list)-1] != s) {
			*list = append(*list, s)
		}
	}
	open := map[hcp.EventType]bool{hcp.EventVMStarted: true, hcp.EventJobSucceeded: true}
	err := w.P.Stream(t.Context(), "", 20*time.Second, func(e harness.StreamEvent) bool {
		if a.JobID == "" { // the first is the bookmark: from here on nothing is missed
			a = slowStart(func() {})
		}
		add(&powers, string(e.Event.Data.OldPower))
		add(&powers, string(e.Event.Data.NewPower))
		if e.Event.Job == a.JobID || e.Event.Type == hcp.EventVMStarted { // not the end of the create
			delete(open, e.Event.Type)
		}
		return len(open) > 0
	})
	ok(t, err)
	if got := strings.Join(powers, " "); got != "stopped running" {
		t.Errorf("the stream shows the powers %q, want stopped, then running", got)
	}
	// Once more, as a client sees it that only asks.
	w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/web/stop", "", map[string]any{"mode": "force"})).JobID, 60*time.Second)
	powers = nil
	poll := func() hcp.State {
		now := w.P.VM(t, string(v.ID))
		add(&powers, string(now.Power))
		add(&states, string(now.State))
		return now.State
	}
	b := slowStart(func() { poll() })
	harness.Eventually(t, 20*time.Second, "the VM is started", func() string {
		if state := poll(); state != hcp.StateRunning {
			return string(state)
		}
		return ""
	})
	w.P.Succeeds(t, b.JobID, 20*time.Second)
	if p, s := strings.Join(powers, " "), strings.Join(states, " "); p != "stopped running" || s != "starting running" {
		t.Errorf("a client that polls sees the powers %q and the states %q", p, s)
	}
	if n := lists(); n < 10 {
		t.Errorf("only %d reports came meanwhile: the test shows nothing", n)
	}
}

// C01: a hypervisor died, and its VMs were shown running.
func TestC01_AnOutageMakesThePowerUnknown(t *testing.T) {
	t.Parallel()
	everywhere(t, anOutageMakesThePowerUnknown)
}

func anOutageMakesThePowerUnknown(t *testing.T, on harness.Options) {
	const probe, vms = 2 * time.Second, 20
	on.Env = map[string]string{"HCP_PROVIDER__PROBE_INTERVAL": probe.String()}
	w := system(t, on)
	made := make([]harness.Response, vms)
	power := func(i int) string { return []string{"running", "stopped"}[i%2] }
	parallel(vms, func(i int) {
		made[i] = w.P.Post("/vms", name("key", i), harness.VMSpec(name("web", i), harness.With("power", power(i))))
	})
	before := map[hcp.VMID]hcp.VMView{}
	for _, r := range made {
		a := harness.Accepted(t, r)
		w.P.Succeeds(t, a.JobID, 3*time.Minute)
		before[a.ResourceID] = w.P.VM(t, string(a.ResourceID))
	}
	ok(t, w.Sim.ResetCounts(t.Context()))
	for round := 1; round <= 2; round++ {
		ok(t, w.Sim.Down(t.Context(), ""))
		down := time.Now()
		harness.Eventually(t, time.Minute, "every VM's power is unknown", func() string {
			if n := len(inState(t, w, hcp.StateUnknown)); n != vms {
				return fmt.Sprintf("%d of %d VMs are listed as unknown", n, vms)
			}
			return ""
		})
		testenv.CheckSpeed(t, "noticing the outage", time.Since(down), 2*probe)
		for id, was := range before {
			v := w.P.VM(t, string(id))
			if v.Power != hcp.PowerUnknown || v.State != hcp.StateUnknown || v.LastSeen == nil || v.LastSeen.Power != was.Power || v.LastSeen.At.IsZero() {
				t.Errorf("during the outage %s (%s before) is %s, power %s, last seen %+v", v.Name, was.Power, v.State, v.Power, v.LastSeen)
			}
		}
		if n := len(inState(t, w, hcp.StateRunning)) + len(inState(t, w, hcp.StateStopped)); n > 0 {
			t.Errorf("%d VMs are listed as running or stopped during the outage", n)
		}
		oncePerVM(t, w, hcp.EventVMUnknown, before, round, func(e v1.Event, was hcp.VMView) bool {
			return e.Data.OldPower == was.Power && e.Data.NewPower == hcp.PowerUnknown
		})
		ok(t, w.Sim.Up(t.Context()))
		harness.Eventually(t, time.Minute, "all is as it was", func() string {
			for id, was := range before {
				if v := w.P.VM(t, string(id)); v.Power != was.Power || v.State != was.State {
					return fmt.Sprintf("%s is %s, power %s", v.Name, v.State, v.Power)
				}
			}
			return ""
		})
		oncePerVM(t, w, hcp.EventResourceUpdated, before, round, func(e v1.Event, was hcp.VMView) bool {
			return e.Data.OldPower == hcp.PowerUnknown && e.Data.NewPower == was.Power
		})
	}
	for _, op := range []simapi.Op{simapi.OpPowerOn, simapi.OpPowerOff, simapi.OpShutdown, simapi.OpReset} {
		count, err := w.Sim.Count(t.Context(), op)
		ok(t, err)
		if count.Calls > 0 {
			t.Errorf("the outage led to %d calls of %s", count.Calls, op)
		}
	}
}

// inState lists the VMs that the filter finds.
func inState(t *testing.T, w *harness.World, s hcp.State) []hcp.VMView {
	t.Helper()
	var page v1.Page[hcp.VMView]
	if r := w.P.Get("/vms?page_size=1000&state=" + string(s)); r.Status != http.StatusOK || r.Into(&page) != nil {
		t.Fatalf("list: %s", r)
	}
	return page.Items
}

// oncePerVM waits for the events that match and demands n of each VM.
func oncePerVM(t *testing.T, w *harness.World, typ hcp.EventType, of map[hcp.VMID]hcp.VMView, n int, match func(v1.Event, hcp.VMView) bool) {
	t.Helper()
	harness.Eventually(t, time.Minute, fmt.Sprintf("%s %d times of each VM", typ, n), func() string {
		var page v1.Page[v1.Event]
		if r := w.P.Get("/history?page_size=1000&types=" + string(typ)); r.Status != http.StatusOK || r.Into(&page) != nil {
			return r.String()
		}
		counts := map[hcp.VMID]int{}
		for _, e := range page.Items {
			if match(e, of[e.VM]) {
				counts[e.VM]++
			}
		}
		for id := range of {
			if counts[id] > n {
				t.Fatalf("%s came %d times of one VM, want %d", typ, counts[id], n)
			}
			if counts[id] < n {
				return fmt.Sprintf("%v", counts)
			}
		}
		return ""
	})
}
