package vm

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// rebooting feeds a running VM with what inventory scans see on a host that reboots.
type rebooting struct {
	core *Core
	st   State
	now  time.Time
	boot int
}

func newRebooting(policy hcp.DriftPolicy) *rebooting {
	r := &rebooting{core: newCore(), st: drifting(policy), now: t0}
	r.st.VM.AutoRestart = true
	r.scan(hcp.PowerRunning, true)
	return r
}

func (r *rebooting) scan(power hcp.Power, mayRestart bool) Decision {
	r.now = r.now.Add(time.Second)
	n := seen(power, r.now)
	n.Seen.HostBoot.ID, n.MayRestart = strconv.Itoa(r.boot), mayRestart
	d := r.core.Observe(r.st, n, r.now)
	r.st = d.State
	return d
}

func (r *rebooting) reboot(mayRestart bool) Decision {
	r.boot++
	return r.scan(hcp.PowerStopped, mayRestart)
}

func (r *rebooting) failJob() {
	failure := saga.Result{Outcome: saga.Failed, NoRetry: true, Err: hcp.Errorf(hcp.CodeInternal, "provider_error", "planted")}
	r.st = r.core.Advance(r.st, *r.st.Running, []saga.StepResult{{Result: failure}}, r.now).State
	for r.st.Running != nil {
		r.st = r.core.Advance(r.st, *r.st.Running, results(r.core, r.st), r.now).State
	}
}

func (r *rebooting) hasReason(reason string) bool {
	return slices.ContainsFunc(r.st.VM.Conditions, func(c hcp.Condition) bool { return c.Reason == reason })
}

// N1: VMs stayed off after a reboot of their host.
func TestAHostRebootRestartsTheVMUnderEveryDriftPolicy(t *testing.T) {
	for _, policy := range hcp.DriftPolicies() {
		r := newRebooting(policy)
		d := r.reboot(true)
		if len(r.st.Jobs) != 1 || r.st.Jobs[0].View().Trigger != "host_reboot" || r.st.VM.Desired.Power != hcp.PowerRunning {
			t.Fatalf("%s: jobs %+v, desired %s", policy, r.st.Jobs, r.st.VM.Desired.Power)
		}
		for _, e := range d.Commit.Events {
			if e.Data.Reason != "host_reboot" {
				t.Errorf("%s: event %s has the reason %q", policy, e.Type, e.Data.Reason)
			}
		}
	}
}

func TestAHeldRestartStaysPendingWithoutFurtherCommits(t *testing.T) {
	r := newRebooting(hcp.DriftAccept)
	r.reboot(false)
	if d := r.scan(hcp.PowerStopped, false); d.Commit != nil || len(r.st.Jobs) > 0 || !r.hasReason(restartPending) {
		t.Fatalf("commit %v, jobs %+v, conditions %+v", d.Commit != nil, r.st.Jobs, r.st.VM.Conditions)
	}
	if r.scan(hcp.PowerStopped, true); len(r.st.Jobs) != 1 {
		t.Errorf("%d jobs after the hold has ended", len(r.st.Jobs))
	}
}

func TestAPendingRestartCanBeCalledOff(t *testing.T) {
	update := func(r *rebooting, on bool) {
		r.st = accept(t, r.core, r.st, hcp.Command{Verb: hcp.VerbUpdate, Update: &hcp.UpdateVM{AutoRestart: &on}})
	}
	for name, callOff := range map[string]func(*rebooting){
		"by the setting": func(r *rebooting) { update(r, false); update(r, true) },
		"by expiry": func(r *rebooting) {
			r.st.VM.ExpiresAt, r.st.VM.Expiry = r.now, hcp.ExpiryWarned
			r.st = r.core.Tend(r.st, 0, r.now).State
		},
		"by cancelling the job": func(r *rebooting) {
			r.scan(hcp.PowerStopped, true)
			r.st = accept(t, r.core, r.st, hcp.Command{Verb: hcp.VerbCancel, Job: r.st.Jobs[0].ID})
			r.failJob()
		},
	} {
		r := newRebooting("")
		r.reboot(false)
		callOff(r)
		r.now = r.now.Add(restartPause)
		if r.scan(hcp.PowerStopped, true); len(r.st.Jobs) > 0 || len(r.st.VM.Conditions) > 0 {
			t.Errorf("%s: jobs %+v, conditions %+v", name, r.st.Jobs, r.st.VM.Conditions)
		}
	}
}

func TestRestartsAreBounded(t *testing.T) {
	for name, again := range map[string]func(*rebooting){
		"the host keeps crashing": func(r *rebooting) {
			r.st = run(t, r.core, r.st)
			r.scan(hcp.PowerRunning, true)
			r.reboot(true)
		},
		"the start keeps failing": func(r *rebooting) {
			r.failJob()
			if r.scan(hcp.PowerStopped, true); len(r.st.Jobs) > 0 {
				t.Error("a failed restart is repeated without a pause")
			}
			r.now = r.now.Add(restartPause)
			r.scan(hcp.PowerStopped, true)
		},
	} {
		r := newRebooting("")
		r.reboot(true)
		for attempt := range maxRestarts {
			if len(r.st.Jobs) != 1 {
				t.Fatalf("%s: no job for attempt %d", name, attempt+1)
			}
			again(r)
		}
		r.now = r.now.Add(restartWindow)
		if r.scan(hcp.PowerStopped, true); len(r.st.Jobs) > 0 || !r.hasReason(restartLimit) {
			t.Errorf("%s: jobs %+v, conditions %+v", name, r.st.Jobs, r.st.VM.Conditions)
		}
		if r.scan(hcp.PowerRunning, true); len(r.st.VM.Conditions) > 0 {
			t.Errorf("%s: the running VM has the conditions %+v", name, r.st.VM.Conditions)
		}
	}
}

// P13: a VM that was paused by an I/O error gave no reason.
func TestDriftPoliciesLeaveAnIOErrorAlone(t *testing.T) {
	for _, policy := range hcp.DriftPolicies() {
		c, n := newCore(), seen(hcp.PowerPaused, t0.Add(time.Second))
		n.Seen.IOError = true
		d := c.Observe(drifting(policy), n, n.At)
		if vm := d.State.VM; !vm.HasCondition(hcp.ConditionIOError) || vm.Desired.Power != hcp.PowerRunning || len(d.State.Jobs) > 0 {
			t.Errorf("%s: conditions %+v, desired %s, %d jobs", policy, vm.Conditions, vm.Desired.Power, len(d.State.Jobs))
		}
		if events := d.Commit.Events; len(events) != 1 || events[0].Data.Reason != "io_error" {
			t.Errorf("%s: events %+v", policy, events)
		}
		n.At = n.At.Add(time.Second)
		if c.Observe(d.State, n, n.At).Commit != nil {
			t.Errorf("%s: the condition is written again", policy)
		}
	}
}
