package provider

import (
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// removedHosts were taken out of the cluster with VMs on them. They are in no probe, so nothing else would doubt what was
// last seen of those VMs. A probe adds such a host at once, and inventory scans correct the list.
type removedHosts struct {
	names     []string
	changedAt time.Time
}

func isListed(info *hcp.ClusterInfo, host string) bool {
	return slices.ContainsFunc(info.Hosts, func(h hcp.Host) bool { return h.Name == host })
}

// removedAfter returns the cluster's removed hosts once a probe has found info.
func (a *Actor) removedAfter(info *hcp.ClusterInfo) []string {
	removed := slices.Clone(a.removed.names)
	if before := a.cluster.Info; before != nil && len(info.Hosts) > 0 {
		for _, h := range before.Hosts {
			if !isListed(info, h.Name) && a.hasVMsOn(h.Name) {
				removed = append(removed, h.Name)
			}
		}
	}
	slices.Sort(removed)
	return slices.DeleteFunc(slices.Compact(removed), func(host string) bool { return isListed(info, host) })
}

func (a *Actor) hasVMsOn(host string) bool {
	for _, o := range a.stored {
		if o.host.Value() == host {
			return true
		}
	}
	for _, o := range a.fresh {
		if o.Host == host {
			return true
		}
	}
	return false
}

// storeRemovedHosts keeps the unlisted hosts of the VMs that a scan has neither seen nor proven to be missing.
func (a *Actor) storeRemovedHosts(s sweep, at layout) {
	info := a.cluster.Info
	isOutdated := len(a.commits) > 0 || s.began.Before(a.removed.changedAt) // The hosts may have changed since.
	if a.isShut || a.cluster.Deleted || info == nil || len(info.Hosts) == 0 || isOutdated {
		return
	}
	unlisted := map[hcp.VMID]string{}
	for id, k := range s.known {
		_, isGone := s.confirmed[id]
		exists := !isGone && k.VM.Cluster == a.id && k.VM.Ref != nil && k.VM.Lifecycle != hcp.LifecycleDeleted
		if o := k.Observed; exists && o != nil && !o.Missing && o.Host != "" && !isListed(info, o.Host) {
			unlisted[id] = o.Host
		}
	}
	for _, o := range s.seen {
		if at.isOwn(s.known[o.VM].VM, o.Ref) {
			delete(unlisted, o.VM)
		}
	}
	removed := slices.Compact(slices.Sorted(maps.Values(unlisted)))
	if !slices.Equal(removed, a.removed.names) {
		a.setRemoved(removed)
		a.probe(nil) // It stores the new reachability.
	}
}

func (a *Actor) setRemoved(hosts []string) {
	if !slices.Equal(hosts, a.removed.names) {
		a.removed = removedHosts{names: hosts, changedAt: a.deps.Clock.Now()}
		a.commit(persistence.Commit{}, func(c *hcp.Cluster) { c.RemovedHosts = hosts }, nil)
	}
}
