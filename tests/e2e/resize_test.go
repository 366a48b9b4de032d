package e2e

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// machineOf is the VM's machine as the hypervisor has it.
func machineOf(t *testing.T, w *harness.World, id hcp.VMID) simapi.ListedEntry {
	t.Helper()
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	i := slices.IndexFunc(list.Machines, func(m simapi.ListedEntry) bool { return m.Marker == string(id) })
	if i < 0 {
		t.Fatalf("the hypervisor has no machine of %s", id)
	}
	return list.Machines[i]
}

// hasFlavor demands the sizes of the VM and of its machine.
func hasFlavor(t *testing.T, w *harness.World, vm, flavor string) hcp.VMView {
	t.Helper()
	v := w.P.VM(t, vm)
	m := machineOf(t, w, v.ID)
	if v.Flavor.Name != flavor || m.VCPUs != v.Flavor.VCPUs || m.MemoryMiB != v.Flavor.MemoryMiB || m.DiskGiB != v.Flavor.DiskGiB {
		t.Errorf("%s should be %s: it is %+v, its machine %d vCPUs, %d MiB, %d GiB", vm, flavor, v.Flavor, m.VCPUs, m.MemoryMiB, m.DiskGiB)
	}
	return v
}

// C05: a look at the hypervisor in the middle of a long job overwrote what the VM was at.
func TestC05_ARefreshDuringAResizeLeavesTheActivity(t *testing.T) {
	t.Parallel()
	everywhere(t, aRefreshDuringAResizeLeavesTheActivity)
}

func aRefreshDuringAResizeLeavesTheActivity(t *testing.T, on harness.Options) {
	w := system(t, on)
	w.P.Made(t, "web", harness.With("power", "stopped"))
	op := simapi.OpResize
	if on.OnProxmox {
		op = simapi.OpConfigure // there it is a change of the configuration
	}
	before, err := w.Sim.Count(t.Context(), op)
	ok(t, err)
	ok(t, w.Sim.Hang(t.Context(), op, 1))
	resize := harness.Accepted(t, w.P.Post("/vms/web/resize", "", map[string]any{"flavor": "small"}))
	looks := map[hcp.JobID]bool{}
	for range 20 {
		a := harness.Accepted(t, w.P.Post("/vms/web/refresh", "", nil))
		looks[a.JobID] = true
		if v := w.P.VM(t, "web"); a.Resource.Activity != string(hcp.JobResize) || v.Activity != string(hcp.JobResize) {
			t.Fatalf("during the resize the activity is %q, then %q", a.Resource.Activity, v.Activity)
		}
	}
	// A release before the call has come would end the fault, and nothing would hang.
	harness.Eventually(t, 30*time.Second, "the call comes", func() string {
		if now, err := w.Sim.Count(t.Context(), op); err != nil || now.Calls == before.Calls {
			return "not yet"
		}
		return ""
	})
	released, err := w.Sim.Release(t.Context(), op)
	if ok(t, err); released != 1 {
		t.Errorf("%d calls hung", released)
	}
	w.P.Succeeds(t, resize.JobID, 60*time.Second)
	for id := range looks {
		w.P.Succeeds(t, id, 60*time.Second)
	}
	if v := hasFlavor(t, w, "web", "small"); v.Activity != "" {
		t.Errorf("after the resize the activity is %q", v.Activity)
	}
	if len(looks) != 1 {
		t.Errorf("20 looks that wait for one turn are %d jobs", len(looks))
	}
}

// D01, later verbs: the controller was restarted in the middle of a resize, a snapshot
// or a revert, and the VM stayed between two states.
func TestD01_AKillDuringResizeSnapshotOrRevertEndsAsIfNothingHadBeen(t *testing.T) {
	t.Parallel()
	everywhere(t, aKillDuringResizeSnapshotOrRevert)
}

func aKillDuringResizeSnapshotOrRevert(t *testing.T, on harness.Options) {
	on.Valve = true
	w := system(t, on)
	w.P.Made(t, "web", harness.With("power", "stopped"))
	for _, c := range []struct {
		path, step, flavor string
		body               any
	}{
		{"/snapshots", "snapshot", "tiny", map[string]any{"name": "before"}},
		{"/resize", "resize", "small", map[string]any{"flavor": "small"}},
		{"/snapshots/before/revert", "revert", "tiny", nil},
		{"/resize", "grow", "medium", map[string]any{"flavor": "medium"}},
	} {
		slow(t, w, 400*time.Millisecond)
		a := harness.Accepted(t, w.P.Post("/vms/web"+c.path, "", c.body))
		if why := reaches(w, a, c.step); why != "" {
			t.Fatalf("%s, step %s: %s", c.path, c.step, why)
		}
		w.Kill()
		w.Valve.Open()
		ok(t, w.Sim.Clear(t.Context()))
		w.Restart()
		w.P.Succeeds(t, a.JobID, 60*time.Second)
		v := w.P.VM(t, "web")
		if v.Activity != "" || v.State != hcp.StateStopped || len(v.Snapshots) != 1 || v.Snapshots[0].State != hcp.SnapshotReady {
			t.Errorf("after a kill at %s: %+v", c.step, v)
		}
		if m := machineOf(t, w, v.ID); v.Flavor.Name != c.flavor || m.VCPUs != v.Flavor.VCPUs || m.MemoryMiB != v.Flavor.MemoryMiB {
			t.Errorf("after a kill at %s the VM is %s, its machine has %d vCPUs and %d MiB", c.step, v.Flavor.Name, m.VCPUs, m.MemoryMiB)
		}
		w.CheckSums()
	}
}

