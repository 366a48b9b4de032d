package provider

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// NextRun returns a VM's LastRun after an observation of its machine. The VM's actor stores it in the
// commit that stores the power state, so every inventory scan repeats a notice that was dropped or
// lost in a crash. It returns last itself for another reading of the same boot.
func NextRun(last hcp.LastRun, o drivers.Observation) hcp.LastRun {
	isSameHost := last != hcp.LastRun{} && last.Host == o.Ref.Host
	switch {
	case o.HAManaged:
	case o.Power == hcp.PowerUnknown, o.IOError: // Nobody chose to pause it, and a reboot is a common cure.
		return last
	case o.Power == hcp.PowerRunning:
		if isSameHost && !last.Interrupted && !o.HostBoot.Follows(last.Boot) && !last.Boot.Follows(o.HostBoot) {
			return last
		}
		if o.HostBoot != (hcp.HostBoot{}) {
			return hcp.LastRun{Host: o.Ref.Host, Boot: o.HostBoot}
		}
	case o.Power != hcp.PowerStopped:
	case last.Interrupted, isSameHost && o.HostBoot.Follows(last.Boot):
		last.Interrupted = true
		return last
	case isSameHost && o.StoppedByHost: // The host is still going down.
		return last
	case isSameHost && o.HostBoot == (hcp.HostBoot{}): // A host that has just booted may not tell yet.
		return last
	}
	return hcp.LastRun{}
}

// HasCrashed reports whether an observation shows a crash that the VM's record does not know yet. The hypervisor keeps
// reporting a crash until the next start, and each one counts once.
func HasCrashed(vm hcp.VM, o drivers.Observation) bool {
	return o.Crashed && (vm.Power == hcp.PowerRunning || vm.Power == hcp.PowerPaused)
}

// RunAfter is NextRun, and also counts a crash as an interruption.
func RunAfter(vm hcp.VM, o drivers.Observation) hcp.LastRun {
	if HasCrashed(vm, o) && !o.HAManaged {
		return hcp.LastRun{Host: o.Ref.Host, Boot: o.HostBoot, Interrupted: true, Crashed: true}
	}
	return NextRun(vm.LastRun, o)
}

// mayRestart reports whether nothing holds back the automatic restart of a VM on a host. No job is
// created before that, because it would reach its deadline during a long maintenance.
func (a *Actor) mayRestart(vm hcp.VM, host string) bool {
	// The stored hosts are current only after a probe, and once its result is committed.
	if !a.reach.Reachable || len(a.commits) > 0 || a.cluster.Info == nil || a.cluster.Maintenance {
		return false
	}
	inMaintenance := func(h hcp.Host) bool { return h.Name == host && h.Maintenance }
	start := class{project: vm.Project, kind: hcp.JobStart, mutates: true}
	return a.freezeOf(start) == nil && a.heldByLook(start) == nil && !slices.ContainsFunc(a.cluster.Info.Hosts, inMaintenance)
}
