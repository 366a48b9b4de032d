package hcp

import (
	"maps"
	"slices"
	"strings"
)

// NetworkGaps has the hosts that lack a network which another host of their cluster has, by network.
type NetworkGaps map[string][]string

// FindNetworkGaps compares the networks of the hosts that have responded. It returns nil if they all have the same.
func FindNetworkGaps(networksByHost map[string][]string) NetworkGaps {
	all := slices.Concat(slices.Collect(maps.Values(networksByHost))...)
	slices.Sort(all)
	all = slices.Compact(all)
	gaps := NetworkGaps{}
	for _, host := range slices.Sorted(maps.Keys(networksByHost)) {
		for _, network := range all {
			if !slices.Contains(networksByHost[host], network) {
				gaps[network] = append(gaps[network], host)
			}
		}
	}
	if len(gaps) == 0 {
		return nil
	}
	return gaps
}

// HostsWithout returns the hosts that lack a network, whose name may end in a colon and a VLAN tag.
func (g NetworkGaps) HostsWithout(name string) []string {
	if hosts, isKnown := g[name]; isKnown {
		return hosts
	}
	plain, _, _ := strings.Cut(name, ":")
	return g[plain]
}
