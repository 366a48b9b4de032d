package steps

import (
	"context"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const aimHASet hcp.Aim = "ha_set"

func setHAJob() saga.Definition {
	return saga.Definition{Kind: hcp.JobSetHA, Steps: []saga.Step{{Name: "set_ha", Do: setHA, Cancellable: true}}}
}

func setHA(ctx context.Context, in saga.Input) saga.Result {
	h, can := drivers.As[drivers.HASetter](in.Driver)
	switch {
	case !can:
		return lacks(hcp.CapHA)
	case in.VM.Ref == nil:
		return noMachine()
	}
	unchanged := hcp.Errorf(hcp.CodeVerificationFailed, "unchanged", "the hypervisor reported success, but the VM's HA setting is unchanged")
	res := repeatUntil(ctx, in, aimHASet, drivers.NoteAlreadyThere, func() (drivers.Task, error) {
		return h.SetHA(ctx, in.Token, *in.VM.Ref, in.Job.Params.HA)
	}, unchanged)
	if res.Outcome != saga.Done {
		return res
	}
	switch obs, failed, ok := ours(ctx, in); {
	case !ok:
		return failed
	case obs.HAManaged == in.Job.Params.HA:
		return res.With(seen(in, obs))
	case in.Round < verifyRounds:
		return saga.Repeat(pause(in.Round))
	}
	return saga.Result{Outcome: saga.Failed, NoRetry: true, Err: unchanged}
}
