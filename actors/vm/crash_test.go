package vm

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// scanStopped observes the VM as off, on the same boot of its host.
func (r *rebooting) scanStopped(change func(*drivers.Observation)) Decision {
	r.now = r.now.Add(time.Second)
	n := seen(hcp.PowerStopped, r.now)
	n.Seen.HostBoot.ID, n.MayRestart = strconv.Itoa(r.boot), true
	change(n.Seen)
	d := r.core.Observe(r.st, n, r.now)
	r.st = d.State
	return d
}

func crashed(o *drivers.Observation) { o.Crashed = true }

// DZ4: a VM whose QEMU was killed stayed off, and was said to have been changed outside HCP.
func TestACrashRestartsTheVMUpToTheLimit(t *testing.T) {
	for _, policy := range []hcp.DriftPolicy{hcp.DriftReport, hcp.DriftAccept} {
		r := newRebooting(policy)
		for range maxRestarts {
			d := r.scanStopped(crashed)
			if len(r.st.Jobs) != 1 || r.st.Jobs[0].View().Trigger != "crash" || !r.st.VM.HasCondition(hcp.ConditionCrashed) {
				t.Fatalf("%s: jobs %+v, conditions %+v", policy, r.st.Jobs, r.st.VM.Conditions)
			}
			isReported := func(e hcp.Event) bool { return e.Type == hcp.EventVMStopped && e.Data.Reason == "crash" }
			if !slices.ContainsFunc(d.Commit.Events, isReported) {
				t.Errorf("%s: the events are %+v", policy, d.Commit.Events)
			}
			r.st = run(t, r.core, r.st)
			if r.scan(hcp.PowerRunning, true); len(r.st.VM.Conditions) > 0 {
				t.Errorf("%s: the running VM has %+v", policy, r.st.VM.Conditions)
			}
		}
		r.scanStopped(crashed)
		r.now = r.now.Add(2 * restartWindow) // The hypervisor still reports the same crash.
		if r.scanStopped(crashed); len(r.st.Jobs) > 0 || !r.hasReason(restartLimit) {
			t.Errorf("%s: jobs %+v, conditions %+v", policy, r.st.Jobs, r.st.VM.Conditions)
		}
	}
}

// DZ4
func TestACrashIsReportedWithoutAutoRestart(t *testing.T) {
	r := newRebooting(hcp.DriftReport)
	r.st.VM.AutoRestart = false
	if r.scanStopped(crashed); len(r.st.Jobs) > 0 || !r.st.VM.HasCondition(hcp.ConditionCrashed) {
		t.Errorf("jobs %+v, conditions %+v", r.st.Jobs, r.st.VM.Conditions)
	}
}

// PV1: a VM that the HA manager had given up on showed only a power drift.
func TestAnHAErrorIsAConditionUntilItIsCleared(t *testing.T) {
	r := newRebooting(hcp.DriftAccept)
	r.scanStopped(func(o *drivers.Observation) { o.HAManaged, o.HAFailed = true, true })
	vm := r.st.VM
	if !vm.HasCondition(hcp.ConditionHAError) || !strings.Contains(vm.Conditions[0].Message, "hcpctl vm ha disable") {
		t.Fatalf("the conditions are %+v", vm.Conditions)
	}
	if vm.Desired.Power != hcp.PowerRunning {
		t.Error("the failure was accepted as a decision to stop the VM")
	}
	if r.scanStopped(func(*drivers.Observation) {}); len(r.st.VM.Conditions) > 0 {
		t.Errorf("the conditions are still %+v", r.st.VM.Conditions)
	}
}
