package steps

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// noMachine is the answer of a power verb on a VM without a machine.
func noMachine() saga.Result {
	return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: hcp.Errorf(hcp.CodeConflict, "missing",
		"the VM no longer exists on the hypervisor").WithHint("refresh the VM, and delete it if it is permanently gone from the hypervisor")}
}

func start(ctx context.Context, in saga.Input) saga.Result {
	if in.VM.Ref == nil {
		return noMachine()
	}
	if res, settled := follow(ctx, in); settled {
		return res
	}
	if res := awaitFirewall(ctx, in); res.Outcome != saga.Done {
		return res
	}
	task, err := in.Driver.Start(ctx, in.Token, *in.VM.Ref)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return noMachine()
	}
	return await(task, err)
}

func verifyRunning(ctx context.Context, in saga.Input) saga.Result {
	return verifyPower(ctx, in, hcp.PowerRunning)
}

// verifyPower reads the machine until it is in the wished power, or patience ends.
func verifyPower(ctx context.Context, in saga.Input, want hcp.Power) saga.Result {
	if in.VM.Ref == nil {
		return noMachine()
	}
	obs, err := in.Driver.Get(ctx, *in.VM.Ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: hcp.Errorf(hcp.CodeVerificationFailed, "missing",
			"the hypervisor reported success, but the VM does not exist there")}
	case err != nil:
		return saga.Fail(err)
	case !obs.Marked(in.VM.ID):
		return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: foreign()}
	case obs.Power == want:
		return saga.Finish("").With(seen(in, obs))
	case !in.Step.StartedAt.IsZero() && in.Now().Sub(in.Step.StartedAt) >= patienceFrom(in, in.Step.StartedAt):
		return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: hcp.Errorf(hcp.CodeVerificationFailed, "wrong_power",
			"the hypervisor reported success, but the VM is %s instead of %s", obs.Power, want)}.With(seen(in, obs))
	}
	if in.Round >= verifyRounds {
		return saga.Repeat(min(10*time.Second, patienceFrom(in, in.Step.StartedAt)/4))
	}
	return saga.Repeat(pause(in.Round))
}

// forceOff cuts the power. A machine that is not there is as good as off: this is
// the first step of a delete, too.
func forceOff(ctx context.Context, in saga.Input) saga.Result {
	isDelete := in.Job.Kind == hcp.JobDelete || in.Job.Phase == hcp.PhaseUndo
	if in.VM.Ref == nil {
		if isDelete {
			return saga.Finish(drivers.NoteAlreadyAbsent)
		}
		return noMachine()
	}
	obs, err := in.Driver.Get(ctx, *in.VM.Ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound) && isDelete:
		return saga.Finish(drivers.NoteAlreadyAbsent)
	case hcp.IsCode(err, hcp.CodeNotFound):
		return noMachine()
	case err != nil:
		return saga.Fail(err)
	case !obs.Marked(in.VM.ID) && isDelete:
		return saga.Finish("") // a stranger sits there; the delete step sorts it out
	case obs.Power == hcp.PowerStopped && in.Round == 0 && in.Token.Attempt == 1:
		return saga.Finish(drivers.NoteAlreadyStopped).With(seen(in, obs))
	case obs.Power == hcp.PowerStopped:
		return saga.Finish("").With(seen(in, obs))
	}
	res := cutPower(ctx, in, *in.VM.Ref, obs)
	if res.NoRetry {
		return res.With(seen(in, obs))
	}
	return res
}

// cutPower goes one step towards a machine that is off; obs shows that it is not.
func cutPower(ctx context.Context, in saga.Input, ref hcp.ProviderRef, obs drivers.Observation) saga.Result {
	return pursue(ctx, in, hcp.AimOff, func() (drivers.Task, error) { return in.Driver.Stop(ctx, in.Token, ref, hcp.StopForce) },
		func(said time.Duration) *hcp.Error {
			return hcp.Errorf(hcp.CodeVerificationFailed, "wrong_power", "the hypervisor reported the stop as complete %s ago, but the VM is %s", said, obs.Power)
		})
}

// read looks at the machine and changes nothing.
func read(ctx context.Context, in saga.Input) saga.Result {
	if in.VM.Ref == nil {
		return saga.Finish("no_machine")
	}
	obs, err := in.Driver.Get(ctx, *in.VM.Ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound) && in.VM.Rebuilding != nil: // A failed rebuild has not created it yet.
		return saga.Finish("no_machine")
	case hcp.IsCode(err, hcp.CodeNotFound):
		return missingMachine(ctx, in)
	case err != nil:
		return saga.Fail(err)
	case !obs.Marked(in.VM.ID):
		return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: foreign()}
	}
	return withVolumes(ctx, in, saga.Finish("").With(seen(in, obs)))
}
