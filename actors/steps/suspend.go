package steps

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func pauseMachine(ctx context.Context, in saga.Input) saga.Result {
	p, is := drivers.As[drivers.Pauser](in.Driver)
	if !is {
		return lacks(hcp.CapPause)
	}
	return holdAt(ctx, in, hcp.PowerPaused, hcp.AimPaused, p.Pause)
}

func suspendMachine(ctx context.Context, in saga.Input) saga.Result {
	s, is := drivers.As[drivers.Suspender](in.Driver)
	if !is {
		return lacks(hcp.CapSuspend)
	}
	return holdAt(ctx, in, hcp.PowerSuspended, hcp.AimSuspended, s.Suspend)
}

// resumeMachine lets one run on, whichever way it was held.
func resumeMachine(ctx context.Context, in saga.Input) saga.Result {
	if res := awaitFirewallOnce(ctx, in); res.Outcome != saga.Done {
		return res
	}
	if p, is := drivers.As[drivers.Pauser](in.Driver); is {
		return holdAt(ctx, in, hcp.PowerRunning, hcp.AimResumed, p.Resume)
	}
	if s, is := drivers.As[drivers.Suspender](in.Driver); is {
		return holdAt(ctx, in, hcp.PowerRunning, hcp.AimResumed, s.Resume)
	}
	return lacks(hcp.CapSuspend)
}

// holdAt brings the machine to that power, and has seen it there.
func holdAt(ctx context.Context, in saga.Input, want hcp.Power, aim hcp.Aim, ask func(context.Context, drivers.Token, hcp.ProviderRef) (drivers.Task, error)) saga.Result {
	obs, res, ok := ours(ctx, in)
	if !ok {
		return res
	}
	if obs.Power == want {
		return saga.Finish("").With(seen(in, obs))
	}
	return pursue(ctx, in, aim, func() (drivers.Task, error) { return ask(ctx, in.Token, *in.VM.Ref) }, func(said time.Duration) *hcp.Error {
		return hcp.Errorf(hcp.CodeVerificationFailed, "wrong_power", "the hypervisor reported %s ago that the VM is %s, but it is %s", said, want, obs.Power)
	})
}
