package vm

import "github.com/lotuscloud/hcp/domain/hcp"

// known is the VM as a tenant sees it in this turn.
func (t *turn) known() hcp.Known {
	k := hcp.Known{VM: t.vm}
	if t.isUnreachable {
		k.Reachability = &hcp.Reachability{}
	}
	return k
}

// failedUnreachable reports whether the job failed because its cluster or host did not respond.
func failedUnreachable(job hcp.Job) bool {
	e := job.Error
	return e != nil && e.Code == hcp.CodeProviderUnavailable && (e.Reason == "unreachable" || e.Reason == "breaker_open")
}

// maskStates keeps this turn's events from presenting the last known power state as the current one. A power
// state that changed in this turn was just read from the hypervisor.
func (t *turn) maskStates() {
	if !t.isUnreachable || t.vm.Power != t.old.Power {
		return
	}
	for i := range t.Commit.Events {
		data := &t.Commit.Events[i].Data
		for _, state := range []*hcp.State{&data.OldState, &data.NewState} {
			if *state == hcp.State(t.old.Power) {
				*state = hcp.StateUnknown
			}
		}
	}
}
