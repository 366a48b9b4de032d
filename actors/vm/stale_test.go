package vm

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// runAt accepts cmd and runs its job to the end at the given time. The VM then passes through JSON, as
// it does when its actor is passivated or the node restarts.
func runAt(t *testing.T, c *Core, st State, cmd hcp.Command, now time.Time) State {
	t.Helper()
	d, err := c.Accept(st, cmd, now)
	if err != nil {
		t.Fatal(err)
	}
	for st = d.State; st.Running != nil; {
		st = c.Advance(st, *st.Running, results(c, st), now).State
	}
	raw, err := json.Marshal(st.VM)
	if err != nil {
		t.Fatal(err)
	}
	st.VM = hcp.VM{}
	if err := json.Unmarshal(raw, &st.VM); err != nil {
		t.Fatal(err)
	}
	return st
}

func stoppedVM() State {
	st := at(hcp.LifecycleActive, hcp.PowerStopped)
	st.VM.Desired.Power, st.VM.Flavor = hcp.PowerStopped, hcp.FlavorPin{VCPUs: 1, MemoryMiB: 256, DiskGiB: 1}
	return st
}

func driftOf(vm hcp.VM, s hcp.Shape, at time.Time) []hcp.Drift {
	o := hcp.Observed{Power: vm.Power, VCPUs: s.VCPUs, MemoryMiB: s.MemoryMiB, DiskGiB: s.DiskGiB, Disks: s.Disks, At: at}
	return hcp.Known{VM: vm, Observed: &o}.Drift()
}

// S11: only the shape before the last change was remembered, so an older observation showed as drift.
func TestEarlierShapesAreNoDrift(t *testing.T) {
	t.Parallel()
	for _, gap := range []time.Duration{time.Second, time.Hour} {
		c, st, now := newCore(), stoppedVM(), t0
		shapes, times := []hcp.Shape{st.VM.Shape()}, []time.Time{now}
		for _, cmd := range []hcp.Command{
			resizeTo(1, 256, 5), resizeTo(1, 256, 6), resizeTo(2, 512, 6), resizeTo(4, 1024, 6), resizeTo(1, 256, 6),
		} {
			now = now.Add(gap)
			st = runAt(t, c, st, cmd, now)
			for i, shape := range shapes {
				if drift := driftOf(st.VM, shape, times[i]); len(drift) > 0 {
					t.Errorf("gap %s: observation %d shows as %+v", gap, i, drift)
				}
				if drift := driftOf(st.VM, shape, now.Add(time.Second)); gap == time.Second && len(drift) > 0 {
					t.Errorf("a lagging list with shape %d shows as %+v", i, drift)
				}
			}
			shapes, times = append(shapes, st.VM.Shape()), append(times, now.Add(gap/2))
		}
		if gap == time.Hour && len(st.VM.PastShapes) > 2 {
			t.Errorf("expired shapes are kept: %+v", st.VM.PastShapes)
		}
		foreign := st.VM.Shape()
		foreign.VCPUs = 16
		if drift := driftOf(st.VM, foreign, now.Add(time.Second)); len(drift) != 1 {
			t.Errorf("a size that HCP never set shows as %+v", drift)
		}
		if drift := driftOf(st.VM, shapes[4], now.Add(time.Minute)); len(drift) != 2 {
			t.Errorf("a return to an earlier size shows as %+v", drift)
		}
	}
}

// S11: a job that changed the machine but not the VM's record left older observations valid.
func TestObservationsDuringARolledBackJobAreNoDrift(t *testing.T) {
	t.Parallel()
	flavor := hcp.FlavorPin{VCPUs: 2, MemoryMiB: 512, DiskGiB: 1}
	for _, job := range []hcp.Job{
		{Kind: hcp.JobResize, Params: hcp.JobParams{Flavor: &flavor}},
		{Kind: hcp.JobRevert, Params: hcp.JobParams{Flavor: &flavor}},
		{Kind: hcp.JobAttachVolume},
	} {
		job.State, job.StartedAt, job.FinishedAt = hcp.JobFailed, t0, t0.Add(time.Minute)
		turn := newCore().begin(stoppedVM(), job.FinishedAt)
		turn.Ending(&job)
		turn.Ran(&job)
		vm := turn.decision().State.VM
		during := hcp.Shape{VCPUs: 2, MemoryMiB: 512, DiskGiB: 3, Disks: 2}
		if drift := driftOf(vm, during, t0.Add(time.Second)); len(drift) > 0 {
			t.Errorf("%s: %+v", job.Kind, drift)
		}
		if drift := driftOf(vm, during, t0.Add(time.Hour)); len(drift) != 4 {
			t.Errorf("%s: a later observation shows as %+v", job.Kind, drift)
		}
	}
}

// S11: a policy acted on what an inventory had read before a job ended.
func TestPoliciesIgnoreNoticesOlderThanTheLastJob(t *testing.T) {
	t.Parallel()
	for _, policy := range hcp.DriftPolicies() {
		c, ended := newCore(), t0.Add(time.Minute)
		st := runAt(t, c, drifting(policy), hcp.Command{Verb: hcp.VerbSnapshot, Snapshot: &hcp.SnapshotVM{Name: "a"}}, ended)
		during, later := ended.Add(-time.Second), ended.Add(time.Second)
		for _, n := range []Notice{seen(hcp.PowerStopped, during), {Missing: true, At: during}} {
			if d := c.Observe(st, n, later); d.Commit != nil {
				t.Errorf("%s: the stale notice %+v changed the VM", policy, n)
			}
		}
		if d := c.Observe(st, seen(hcp.PowerStopped, later), later); d.State.VM.Power != hcp.PowerStopped {
			t.Errorf("%s: a current notice was ignored", policy)
		}
	}
}
