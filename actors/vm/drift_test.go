package vm

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// seen is a notice that the machine has that power.
func seen(p hcp.Power, at time.Time) Notice {
	return Notice{Seen: &drivers.Observation{VM: "vm_1", Power: p}, At: at}
}

func drifting(policy hcp.DriftPolicy) State {
	st := at(hcp.LifecycleActive, hcp.PowerRunning)
	st.VM.Desired.Power, st.VM.PowerAt = hcp.PowerRunning, t0
	st.VM.Reconcile.Power = policy
	return st
}

func TestAPowerThatWasChangedOutsideIsReportedAndLeftAlone(t *testing.T) {
	// A VM that somebody stopped at the hypervisor was started again by a control plane
	// that nobody had asked to.
	c := newCore()
	d := c.Observe(drifting(""), seen(hcp.PowerStopped, t0.Add(time.Second)), t0.Add(time.Second))
	if len(d.State.Jobs) != 0 || d.State.VM.Power != hcp.PowerStopped || d.State.VM.Desired.Power != hcp.PowerRunning {
		t.Errorf("%d jobs, power %s, wished %s", len(d.State.Jobs), d.State.VM.Power, d.State.VM.Desired.Power)
	}
	drift := hcp.Known{VM: d.State.VM}.Drift()
	if len(drift) != 1 || drift[0] != (hcp.Drift{Field: "power", Desired: "running", Observed: "stopped", Policy: hcp.DriftReport}) {
		t.Errorf("the drift is %+v", drift)
	}
	if again := c.Observe(d.State, seen(hcp.PowerStopped, t0.Add(2*time.Second)), t0.Add(2*time.Second)); again.Commit != nil {
		t.Error("what is known is written again")
	}
}

func TestAnAcceptedPowerIsTheWish(t *testing.T) {
	d := newCore().Observe(drifting(hcp.DriftAccept), seen(hcp.PowerStopped, t0.Add(time.Second)), t0.Add(time.Second))
	if len(d.State.Jobs) != 0 || d.State.VM.Desired.Power != hcp.PowerStopped || d.State.VM.Generation != 2 {
		t.Errorf("%d jobs, wished %s, generation %d", len(d.State.Jobs), d.State.VM.Desired.Power, d.State.VM.Generation)
	}
}

func TestARevertedPowerIsMadeAsWishedButNotForEver(t *testing.T) {
	// Two that both wanted to be right stopped and started a VM all night.
	c := newCore()
	st, now := drifting(hcp.DriftRevert), t0
	for range hcp.MostReverts {
		now = now.Add(time.Second)
		st = c.Observe(st, seen(hcp.PowerStopped, now), now).State
		if len(st.Jobs) != 1 || st.Jobs[0].Kind != hcp.JobStart || st.Jobs[0].Requests[0].Via != "reconcile" {
			t.Fatalf("jobs %+v", st.Jobs)
		}
		if busy := c.Observe(st, seen(hcp.PowerStopped, now), now); busy.Commit != nil {
			t.Error("a notice during the job is weighed")
		}
		st = run(t, c, st)
		st.VM.Power, st.VM.PowerAt = hcp.PowerRunning, now
	}
	now = now.Add(time.Second)
	st = c.Observe(st, seen(hcp.PowerStopped, now), now).State
	if len(st.Jobs) != 0 || !st.VM.HasCondition(driftCondition) {
		t.Fatalf("the fourth time within the window there are %d jobs and the conditions %+v", len(st.Jobs), st.VM.Conditions)
	}
	now = now.Add(time.Second)
	if again := c.Observe(st, seen(hcp.PowerStopped, now), now); again.Commit != nil {
		t.Error("the condition is written again")
	}
	now = now.Add(hcp.RevertWindow)
	if st = c.Observe(st, seen(hcp.PowerStopped, now), now).State; len(st.Jobs) != 1 || st.VM.HasCondition(driftCondition) {
		t.Errorf("after the window there are %d jobs and the conditions %+v", len(st.Jobs), st.VM.Conditions)
	}
}

