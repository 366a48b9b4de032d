package vsphere

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// networkGaps compares the port groups of the hosts that take VMs.
func (s *site) networkGaps(at home) hcp.NetworkGaps {
	byHost := map[string][]string{}
	for _, h := range s.hostsOf(at.compute) {
		if !s.takesVMs(h) {
			continue
		}
		byHost[h.Name] = nil
		for _, name := range s.networksIn(at) {
			if found := s.networksNamed(at, name); len(found) == 1 && slices.Contains(h.Network, found[0].Self) {
				byHost[h.Name] = append(byHost[h.Name], name)
			}
		}
	}
	return hcp.FindNetworkGaps(byHost)
}

// localDatastores returns the host of each datastore that only one host mounts.
func (s *site) localDatastores(at home) (hosts map[string]string) {
	for _, ds := range s.datastoresOf(at.compute) {
		if len(ds.Host) != 1 {
			continue
		}
		if hosts == nil {
			hosts = map[string]string{}
		}
		hosts[ds.Name] = s.parents[ds.Host[0].Key].name
	}
	return hosts
}
