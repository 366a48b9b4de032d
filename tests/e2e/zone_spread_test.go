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

	// The VMs would keep their zone, so the hard group could put more of them on the same cluster.
	ops, zone := p.Nodes[0].Ops, v1.PutZone{Name: groupOf(t, p.Nodes[0].P, "hard").Members[0].Zone, Region: "local"}
	if r := ops.Put("/v1/ops/zones/"+zone.Name, withOtherCluster(t, ops, zone)); r.Status != http.StatusConflict {
		t.Errorf("a cluster with VMs of the hard group left its zone: %s", r)
	}
}

// withOtherCluster gives the zone the cluster of another zone.
func withOtherCluster(t *testing.T, ops *harness.Client, zone v1.PutZone) v1.PutZone {
	t.Helper()
	var zones struct{ Items []v1.OpsZone }
	ok(t, ops.Get("/v1/ops/zones").Into(&zones))
	other := slices.IndexFunc(zones.Items, func(z v1.OpsZone) bool { return z.Name != zone.Name })
	zone.Members = []v1.ZoneMember{{Cluster: string(zones.Items[other].Members[0].Cluster)}}
	return zone
}