func TestAMachineWithoutItsMarkerIsSaidToBeSo(t *testing.T) {
	// Somebody had taken the marker off a VM's machine. The VM read running, for its machine
	// was neither in the list nor gone, and every verb failed.
	c := newCore()
	st := at(hcp.LifecycleActive, hcp.PowerRunning)
	d := c.Observe(st, Notice{Missing: true, Seen: &drivers.Observation{Power: hcp.PowerRunning, VCPUs: 1, MemoryMiB: 256}, At: t0}, t0)
	drift := hcp.Known{VM: d.State.VM}.Drift()
	if len(d.State.Jobs) != 0 || d.State.VM.Power != hcp.PowerUnknown || len(drift) != 1 || drift[0].Observed != "unmarked" {
		t.Errorf("%d jobs, power %s, drift %+v", len(d.State.Jobs), d.State.VM.Power, drift)
	}
	if d = c.Observe(d.State, seen(hcp.PowerRunning, t0.Add(time.Second)), t0.Add(time.Second)); d.State.VM.Power != hcp.PowerRunning || len(d.State.VM.Conditions) > 0 {
		t.Errorf("with its marker again it is %s, %v", d.State.VM.Power, d.State.VM.Conditions)
	}
}

func TestWhatWasSeenBeforeAResizeIsNoDrift(t *testing.T) {
	// For seconds after a disk had grown the VM read as changed outside of HCP: the last
	// look at its machine was older.
	c, now := newCore(), t0.Add(time.Minute)
	st := at(hcp.LifecycleActive, hcp.PowerStopped)
	st.VM.Desired.Power, st.VM.Flavor = hcp.PowerStopped, hcp.FlavorPin{VCPUs: 1, MemoryMiB: 256, DiskGiB: 1}
	turn := c.begin(st, now)
	turn.vm.Flavor.VCPUs = 2
	st = turn.decision().State
	turn = c.begin(st, now.Add(time.Second))
	turn.vm.Flavor.DiskGiB = 5
	st = turn.decision().State
	old := hcp.Observed{Power: hcp.PowerStopped, VCPUs: 1, MemoryMiB: 256, DiskGiB: 1, Disks: 1, At: t0}
	if drift := (hcp.Known{VM: st.VM, Observed: &old}).Drift(); len(drift) > 0 {
		t.Errorf("the drift is %+v", drift)
	}
	old.DiskGiB, old.At = 3, now.Add(2*time.Second)
	if drift := (hcp.Known{VM: st.VM, Observed: &old}).Drift(); len(drift) != 1 || drift[0].Field != "disk_gib" {
		t.Errorf("a size that it never had: %+v", drift)
	}
	old.DiskGiB, old.At = 1, now.Add(time.Hour)
	if drift := (hcp.Known{VM: st.VM, Observed: &old}).Drift(); len(drift) != 2 {
		t.Errorf("what is seen long after: %+v", drift)
	}
}

// CP8: a VM that was paused outside HCP changed its state without an event.
func TestAPauseOutsideHCPRaisesAnEvent(t *testing.T) {
	d := newCore().Observe(drifting(""), seen(hcp.PowerPaused, t0.Add(time.Second)), t0.Add(time.Second))
	if e := d.Commit.Events; len(e) != 1 || e[0].Type != hcp.EventResourceUpdated || e[0].Data.NewPower != hcp.PowerPaused {
		t.Errorf("got %+v", e)
	}
}

// CP8: drift that HCP reverts at once is still reported, and its end belongs to the reverting job.
func TestRevertedDriftBeginsAndEnds(t *testing.T) {
	c, now := newCore(), t0.Add(time.Second)
	d := c.Observe(drifting(hcp.DriftRevert), seen(hcp.PowerStopped, now), now)
	if e := d.Commit.Events[len(d.Commit.Events)-1]; e.Type != hcp.EventVMDriftDetected || e.Job != "" {
		t.Fatalf("got %+v", e)
	}
	job := d.State.Jobs[0].ID
	d.State.VM.Power = hcp.PowerRunning
	for d.State.Running != nil {
		d = c.Advance(d.State, *d.State.Running, results(c, d.State), now)
	}
	if e := d.Commit.Events[len(d.Commit.Events)-1]; e.Type != hcp.EventVMDriftCleared || e.Job != job {
		t.Errorf("got %+v", e)
	}
}

// CP8: a VM that went missing under an earlier release is reported once.
func TestAVMThatWasAlreadyMissingIsReportedOnce(t *testing.T) {
	c, st := newCore(), at(hcp.LifecycleActive, hcp.PowerUnknown)
	st.VM.SetCondition(hcp.Condition{Type: "missing", Reason: "not_found"})
	d := c.Observe(st, Notice{Missing: true, At: t0}, t0)
	if d.Commit == nil || len(d.Commit.Events) != 1 || d.Commit.Events[0].Type != hcp.EventVMDriftDetected {
		t.Fatalf("got %+v", d.Commit)
	}
	if again := c.Observe(d.State, Notice{Missing: true, At: t0}, t0); again.Commit != nil {
		t.Errorf("the next scan wrote %+v", again.Commit.Events)
	}
}
