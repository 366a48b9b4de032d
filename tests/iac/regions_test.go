package iac_test

import (
	"fmt"
	"net/http"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestTerraformKeepsAResourceInItsRegion(t *testing.T) {
	t.Parallel()
	harness.NeedTofu(t)
	var regions []harness.Region
	start := func(name string) *harness.ControlPlane {
		p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true})
		regions = append(regions, harness.Region{Name: name, RegionAddresses: v1.RegionAddresses{Endpoint: p.Nodes[0].URL}, Ops: p.Nodes[0].Ops})
		return p
	}
	eu, us := start("eu"), start("us")
	harness.FormCloud(t, regions...)
	ws := newWorkspace(t, []string{"HCP_SERVER=" + eu.Nodes[0].URL, "HCP_TOKEN=" + eu.Ready.Token, "HCP_PROJECT=demo"})
	selectRegion := func(name string) {
		ws.write(fmt.Sprintf(`provider "lotuscloud" { region = %q }
resource "lotuscloud_placement_group" "web" {
  name = "web"
  rule = "anti_affinity"
}`, name))
	}
	const group, path = "lotuscloud_placement_group.web", "/placement-groups/web"

	selectRegion("mars")
	ws.fails("plan", "its regions are eu, us")
	selectRegion("us")
	ws.apply()
	if here, there := eu.Nodes[0].P.Get(path), us.Nodes[0].P.Get(path); here.Status != http.StatusNotFound || there.Status != http.StatusOK {
		t.Fatalf("the group must be only in us; eu has %s, and us has %s", here, there)
	}
	selectRegion("eu")
	ws.fails("plan", `it is in region "us"`)

	selectRegion("us")
	us.Nodes[0].P.Delete(path)
	ws.wantPlan(actions{group: "create"})
}
