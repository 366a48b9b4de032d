package hcp

import (
	"slices"
	"strings"
)

// canClone reports whether the host can create a VM from the request's image.
func (r PlaceRequest) canClone(c Candidate, h Host) bool {
	return ClusterInfo{ImageHosts: c.ImageHosts}.CanClone(r.Image.Artefacts[c.Cluster], h.Name)
}

// CanClone reports whether the host can create a VM from an image artifact.
func (i ClusterInfo) CanClone(artefact, host string) bool {
	for _, template := range i.templatesOf(artefact) {
		if hosts, isLimited := i.ImageHosts[template]; !isLimited || slices.Contains(hosts, host) {
			return true
		}
	}
	return false
}

// ImageSources returns the hosts of which one must be up to create a VM from an image artifact. It returns none if the
// artifact does not depend on particular hosts.
func (i ClusterInfo) ImageSources(artefact string) (sources []string) {
	for _, template := range i.templatesOf(artefact) {
		hosts, isLimited := i.ImageHosts[template]
		if host := i.TemplateHosts[template]; host != "" {
			hosts = []string{host}
		} else if !isLimited {
			return nil
		}
		sources = append(sources, hosts...)
	}
	return slices.Compact(slices.Sorted(slices.Values(sources)))
}

// IsReachable reports whether the host responded to the probe.
func (i ClusterInfo) IsReachable(host string) bool {
	return slices.ContainsFunc(i.Hosts, func(h Host) bool { return h.Name == host && h.Reachable })
}

// IsLocalTo reports whether a volume's storage is reached through that host alone. Most drivers call such a storage HOST
// or HOST/POOL.
func (i ClusterInfo) IsLocalTo(storage, host string) bool {
	return storage == host || strings.HasPrefix(storage, host+"/") || i.LocalStorages[storage] == host
}

// templatesOf splits an artifact that lists several templates. The name of a single one may contain a comma.
func (i ClusterInfo) templatesOf(artefact string) []string {
	if _, isOne := i.ImageHosts[artefact]; isOne || i.TemplateHosts[artefact] != "" {
		return []string{artefact}
	}
	templates := strings.Split(artefact, ",")
	for n, template := range templates {
		templates[n] = strings.TrimSpace(template)
	}
	return templates
}

// canRun reports whether the host has the request's image and all its networks.
func (r PlaceRequest) canRun(c Candidate, h Host) bool {
	isMissing := func(network string) bool {
		return slices.Contains(c.NetworkGaps.HostsWithout(c.Networks[network].On[c.Cluster]), h.Name)
	}
	return r.canClone(c, h) && !slices.ContainsFunc(r.Networks, isMissing)
}

// isEligible reports whether the host may get the VM, reachability and capacity aside.
func (r PlaceRequest) isEligible(c Candidate, h Host) bool {
	return !h.Maintenance && !h.Cordoned && r.canRun(c, h)
}

// hasHost reports whether a host of the cluster passes the test. A cluster that lists no
// hosts chooses one itself.
func (c Candidate) hasHost(passes func(Host) bool) bool {
	return len(c.Hosts) == 0 || slices.ContainsFunc(c.Hosts, passes)
}

// isInService is false if the cluster is in maintenance, or every host that can run the VM is in maintenance or cordoned.
func (r PlaceRequest) isInService(c Candidate) bool {
	return !c.Maintenance && (c.hasHost(func(h Host) bool { return r.isEligible(c, h) }) ||
		!c.hasHost(func(h Host) bool { return r.canRun(c, h) }))
}

// isReachable reports whether the cluster and at least one eligible host respond.
func (r PlaceRequest) isReachable(c Candidate) bool {
	return c.Reachable && c.hasHost(func(h Host) bool { return h.Reachable && r.isEligible(c, h) })
}

// IsAvailable reports whether the cluster accepts new VMs now, whatever their image and size.
func (c Candidate) IsAvailable() bool {
	return !c.Maintenance && !c.Frozen && PlaceRequest{}.isReachable(c)
}
