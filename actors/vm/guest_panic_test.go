package vm

import (
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// A guest that panicked after every boot was ok.
func TestKernelPanicsDecideHealthUntilTheGuestHasRecovered(t *testing.T) {
	r := newRebooting(hcp.DriftReport)
	var last time.Time // what the driver remembers
	panics, forgets, nothing := func() { last = r.now }, func() { last = time.Time{} }, func() {}
	for _, step := range []struct {
		what               string
		after              time.Duration
		then               func()
		power              hcp.Power
		want               hcp.Health
		isStored, hasEvent bool
	}{
		{"a panic", 0, panics, hcp.PowerRunning, hcp.HealthDegraded, true, true},
		{"the same one", time.Minute, nothing, hcp.PowerRunning, hcp.HealthDegraded, false, false},
		{"recovery", panicWindow, nothing, hcp.PowerRunning, hcp.HealthOK, true, false},
		{"a later panic", time.Hour, panics, hcp.PowerRunning, hcp.HealthDegraded, true, true},
		{"a second one", 0, panics, hcp.PowerRunning, hcp.HealthFailing, true, false},
		{"a third at once", 0, panics, hcp.PowerRunning, hcp.HealthFailing, false, false},
		{"a slow loop", panicWindow - time.Minute, panics, hcp.PowerRunning, hcp.HealthFailing, true, false},
		{"hcpd restarts", panicWindow - time.Minute, forgets, hcp.PowerRunning, hcp.HealthFailing, false, false},
		{"the loop goes on", 0, panics, hcp.PowerRunning, hcp.HealthFailing, true, false},
		{"once more", 0, panics, hcp.PowerRunning, hcp.HealthFailing, false, false},
		{"a stop", 0, nothing, hcp.PowerStopped, hcp.HealthOK, true, false},
		{"a start", 0, nothing, hcp.PowerRunning, hcp.HealthOK, true, false},
	} {
		r.now = r.now.Add(step.after)
		step.then()
		d := r.scanStopped(func(o *drivers.Observation) { o.Power, o.PanickedAt = step.power, last })
		health := hcp.Assessment{Health: hcp.HealthOK}.With(r.st.VM.Conditions...).Health
		isStored := d.Commit != nil
		hasEvent := isStored && slices.ContainsFunc(d.Commit.Events, func(e hcp.Event) bool { return e.Data.Reason == "guest_panicked" })
		if health != step.want || isStored != step.isStored || hasEvent != step.hasEvent {
			t.Errorf("%s: the VM is %s, stored: %v, event: %v", step.what, health, isStored, hasEvent)
		}
	}
}
