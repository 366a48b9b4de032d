package provider

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// storeHalted keeps in the cluster's record how many VMs are missing, or should run but do not, so that the system
// status does not have to read every VM.
func (a *Actor) storeHalted(s sweep, at layout) {
	var stopped, ioErrors, haErrors, missing hcp.VMSample
	for id, k := range s.known {
		if k.VM.Lifecycle == hcp.LifecycleActive && isKnownMissing(k.VM) {
			missing.Add(id)
		}
	}
	for _, o := range s.seen {
		switch vm := s.known[o.VM].VM; {
		case !at.isOwn(vm, o.Ref):
		case o.HAFailed:
			haErrors.Add(vm.ID)
		case o.IOError:
			ioErrors.Add(vm.ID)
		case o.Power == hcp.PowerStopped && vm.Power == hcp.PowerStopped && vm.DriftsPower():
			stopped.Add(vm.ID)
		}
	}
	old := a.cluster
	if a.isShut || old.Deleted || stopped == old.Stopped && ioErrors == old.IOErrors && haErrors == old.HAErrors && missing == old.Missing {
		return
	}
	a.commit(persistence.Commit{}, func(c *hcp.Cluster) {
		c.Stopped, c.IOErrors, c.HAErrors, c.Missing = stopped, ioErrors, haErrors, missing
	}, nil)
}
