package hcp_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// PV3: a VM was placed on the emptiest host, which lacked its network.
func TestOnlyHostsWithAllNetworksArePlacementCandidates(t *testing.T) {
	t.Parallel()
	host := func(name string, freeMiB int64) hcp.Host {
		capacity, free := hcp.Sizes{VCPUs: 8, MemoryMiB: 8000}, hcp.Sizes{VCPUs: 8, MemoryMiB: freeMiB}
		return hcp.Host{Name: name, Reachable: true, Capacity: capacity, Free: free}
	}
	on := func(bridge string) hcp.Network { return hcp.Network{On: map[hcp.ClusterID]string{"cl": bridge}} }
	c := hcp.Candidate{
		Cluster:      "cl",
		Reachable:    true,
		Limit:        hcp.Sizes{VCPUs: 16, MemoryMiB: 16000, DiskGiB: 100},
		Capabilities: hcp.Capabilities{hcp.CapPinHost: {Supported: true}},
		Hosts:        []hcp.Host{host("empty", 8000), host("busy", 2000)},
		Networks:     map[string]hcp.Network{"common": on("vmbr0"), "old": on("vmbr7:20"), "new": on("vmbr8")},
		NetworkGaps:  hcp.FindNetworkGaps(map[string][]string{"empty": {"vmbr0", "vmbr8"}, "busy": {"vmbr0", "vmbr7"}}),
	}
	for want, networks := range map[string][]string{"empty": {"common"}, "busy": {"common", "old"}, "network": {"old", "new"}} {
		request := hcp.PlaceRequest{AnyImage: true, Sizes: hcp.Sizes{VCPUs: 1, MemoryMiB: 1000}, Networks: networks}
		request.Group = &hcp.GroupPin{Rule: hcp.RuleAntiAffinity} // HCP then chooses the host itself.
		var got string
		if ranked, rejected := hcp.Place(request, []hcp.Candidate{c}); len(ranked) > 0 {
			got = ranked[0].Seat.Host
		} else {
			got = rejected[0].Reason
		}
		if got != want {
			t.Errorf("the result for %v is %q, want %q", networks, got, want)
		}
	}
}
