package provider

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// lostHostOf is the host on which the VM was seen last, when that does not answer while
// the cluster does.
func (a *Actor) lostHostOf(vm hcp.VMID) string {
	o, ok := a.fresh[vm]
	if !ok {
		o = a.stored[vm]
	}
	if a.reach.Reachable && o.Host != "" && slices.Contains(a.reach.Unreached, o.Host) {
		return o.Host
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
