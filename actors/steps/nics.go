package steps

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func nicJobs() []saga.Definition {
	return []saga.Definition{
		{Kind: hcp.JobAddNIC, Steps: []saga.Step{
			{Name: "add", Do: sequence(afterPorts(addNIC), awaitFirewall), Undo: undoAddNIC, Cancellable: true},
		}},
		{Kind: hcp.JobRemoveNIC, Steps: []saga.Step{{Name: "remove", Do: sequence(removeNIC, forgetAddresses)}}},
	}
}

func addNIC(ctx context.Context, in saga.Input) saga.Result {
	return changeNIC(in, "added", func(m drivers.NICManager, nic hcp.NIC, spec drivers.Spec) saga.Result {
		return repeatUntil(ctx, in, hcp.AimAttached, drivers.NoteAlreadyThere, func() (drivers.Task, error) {
			return m.AddNIC(ctx, in.Token, *in.VM.Ref, nic, spec)
		}, hcp.Errorf(hcp.CodeVerificationFailed, "unchanged", "the hypervisor reported success, but the VM does not have the NIC"))
	})
}

func undoAddNIC(ctx context.Context, in saga.Input) saga.Result {
	if wait, over := settled(ctx, in, hcp.AimAttached); !over {
		return wait
	}
	return removeNIC(ctx, in)
}

func removeNIC(ctx context.Context, in saga.Input) saga.Result {
	return changeNIC(in, "removed", func(m drivers.NICManager, nic hcp.NIC, spec drivers.Spec) saga.Result {
		spec.SetNICs(slices.DeleteFunc(slices.Clone(spec.NICs), func(n hcp.NIC) bool { return n.MAC == nic.MAC }))
		return repeatUntil(ctx, in, hcp.AimDetached, drivers.NoteAlreadyAbsent, func() (drivers.Task, error) {
			return m.RemoveNIC(ctx, in.Token, *in.VM.Ref, nic, spec)
		}, hcp.Errorf(hcp.CodeVerificationFailed, "unchanged", "the hypervisor reported success, but the VM still has the NIC"))
	})
}

// forgetAddresses reads the VM again, and waits briefly until the store has dropped the addresses that it no longer
// has. It never fails, because the NIC is gone and the next inventory scan does the same.
func forgetAddresses(ctx context.Context, in saga.Input) saga.Result {
	stored, err := in.Stored(ctx)
	if err != nil || stored.Observed == nil || len(stored.Observed.Addresses) == 0 {
		return saga.Finish("")
	}
	obs, err := in.Driver.Get(ctx, *in.VM.Ref)
	if err != nil || !obs.Marked(in.VM.ID) || obs.Power != hcp.PowerRunning {
		return saga.Finish("")
	}
	const patienceRounds = 6
	res := saga.Finish("")
	isGone := func(a hcp.Address) bool { return !slices.Contains(obs.Addresses, a) }
	if slices.ContainsFunc(stored.Observed.Addresses, isGone) && in.Round < patienceRounds {
		res = saga.Repeat(pause(in.Round))
	}
	return res.With(saga.Change{Observed: &obs})
}

func changeNIC(in saga.Input, done string, change func(drivers.NICManager, hcp.NIC, drivers.Spec) saga.Result) saga.Result {
	m, is := drivers.As[drivers.NICManager](in.Driver)
	if !is {
		return lacks(hcp.CapNICs)
	}
	if in.VM.Ref == nil {
		return noMachine()
	}
	spec, err := in.Spec()
	if err != nil {
		return saga.Fail(err)
	}
	res := change(m, in.Job.Params.NIC.NIC, spec)
	if res.Outcome == saga.Failed && isNotStopped(res.Err) {
		res.NoRetry = true
		res.Err = hcp.Errorf(hcp.CodeConflict, "not_stopped", "the NIC cannot be %s while this VM is running; stop the VM first", done).WithCause(res.Err)
	}
	return res
}
