package vm

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// CP5: while the hypervisor was unreachable, operations were refused or answered on the basis of the last
// known power state, for example with "the VM is already stopped".
func TestAnUnknownPowerStateIsNeverReportedAsKnown(t *testing.T) {
	for _, last := range []hcp.Power{hcp.PowerRunning, hcp.PowerStopped, hcp.PowerPaused, hcp.PowerSuspended} {
		for _, cmd := range []hcp.Command{
			{Verb: hcp.VerbStart}, {Verb: hcp.VerbStop}, {Verb: hcp.VerbReboot}, {Verb: hcp.VerbPause}, {Verb: hcp.VerbResume},
			{Verb: hcp.VerbSuspend}, {Verb: hcp.VerbRefresh}, {Verb: hcp.VerbDelete}, resizeTo(1, 256, 9),
			{Verb: hcp.VerbSnapshot, Snapshot: &hcp.SnapshotVM{Name: "s", Memory: true}},
			{Verb: hcp.VerbCreateVolume, Volume: &hcp.VolumeWish{Name: "data", SizeGiB: 1}},
			{Verb: hcp.VerbUpdate, Update: &hcp.UpdateVM{Description: new("text")}},
		} {
			cmd.Unreachable = true
			d, err := newCore().Accept(at(hcp.LifecycleActive, last), cmd, t0)
			if err != nil {
				t.Errorf("%s of a VM last seen %s: %v", cmd.Verb, last, err)
				continue
			}
			var body struct {
				hcp.VMView
				Resource hcp.VMView
			}
			if err := json.Unmarshal(d.Answer.Body, &body); err != nil {
				t.Fatal(err)
			}
			if power := body.Power + body.Resource.Power; power != hcp.PowerUnknown {
				t.Errorf("%s of a VM last seen %s: the response has the power state %s", cmd.Verb, last, power)
			}
			for _, e := range d.Commit.Events {
				if e.Data.OldState == hcp.State(last) || e.Data.NewState == hcp.State(last) {
					t.Errorf("%s of a VM last seen %s: event %s has %+v", cmd.Verb, last, e.Type, e.Data)
				}
			}
		}
	}
}

// CP5: a resize that needs a stopped VM was refused as if the VM were known to be running.
func TestAnOfflineResizeSaysThatThePowerStateIsUnknown(t *testing.T) {
	cmd := resizeTo(2, 512, 9)
	cmd.Unreachable, cmd.Resize.Live = true, false
	accept(t, newCore(), at(hcp.LifecycleActive, hcp.PowerStopped), cmd)
	_, err := newCore().Accept(at(hcp.LifecycleActive, hcp.PowerRunning), cmd, t0)
	if err == nil || hcp.AsError(err).Reason != "not_stopped" || !strings.Contains(err.Error(), "unknown") {
		t.Errorf("got %v", err)
	}
}

// CP5: a queued job still determines the power state that the next operation is validated against.
func TestQueuedJobsCountWhileThePowerStateIsUnknown(t *testing.T) {
	c := newCore()
	st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerStopped), hcp.Command{Verb: hcp.VerbStop, Unreachable: true})
	if got := reason(t, c, st, hcp.Command{Verb: hcp.VerbPause, Unreachable: true}); got != "wrong_power" {
		t.Errorf("pause behind a stop: %s", got)
	}
}

// CP5: the event of a job that never reached the hypervisor announced the last known state.
func TestAJobThatFailsInAnOutageLeavesTheStateUnknown(t *testing.T) {
	c := newCore()
	st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerRunning), hcp.Command{Verb: hcp.VerbStop})
	down := saga.Fail(hcp.Errorf(hcp.CodeProviderUnavailable, "breaker_open", "the hypervisor is unreachable"))
	d := c.Advance(st, *st.Running, []saga.StepResult{{Index: st.Running.Step, Result: down}}, t0.Add(24*time.Hour))
	if e := d.Commit.Events[len(d.Commit.Events)-1]; e.Type != hcp.EventJobFailed || e.Data.NewState != hcp.StateUnknown {
		t.Errorf("got %s %+v", e.Type, e.Data)
	}
}
