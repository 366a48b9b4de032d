package vm

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestAStopWhoseTimeIsOverStillPausesBetweenItsTries(t *testing.T) {
	// The hypervisor could not read one machine. When the guest's time to shut down was over
	// HCP asked it again without a pause, hundreds of times a second for two hours.
	c := newCore()
	st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerRunning), hcp.Command{Verb: hcp.VerbStop, Stop: &hcp.StopVM{Mode: hcp.StopGraceful, Timeout: time.Second}})
	busy := saga.Fail(hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "planted"))
	busy.Latest = t0.Add(time.Second)
	for _, late := range []time.Duration{0, time.Second, 2 * time.Second} {
		now := t0.Add(late)
		d := c.Advance(st, Run{Job: st.Jobs[0].ID}, []saga.StepResult{{Result: busy}}, now)
		if next := d.State.Jobs[0].NextAttemptAt; !next.After(now) {
			t.Errorf("%s after the begin the next try is %s after the last", late, next.Sub(now))
		}
	}
}

func TestADeleteOutlastsAPassingError(t *testing.T) {
	// The hypervisor answered one call of a delete with an error 500. The job needed a person,
	// and the VM kept its quota until somebody deleted it again.
	c := newCore()
	st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerStopped), hcp.Command{Verb: hcp.VerbDelete})
	now, tries := t0, 0
	for ; len(st.Jobs) > 0 && tries < 20; tries++ {
		st = c.Advance(st, Run{Job: st.Jobs[0].ID}, []saga.StepResult{{Result: saga.Fail(errPlanted)}}, now).State
		if len(st.Jobs) == 0 {
			break
		}
		if now = st.Jobs[0].NextAttemptAt; st.Jobs[0].State != hcp.JobWaiting {
			t.Fatalf("after try %d the job is %s", tries+1, st.Jobs[0].State)
		}
		st = c.Due(st, now).State
	}
	if tries+1 != engine.DeleteTries || st.Last == nil || st.Last.State != hcp.JobNeedsAttention {
		t.Errorf("after %d tries the job is %+v", tries+1, st.Last)
	}
}

func TestWhatIsReachedWithoutATaskIsJournalled(t *testing.T) {
	// The shutdown task of a guest that ignored it had failed: the actor panicked, and again
	// after each of its restarts.
	c := newCore()
	st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerRunning), hcp.Command{Verb: hcp.VerbStop, Stop: &hcp.StopVM{Mode: hcp.StopGraceful, Timeout: time.Minute}})
	d := c.Advance(st, Run{Job: st.Jobs[0].ID}, []saga.StepResult{{Result: saga.Result{Outcome: saga.Journal}}}, t0)
	if len(d.State.Jobs) != 1 || d.State.Jobs[0].State.Final() || d.Commit == nil {
		t.Errorf("the stop does not go on: %+v", d.State.Jobs)
	}
}
