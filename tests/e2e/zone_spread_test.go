package e2e

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestZoneSpreadHoldsUnderParallelCreatesOnTwoNodes(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{Sims: 3})
	for perZone, group := range map[int]v1.CreatePlacementGroup{
		2: {Name: "hard", Rule: hcp.RuleZoneAntiAffinity, MaxPerZone: 2},
		4: {Name: "soft", Rule: hcp.RuleZoneAntiAffinity, Soft: true},
	} {
		if r := p.Nodes[0].P.Post("/placement-groups", group.Name, group); r.Status != http.StatusCreated {
			t.Fatal(r)
		}
		parallel(12, func(i int) {
			vm := name(group.Name, i)
			r := p.Nodes[i%2].P.Post("/vms", vm, harness.VMSpec(vm, harness.With("placement_group", group.Name), harness.With("zone", "")))
			var problem v1.Problem
			if r.Status != http.StatusAccepted && (r.Into(&problem) != nil || problem.Reason != string(group.Rule)) {
				t.Errorf("refused with %s", r)
			}
		})
		zones := map[string]int{}
		for _, m := range groupOf(t, p.Nodes[1].P, group.Name).Members {
			zones[m.Zone]++
		}
		if !slices.Equal(slices.Collect(maps.Values(zones)), []int{perZone, perZone, perZone}) {
			t.Errorf("the %s group is in %v, want %d VMs in each of three zones", group.Name, zones, perZone)
		}
	}
}
