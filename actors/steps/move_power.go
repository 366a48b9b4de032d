package steps

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const aimRestarted hcp.Aim = "restarted"

// unlessGone skips an action if the VM no longer exists. A running VM that has only lost its marker is not gone.
func unlessGone(action saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		if in.VM.Ref == nil {
			return saga.Finish(drivers.NoteAlreadyAbsent)
		}
		switch obs, err := in.Driver.Get(ctx, *in.VM.Ref); {
		case hcp.IsCode(err, hcp.CodeNotFound), err == nil && !obs.Marked(in.VM.ID) && (obs.VM != "" || obs.Power == hcp.PowerStopped):
			return saga.Finish(drivers.NoteAlreadyAbsent)
		case err != nil:
			return saga.Fail(err)
		}
		return action(ctx, in)
	}
}

func retire(ctx context.Context, in saga.Input) saga.Result { return setRetired(ctx, in, true) }

func retireTarget(ctx context.Context, in saga.Input) saga.Result {
	res := retire(ctx, in)
	if res.Outcome == saga.Failed && res.Err.Reason == "missing" {
		return notCreated()
	}
	return res
}

// unretire leaves a VM alone that runs and has no mark, because drivers change the mark only while it is stopped.
func unretire(ctx context.Context, in saga.Input) saga.Result {
	obs, res, ok := ours(ctx, in)
	switch {
	case !ok:
		return res
	case obs.Power == hcp.PowerStopped:
	case obs.Retired: // Somebody has started it on the hypervisor.
		return cutPower(ctx, in, *in.VM.Ref, obs)
	default:
		return saga.Finish("")
	}
	return setRetired(ctx, in, false)
}

// setRetired asks until the driver has nothing left to change.
func setRetired(ctx context.Context, in saga.Input, isRetired bool) saga.Result {
	retirer, is := drivers.As[drivers.Retirer](in.Driver)
	if !is {
		return lacks(hcp.CapDiskExport)
	}
	if res, settled := follow(ctx, in); settled && res.Outcome != saga.Done {
		return res
	}
	task, err := retirer.SetRetired(ctx, in.Token, *in.VM.Ref, isRetired)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return noMachine()
	case err != nil:
		return saga.Fail(err)
	case task.Done && task.Note == drivers.NoteAlreadyThere:
		return saga.Finish("")
	case in.Step.TaskCount >= maxConfigureCalls, in.Step.Task == nil && in.Round >= verifyRounds:
		return never(hcp.CodeVerificationFailed, "not_configured", "the hypervisor reported success, but the VM's configuration is unchanged")
	case !task.Done:
		return await(task, nil)
	case in.Step.Task != nil:
		return saga.Result{Outcome: saga.Journal} // This resets Round, which has counted the polls of the task.
	case in.Round == 0:
		return saga.Repeat(0)
	}
	return saga.Repeat(pause(in.Round))
}

// verifyRetired fails if somebody has started the VM or removed its mark, because its disks may then have changed.
func verifyRetired(ctx context.Context, in saga.Input) saga.Result {
	obs, res, ok := ours(ctx, in)
	switch {
	case !ok:
		return res
	case obs.Power != hcp.PowerStopped || !obs.Retired:
		return never(hcp.CodeConflict, "changed_meanwhile", "the VM was started or changed outside HCP while it was being moved")
	}
	return saga.Finish("")
}

// keepOff powers a VM off and retires it.
func keepOff(ctx context.Context, in saga.Input) saga.Result {
	return unlessGone(sequence(forceOff, retire))(ctx, in)
}

// keepCounterpartOff does not wait for an unreachable cluster. HCP retires a counterpart before the VM can start, so
// it runs only if an administrator has started it, and the next inventory scan finds that.
func keepCounterpartOff(ctx context.Context, in saga.Input) saga.Result {
	res := saga.AtCounterpart(keepOff)(ctx, in)
	if res.Outcome == saga.Failed && in.Step.Task == nil &&
		(res.Err.Code == hcp.CodeProviderUnavailable && res.Err.Reason != "busy" || res.Err.Code == hcp.CodeProviderTimeout) {
		return saga.Finish("")
	}
	return res
}

// retireCounterpart spares the last copy of a VM that has not been deleted. After a restore of the store, that copy
// may be the one that a rollback has started.
func retireCounterpart(ctx context.Context, in saga.Input) saga.Result {
	if in.VM.Ref == nil {
		return keepCounterpartOff(ctx, in)
	}
	return unlessGone(keepCounterpartOff)(ctx, in)
}

// undoStart lets a start that may still be under way finish before it powers the VM off.
func undoStart(ctx context.Context, in saga.Input) saga.Result {
	if res, isOver := settled(ctx, in, ""); !isOver {
		return res
	}
	return forceOff(ctx, in)
}

// restart starts a VM again that the job has stopped, unless it is being deleted.
func restart(ctx context.Context, in saga.Input) saga.Result {
	if !in.Job.Params.StartAfter || in.VM.Lifecycle != hcp.LifecycleActive {
		return saga.Finish("")
	}
	obs, res, ok := ours(ctx, in)
	isAsked := taskFor(in, aimRestarted) != nil
	switch {
	case !ok:
		return res
	case obs.Power != hcp.PowerStopped && !isAsked && mayStillStop(in):
		return saga.Repeat(pause(in.Round))
	case obs.Power != hcp.PowerStopped:
		return saga.Finish("").With(seen(in, obs))
	}
	if res := awaitFirewall(ctx, in); res.Outcome != saga.Done {
		return res
	}
	res = pursue(ctx, in, aimRestarted, func() (drivers.Task, error) { return in.Driver.Start(ctx, in.Token, *in.VM.Ref) },
		func(said time.Duration) *hcp.Error {
			return hcp.Errorf(hcp.CodeVerificationFailed, "wrong_power", "the hypervisor reported the start as complete %s ago, but the VM is stopped", said)
		})
	if res.Outcome == saga.Again && !isAsked {
		return saidDone(in, aimRestarted, time.Time{})
	}
	return res
}

// mayStillStop reports whether an interrupted stop can still take effect, because the guest is shutting down.
func mayStillStop(in saga.Input) bool {
	if f := in.Job.Error; f != nil && slices.Contains([]string{hcp.ReasonKeyMissing, "key_disabled"}, f.Reason) {
		return false // The driver has refused to send the request.
	}
	end := in.Step.StartedAt.Add(cmp.Or(in.Job.Params.StopTimeout, DefaultStopTimeout))
	return in.Step.Ended.State != hcp.StepSucceeded && in.Now().Before(end)
}
