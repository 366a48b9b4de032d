package hcp_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// VS5, P8: an empty host in maintenance, or one that cannot clone the image, won the placement.
func TestOnlyEligibleHostsArePlacementCandidates(t *testing.T) {
	t.Parallel()
	host := func(name string, freeMiB int64) hcp.Host {
		return hcp.Host{Name: name, Reachable: true, Capacity: hcp.Sizes{VCPUs: 8, MemoryMiB: 8000}, Free: hcp.Sizes{VCPUs: 8, MemoryMiB: freeMiB}}
	}
	for name, tc := range map[string]struct {
		artefact     string
		change       func(c *hcp.Candidate)
		host, reason string
	}{
		"the emptiest host": {"9000", func(*hcp.Candidate) {}, "empty", ""},
		"in maintenance":    {"9000", func(c *hcp.Candidate) { c.Hosts[0].Maintenance = true }, "half", ""},
		"all in maintenance": {"9000", func(c *hcp.Candidate) {
			for i := range c.Hosts {
				c.Hosts[i].Maintenance = true
			}
		}, "", "maintenance"},
		"a local template":      {"9001", func(*hcp.Candidate) {}, "busy", ""},
		"two local templates":   {"9001, 9002", func(*hcp.Candidate) {}, "half", ""},
		"one of two is shared":  {"9001,9000", func(*hcp.Candidate) {}, "empty", ""},
		"its host is down":      {"9001", func(c *hcp.Candidate) { c.Hosts[2].Reachable = false }, "", "unreachable"},
		"its host is drained":   {"9001", func(c *hcp.Candidate) { c.Hosts[2].Maintenance = true }, "", "maintenance"},
		"its host is too small": {"9001", func(c *hcp.Candidate) { c.Hosts[2].Capacity.MemoryMiB = 500 }, "", "no_room"},
		"no host can clone it":  {"9003", func(*hcp.Candidate) {}, "", "no_artefact"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := hcp.Candidate{Cluster: "cl", Reachable: true, Limit: hcp.Sizes{VCPUs: 24, MemoryMiB: 24000, DiskGiB: 100},
				Capabilities: hcp.Capabilities{hcp.CapPinHost: {Supported: true}},
				Hosts:        []hcp.Host{host("empty", 8000), host("half", 4000), host("busy", 2000)},
				ImageHosts:   map[string][]string{"9001": {"busy"}, "9002": {"half"}, "9003": {}}}
			tc.change(&c)
			r := hcp.PlaceRequest{Sizes: hcp.Sizes{VCPUs: 1, MemoryMiB: 1000, DiskGiB: 1}, Group: &hcp.GroupPin{Rule: hcp.RuleAntiAffinity},
				Image: hcp.Image{Artefacts: map[hcp.ClusterID]string{"cl": tc.artefact}}}
			var chosen, reason string
			if ranked, rejected := hcp.Place(r, []hcp.Candidate{c}); len(ranked) > 0 {
				chosen = ranked[0].Seat.Host
			} else {
				reason = rejected[0].Reason
			}
			if chosen != tc.host || reason != tc.reason {
				t.Errorf("got host %q and reason %q, want %q and %q", chosen, reason, tc.host, tc.reason)
			}
		})
	}
}
