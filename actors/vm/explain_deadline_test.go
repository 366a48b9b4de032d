package vm

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func explainAt(st State, now time.Time) hcp.Explanation {
	return Explain(Sight{State: st, Now: now, Outlook: provider.Outlook{IsGoverned: true}})
}

func failAttempt(c *Core, st State, err *hcp.Error, now time.Time) State {
	result := saga.StepResult{Index: st.Running.Step, StartedAt: now, EndedAt: now, Result: saga.Fail(err)}
	return c.Advance(st, *st.Running, []saga.StepResult{result}, now).State
}

// CP10: explain reported the job's deadline although the step timed out much earlier.
func TestExplainReportsTheDeadlineThatApplies(t *testing.T) {
	for _, timeouts := range [][2]time.Duration{{15 * time.Second, time.Hour}, {time.Hour, 15 * time.Second}} {
		c := newCore()
		c.Policy.StepTimeout, c.Policy.JobTimeout = timeouts[0], timeouts[1]
		st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerRunning), hcp.Command{Verb: hcp.VerbStop})
		if x := explainAt(st, t0); !x.Deadline.Equal(t0.Add(15*time.Second)) || !strings.Contains(x.Summary, "times out in 15s") {
			t.Errorf("step and job timeouts %v: deadline %v, summary %q", timeouts, x.Deadline, x.Summary)
		}
		st.Jobs[0].Phase, st.Jobs[0].UndoDeadline = hcp.PhaseUndo, t0.Add(time.Minute)
		if x := explainAt(st, t0); !x.Deadline.Equal(t0.Add(time.Minute)) {
			t.Errorf("deadline of the rollback: %v", x.Deadline)
		}
		frozen := Explain(Sight{State: st, Now: t0.Add(time.Hour),
			Outlook: provider.Outlook{IsGoverned: true, HeldBy: &hcp.HeldBy{Kind: hcp.HoldFreeze, Since: t0}}})
		if !strings.Contains(frozen.Summary, "times out in 1m0s") {
			t.Errorf("a freeze pauses the deadline, but the summary is %q", frozen.Summary)
		}
	}
}

// CP10: the hint of a failed job said that HCP retries it.
func TestFailedJobPromisesNoRetry(t *testing.T) {
	unreachable := hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "no response")
	for _, err := range []*hcp.Error{unreachable, hcp.Errorf(hcp.CodeProviderTimeout, "timeout", "no response"),
		hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "no response"), drivers.StorageOffline("local", "", nil)} {
		c := newCore()
		st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerRunning), hcp.Command{Verb: hcp.VerbStop})
		st = failAttempt(c, st, err, t0.Add(c.Policy.StepTimeout))
		for _, fault := range []*hcp.Fault{st.Last.Error, st.Last.Current().Error, st.VM.LastJob.Error} {
			if strings.Contains(fault.Hint, "retr") {
				t.Errorf("hint after %s: %q", err.Reason, fault.Hint)
			}
		}
	}
}

// CP10: explain showed the cause of the last failed attempt of a job that then succeeded.
func TestExplainOmitsTheCauseOfASuccessfulJob(t *testing.T) {
	c := newCore()
	st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerRunning), hcp.Command{Verb: hcp.VerbStop})
	st = failAttempt(c, st, hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "no response").WithCause(errors.New("refused")), t0)
	if cause := explainAt(st, t0).Cause; cause != "refused" {
		t.Errorf("cause while waiting: %q", cause)
	}
	for st = c.Hurry(st, t0).State; len(st.Jobs) > 0; {
		st = run(t, c, st)
	}
	ofVM, ofJob := explainAt(st, t0), hcp.ExplainEnded(*st.Last, hcp.Known{VM: st.VM})
	if st.Last.State != hcp.JobSucceeded || ofVM.Cause != "" || ofJob.Cause != "" {
		t.Errorf("job %s; cause of the VM %q and of the job %q", st.Last.State, ofVM.Cause, ofJob.Cause)
	}
}
