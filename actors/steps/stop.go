package steps

import (
	"context"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// stop asks the guest to shut down until it is off or the caller's time is over,
// or cuts the power at once. It holds no goroutine while it waits: each round is
// a run of its own, and a restart goes on with the time that remains.
//
// What counts is the machine. The task of a request may run as long as the guest
// takes: it is asked after only where another request would be due.
func stop(ctx context.Context, in saga.Input) saga.Result {
	if in.Job.Params.StopMode == hcp.StopForce {
		return forceOff(ctx, in)
	}
	if in.VM.Ref == nil {
		return noMachine()
	}
	ctx = drivers.AsLastResort(ctx)
	timeout := in.Job.Params.StopTimeout
	if timeout <= 0 {
		timeout = DefaultStopTimeout
	}
	end := in.Step.StartedAt.Add(timeout)
	if in.Job.Params.StopAnyway {
		switch obs, err := in.Driver.Get(ctx, *in.VM.Ref); {
		case hcp.IsCode(err, hcp.CodeNotFound):
			return noMachine()
		case err != nil:
			return saga.Fail(err)
		case obs.Power == hcp.PowerPaused || obs.Power == hcp.PowerSuspended:
			return forceOff(ctx, in) // it cannot hear a request, and some hypervisors refuse to pass one on
		}
	}
	isTimeUp := !in.Now().Before(end)
	asked := taskFor(in, hcp.AimShutdown)
	isDue := in.Round%resendEvery == 0 && !isTimeUp
	terms := drivers.Shutdown{Timeout: end.Sub(in.Now())}
	if asked != nil && asked.Op == drivers.OpShutdownOrPowerOff {
		// The guest gets the whole timeout, however late the request is delivered.
		terms = drivers.Shutdown{Timeout: timeout, MayPowerOff: true}
		isTimeUp = !in.Now().Before(end.Add(timeout + patience))
	}
	note := ""
	if (asked == nil || asked.ID == "") && isDue {
		task, err := in.Driver.Stop(drivers.WithShutdown(ctx, terms), in.Token, *in.VM.Ref, hcp.StopGraceful)
		switch {
		case hcp.IsCode(err, hcp.CodeNotFound):
			return noMachine()
		case err != nil:
			return until(end, saga.Fail(err))
		case !task.Done:
			res := journal(task.Ref, hcp.AimShutdown, time.Time{})
			if task.Ref.Op == drivers.OpShutdownOrPowerOff && !terms.MayPowerOff {
				res.Trail = fmt.Sprintf("the hypervisor's high availability (HA) manager will power the VM off if the guest "+
					"does not shut down within %s; cancelling the job does not prevent this", timeout)
			}
			return res
		case task.Note == drivers.NoteAlreadyStopped && in.Round == 0 && in.Token.Attempt == 1:
			note = task.Note
		}
	}
	res := offNow(ctx, in, note)
	switch {
	case res.Outcome == saga.Done && terms.MayPowerOff:
		return reportPowerOff(ctx, in, *asked, end, res)
	case res.Outcome != saga.Again:
		return until(end, res)
	case isTimeUp && in.Job.Params.StopAnyway:
		return forceOff(ctx, in)
	case isTimeUp && terms.MayPowerOff:
		return saga.Result{Outcome: saga.Failed, NoRetry: true, TaskOver: true, Err: hcp.Errorf(hcp.CodeProviderTimeout, "stop_timeout",
			"the hypervisor's high availability (HA) manager has not stopped the VM, and may still power it off").
			WithHint("ask the operator to check the HA manager")}
	case isTimeUp:
		return notShutDown(ctx, in, asked, timeout)
	case asked != nil && isDue && in.Round > 0:
		return until(end, askedBefore(ctx, in, *asked, res))
	}
	return res
}

// reportPowerOff adds to a finished stop whether the hypervisor had to power the VM off.
func reportPowerOff(ctx context.Context, in saga.Input, asked hcp.TaskRef, end time.Time, done saga.Result) saga.Result {
	status, err := in.Driver.Poll(ctx, asked)
	switch {
	case err != nil:
		return saga.Fail(err)
	case status.State == drivers.TaskRunning && in.Round < verifyRounds:
		return saga.Repeat(pause(in.Round))
	case status.Note == hcp.NoteForcedOff:
		done.Note, done.Trail = status.Note, "the guest did not shut down, so the hypervisor powered the VM off"
	case status.State != drivers.TaskDone && !in.Now().Before(end):
		done.Trail = "the VM stopped after the timeout, so the hypervisor may have powered it off"
	}
	return done
}

// resendEvery is how many rounds pass between two requests to the guest: with
// the pauses below about every three seconds. One that comes before the guest
// listens is lost without a word.
const resendEvery = 6

// askedBefore sees what became of the last request: while it runs another would only
// be in its way, and a hypervisor that could not pass it on says why.
func askedBefore(ctx context.Context, in saga.Input, asked hcp.TaskRef, wait saga.Result) saga.Result {
	status, err := in.Driver.Poll(ctx, asked)
	switch {
	case err != nil:
		return saga.Fail(err)
	case status.State == drivers.TaskRunning:
		return wait
	case status.State == drivers.TaskFailed && hcp.IsCode(status.Err, hcp.CodeProviderUnavailable):
		return failedTask(status)
	}
	return saga.Result{Outcome: saga.Journal} // it is over: the next round asks again
}

// notShutDown says what is known of why the guest runs on.
func notShutDown(ctx context.Context, in saga.Input, asked *hcp.TaskRef, timeout time.Duration) saga.Result {
	e := hcp.Errorf(hcp.CodeProviderTimeout, "stop_timeout", "the guest did not shut down within %s", timeout).
		WithHint("force the stop, or use a longer timeout")
	var why *hcp.Error
	if asked != nil {
		if status, err := in.Driver.Poll(ctx, *asked); err == nil && status.State == drivers.TaskFailed {
			why = status.Err
		}
	} else if f := in.Step.Error; f != nil {
		why = hcp.Errorf(f.Code, f.Reason, "%s", f.Message)
	}
	if why != nil && why.Code == hcp.CodeProviderUnavailable {
		e = hcp.Errorf(hcp.CodeProviderTimeout, "stop_timeout", "the shutdown request could not be sent to the guest within %s: %s", timeout, why.Message).
			WithHint("stop the VM again when the hypervisor's current operation on it has finished")
	}
	if why != nil {
		e = e.WithCause(why)
	}
	return saga.Result{Outcome: saga.Failed, NoRetry: true, TaskOver: true, Err: e}
}

// until makes the next try after a failure come in time for the caller's end.
func until(end time.Time, res saga.Result) saga.Result {
	if res.Outcome == saga.Failed {
		res.Latest = end
	}
	return res
}

// offNow reads whether the machine is off.
func offNow(ctx context.Context, in saga.Input, note string) saga.Result {
	obs, err := in.Driver.Get(ctx, *in.VM.Ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return noMachine()
	case err != nil:
		return saga.Fail(err)
	case obs.Power == hcp.PowerStopped:
		return saga.Finish(note).With(seen(in, obs))
	}
	return saga.Repeat(min(pause(in.Round), 500*time.Millisecond))
}
