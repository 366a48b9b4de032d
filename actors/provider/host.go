package provider

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// lostHostOf is the host on which the VM was seen last, when that does not answer while
// the cluster does.
func (a *Actor) lostHostOf(vm hcp.VMID) string {
	o, ok := a.lastObserved(vm)
	if ok && a.reach.Reachable && slices.Contains(a.reach.Unreached, o.host.Value()) {
		return o.host.Value()
	}
	return ""
}

// refusesForLostHost lets only one piece of work at a time try the unreachable hosts. A call
// to such a host can hang until its timeout, and many of them would fill every concurrency slot.
func (a *Actor) refusesForLostHost(w queued) bool {
	host := a.lostHostOf(w.VM)
	if host == "" || a.triesLostHost == "" {
		return false
	}
	go w.Refused(drivers.HostUnreachable(host, nil))
	return true
}

// hasHostReturned reports whether a host that was unreachable before responds now.
func hasHostReturned(before, now hcp.Reachability) bool {
	return slices.ContainsFunc(before.Unreached, func(host string) bool { return !slices.Contains(now.Unreached, host) })
}