// D06: after a restart a job and the one it had begun both wanted the lock of the VM,
// and neither went on.
func TestD06_ASnapshotAndAResizeOfOneVMBothEndAfterAKill(t *testing.T) {
	t.Parallel()
	everywhere(t, aSnapshotAndAResizeBothEnd)
}

func aSnapshotAndAResizeBothEnd(t *testing.T, on harness.Options) {
	on.Valve = true
	w := system(t, on)
	w.P.Made(t, "web", harness.With("power", "stopped"))
	slow(t, w, 400*time.Millisecond)
	snapshot := harness.Accepted(t, w.P.Post("/vms/web/snapshots", "", map[string]any{"name": "before"}))
	resize := harness.Accepted(t, w.P.Post("/vms/web/resize", "", map[string]any{"flavor": "small"}))
	for _, a := range []hcp.AcceptedView{snapshot, resize} {
		if why := reaches(w, a, a.Job.Steps[0].Name); why != "" {
			t.Fatal(why)
		}
		w.Kill()
		// The valve stays shut, so that the resize cannot end before the second kill.
		restarted := make(chan error, 1)
		go func() { restarted <- w.TryRestart() }()
		for len(restarted) == 0 {
			w.Valve.Step(func() string { return "hcpd is starting" })
			harness.Pause(20 * time.Millisecond)
		}
		ok(t, <-restarted)
	}
	w.Valve.Open()
	for _, a := range []hcp.AcceptedView{snapshot, resize} {
		w.P.Succeeds(t, a.JobID, 60*time.Second)
	}
	ok(t, w.Sim.Clear(t.Context()))
	v := hasFlavor(t, w, "web", "small")
	if len(v.Snapshots) != 1 || v.Snapshots[0].Flavor.Name != "tiny" || v.Activity != "" {
		t.Errorf("the VM is %+v", v)
	}
}

// D12: a VM hung in a snapshot for a day, and only an administrator could help.
func TestD12_ATenantRecoversAVMFromAHangingSnapshot(t *testing.T) {
	t.Parallel()
	everywhere(t, aTenantRecoversAVM)
}

func aTenantRecoversAVM(t *testing.T, on harness.Options) {
	on.Env = map[string]string{"HCP_JOBS__STEP_TIMEOUT": "10s"}
	w := system(t, on)
	w.P.Made(t, "web")
	ok(t, w.Sim.HangTask(t.Context(), simapi.OpSnapshot, 0))
	a := harness.Accepted(t, w.P.Post("/vms/web/snapshots", "", map[string]any{"name": "nightly"}))
	var look harness.Response
	harness.Eventually(t, 60*time.Second, "the VM can be recovered after the deadline", func() string {
		look = w.P.Post("/vms/web/recover", "", nil)
		if look.Status == http.StatusAccepted {
			return ""
		}
		return look.String()
	})
	w.P.Succeeds(t, harness.Accepted(t, look).JobID, 60*time.Second)
	if j := w.P.Ends(t, a.JobID, time.Minute); j.State != hcp.JobFailed || j.Error == nil || j.Error.Code != hcp.CodeProviderTimeout {
		t.Errorf("want a snapshot that failed for its deadline: %s", harness.DescribeJob(j))
	}
	v := w.P.VM(t, "web")
	if v.Lifecycle != hcp.LifecycleActive || v.State != hcp.StateRunning || v.Activity != "" || len(v.Snapshots) != 1 || v.Snapshots[0].State != hcp.SnapshotFailed {
		t.Fatalf("after the recovery the VM is %+v", v)
	}
	// What the hypervisor ends late is listed, counts, and can be deleted.
	_, err := w.Sim.Release(t.Context(), simapi.OpSnapshot)
	ok(t, err)
	w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/web/snapshots/nightly")).JobID, 60*time.Second)
	if v = w.P.VM(t, "web"); len(v.Snapshots) != 0 {
		t.Errorf("the snapshot is still listed: %+v", v.Snapshots)
	}
}
