package proxmox_test

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func (l *lab) observed(ref hcp.ProviderRef) drivers.Observation {
	l.Helper()
	o, err := l.Get(l.Context(), ref)
	ok(l, err)
	return o
}

func (l *lab) calls(op simapi.Op) int {
	l.Helper()
	count, err := l.ctl.Count(l.Context(), op)
	ok(l, err)
	return int(count.Calls)
}

// slowDefault makes a shutdown without a timeout outlast any test.
var slowDefault = proxmoxtest.Options{Timings: proxmoxtest.Timings{Powerdown: time.Hour}}

// P5: the shutdown task outlived the job's timeout and kept the VM locked.
func TestAShutdownTaskEndsWithTheJobsTimeout(t *testing.T) {
	l := newLab(t, slowDefault, nil)
	spec, ref := l.running()
	l.oob("deafen", ref)
	ctx := drivers.WithShutdown(t.Context(), drivers.Shutdown{Timeout: time.Millisecond})
	task, err := l.Stop(ctx, tok(spec.VM), ref, hcp.StopGraceful)
	l.refuse(l.over(l, task, err), hcp.CodeConflict, "still_running")
	if o := l.observed(ref); o.Power != hcp.PowerRunning {
		t.Errorf("the VM is %s, want it to keep running", o.Power)
	}
}

// P5: the HA manager powered off a guest that ignored a graceful stop, and nothing said so.
func TestAShutdownUnderHANeedsConsentAndReportsAPowerOff(t *testing.T) {
	l := newLab(t, slowDefault, nil)
	for _, c := range []struct {
		guest, note string
		timeout     time.Duration
	}{{"start", "", time.Hour}, {"deafen", hcp.NoteForcedOff, time.Millisecond}} {
		spec, ref := l.running()
		l.oob("ha", ref)
		l.oob(c.guest, ref)
		stop := func(ctx context.Context, mayPowerOff bool) hcp.TaskRef {
			ctx = drivers.WithShutdown(ctx, drivers.Shutdown{Timeout: c.timeout, MayPowerOff: mayPowerOff})
			task, err := l.Stop(ctx, tok(spec.VM), ref, hcp.StopGraceful)
			if err != nil || task.Ref.Op != drivers.OpShutdownOrPowerOff {
				t.Fatalf("got %+v (%v), want a task that may power the VM off", task, err)
			}
			return task.Ref
		}
		before := l.calls(simapi.OpShutdown)
		if task := stop(t.Context(), false); task.ID != "" || l.calls(simapi.OpShutdown) != before {
			t.Fatalf("the request was sent without consent: %+v", task)
		}
		task := stop(t.Context(), true)
		var status drivers.TaskStatus
		l.until(func() bool {
			var err error
			status, err = l.Poll(t.Context(), task)
			ok(t, err)
			return status.State != drivers.TaskRunning
		})
		if status.State != drivers.TaskDone || status.Note != c.note || l.observed(ref).Power != hcp.PowerStopped {
			t.Errorf("the stop ended as %+v, want it done with the note %q", status, c.note)
		}
	}
}

// P19: a forced stop, which is the first step of a delete, booted a hibernated VM.
func TestAForcedStopDiscardsSavedMemoryWithoutBooting(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.running()
	task, err := l.Suspend(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
	starts := l.calls(simapi.OpPowerOn)
	task, err = l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce)
	ok(t, l.over(l, task, err))
	if o := l.observed(ref); o.Power != hcp.PowerStopped || l.calls(simapi.OpPowerOn) != starts {
		t.Errorf("the VM is %s after %d starts, want it stopped without any", o.Power, l.calls(simapi.OpPowerOn)-starts)
	}
}
