package steps

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// securityGroupJob has no undo. The commit that accepts it stores the groups, and whoever syncs the VM next applies them.
func securityGroupJob() saga.Definition {
	return saga.Definition{Kind: hcp.JobSetSecurityGroups, Steps: []saga.Step{{Name: "sync", Do: syncSecurityGroups, Cancellable: true}}}
}

func syncSecurityGroups(ctx context.Context, in saga.Input) saga.Result {
	res := syncPorts(ctx, in)
	if res.Err != nil && res.Err.Reason == hcp.ReasonNetworkProvider && res.Err.Details["vm_id"] == nil { // That one names a firewall.
		res.Err = hcp.Errorf(res.Err.Code, res.Err.Reason, "the security groups are saved but not yet in force, because the network provider is unavailable").
			WithHint("HCP applies them as soon as the provider responds").WithCause(res.Err.Err)
	}
	return res
}

// afterPorts runs an action once the VM's ports and their rules are in force. It syncs before the action's first
// provider task only, so that an outage does not delay what is under way.
func afterPorts(action saga.Action) saga.Action {
	return func(ctx context.Context, in saga.Input) saga.Result {
		note := in.Step.Note
		if in.Step.Task == nil && changesPorts(in) {
			synced := syncPorts(ctx, in)
			if synced.Outcome != saga.Done {
				return synced
			}
			note = synced.Note
		}
		res := action(ctx, in)
		if note == hcp.NoteUnconfirmed && res.Outcome != saga.Failed {
			res.Note = note
		}
		return res
	}
}

// changesPorts reports whether the job creates a port, or removes one because its NIC has moved to a VLAN.
func changesPorts(in saga.Input) bool {
	isPort := func(n hcp.NIC) bool { return n.On == hcp.OnOVN }
	switch {
	case in.Job.Params.NIC != nil:
		return isPort(in.Job.Params.NIC.NIC) || in.VM.HasFirewall()
	case in.Job.Kind.IsMove() && in.VM.Counterpart != nil:
		return slices.ContainsFunc(in.VM.NICs, isPort) != slices.ContainsFunc(in.VM.Counterpart.NICs, isPort)
	}
	return slices.ContainsFunc(in.VM.NICs, isPort) || in.VM.HasFirewall()
}

func syncPorts(ctx context.Context, in saga.Input) saga.Result {
	if !in.VM.IsOnSubnet() {
		return saga.Finish("")
	}
	switch isDone, err := in.SyncPorts(ctx); {
	case err != nil:
		return saga.Fail(err)
	case !isDone: // The end of the sync shortens this pause, so it only delays a cancel.
		return saga.Repeat(time.Second)
	case in.PortsNote != nil:
		return saga.Finish(in.PortsNote())
	}
	return saga.Finish("")
}

// awaitFirewallOnce is awaitFirewall before a step's first provider task, so that it never fails what is under way.
func awaitFirewallOnce(ctx context.Context, in saga.Input) saga.Result {
	if in.Step.Task != nil {
		return saga.Finish("")
	}
	return awaitFirewall(ctx, in)
}

// awaitFirewall is done once the hypervisor filters the VM where it is now, and has connected its NICs.
func awaitFirewall(ctx context.Context, in saga.Input) saga.Result {
	if !in.VM.HasFirewall() {
		return saga.Finish("")
	}
	setter, is := drivers.As[drivers.FirewallSetter](in.Driver)
	if !is || in.ApplyFirewall == nil {
		return lacks(hcp.CapSecurityGroups)
	}
	switch wait, err := in.ApplyFirewall(ctx, in.VM.Cluster, in.VM.ID, setter); {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return noMachine()
	case err != nil:
		return saga.Fail(err)
	case wait > 0:
		return saga.Repeat(wait)
	}
	return saga.Finish("")
}
