package vm

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// held is what a decision takes of the quota; nil: it touches nothing.
func held(t *testing.T, d Decision) (running int64, isStanding, has bool) {
	t.Helper()
	if d.Commit == nil || len(d.Commit.Holds) == 0 {
		return 0, false, false
	}
	if len(d.Commit.Holds) != 1 {
		t.Fatalf("%d holds of one VM", len(d.Commit.Holds))
	}
	h := d.Commit.Holds[0]
	return h.Amounts[hcp.ResourceRunningVMs], h.Standing, true
}

func TestAVMCountsAsRunningFromTheAcceptUntilItIsSeenOff(t *testing.T) {
	c := newCore()
	d, err := c.Accept(at(hcp.LifecycleActive, hcp.PowerStopped), hcp.Command{Verb: hcp.VerbStart}, t0)
	if err != nil {
		t.Fatal(err)
	}
	if n, standing, _ := held(t, d); n != 1 || standing {
		t.Fatalf("the accepted start counts as %d, standing %v", n, standing)
	}
	st := d.State
	st.VM.Power = hcp.PowerRunning // as the step's change says
	st = run(t, c, st)
	d, err = c.Accept(st, hcp.Command{Verb: hcp.VerbStop, Stop: &hcp.StopVM{Mode: hcp.StopForce}}, t0)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, has := held(t, d); has || !d.State.VM.Runs {
		t.Error("a VM that is only asked to stop runs no more")
	}
	st = d.State
	st.VM.Power = hcp.PowerStopped
	if st = run(t, c, st); st.VM.Runs {
		t.Error("a VM that is off still counts")
	}
}

// A stop was refused because the quota of running VMs was full.
func TestWhatRunsAlreadyIsNeverRefused(t *testing.T) {
	c := newCore()
	st := at(hcp.LifecycleActive, hcp.PowerRunning) // not counted yet, as after an upgrade
	d, err := c.Accept(st, hcp.Command{Verb: hcp.VerbStop}, t0)
	if err != nil {
		t.Fatal(err)
	}
	if n, standing, _ := held(t, d); n != 1 || !standing {
		t.Errorf("it counts as %d, standing %v", n, standing)
	}
	st = at(hcp.LifecycleActive, hcp.PowerStopped)
	st.VM.Desired.Power = hcp.PowerStopped
	d = c.Observe(st, seen(hcp.PowerRunning, t0.Add(time.Second)), t0.Add(time.Second))
	if n, standing, _ := held(t, d); n != 1 || !standing {
		t.Errorf("started by others it counts as %d, standing %v", n, standing)
	}
}

// A start that HCP itself wanted and the quota refused was tried again and again, and
// each time the VM's row was read anew.
func TestAStartThatTheQuotaRefusesHCPIsLeftForAWhile(t *testing.T) {
	c := newCore()
	st := drifting(hcp.DriftRevert)
	st.VM.Power = hcp.PowerStopped // it was found off while the policy was another
	now := t0.Add(time.Second)
	d := c.Observe(st, seen(hcp.PowerStopped, now), now)
	if n, standing, _ := held(t, d); len(d.State.Jobs) != 1 || n != 1 || standing {
		t.Fatalf("%d jobs, counts as %d, standing %v", len(d.State.Jobs), n, standing)
	}
	refusal := hcp.QuotaRefusal(hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: "p"}, hcp.ResourceRunningVMs, hcp.LimitOf(1), 1, 1)
	d = c.QuotaFull(st, refusal, now)
	if e := d.Commit.Events; len(d.State.Jobs) != 0 || len(e) != 1 || e[0].Type != hcp.EventQuotaExceeded || e[0].Data.Quota.Limit != hcp.LimitOf(1) {
		t.Fatalf("%d jobs, events %+v", len(d.State.Jobs), e)
	}
	st = d.State
	if d = c.Observe(st, seen(hcp.PowerStopped, now.Add(time.Second)), now.Add(time.Second)); len(d.State.Jobs) != 0 {
		t.Error("it is tried again at once")
	}
	now = now.Add(quotaPause)
	if d = c.Observe(st, seen(hcp.PowerStopped, now), now); len(d.State.Jobs) != 1 {
		t.Error("it is never tried again")
	}
}
