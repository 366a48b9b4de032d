package iac_test

import (
	"net/http"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestTerraformPlacementGroup(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	const group, lookup = "lotuscloud_placement_group.web", `
data "lotuscloud_placement_group" "web" { id = lotuscloud_placement_group.web.lrn }`
	hasRule := func(rule string) func(state) {
		return func(s state) {
			if got := s["data."+group]; got["rule"] != rule || got["name"] != "web" || got["soft"] != false {
				t.Errorf("the group is %v, want the rule %s", got, rule)
			}
		}
	}
	path := func(s state) string { return "/v1/projects/demo/placement-groups/" + s.id(group) }
	lifecycle{
		env: asTenant(w),
		created: `resource "lotuscloud_placement_group" "web" {
  name = "web"
  rule = "anti_affinity"
}` + lookup,
		updated: `resource "lotuscloud_placement_group" "web" {
  project = "demo"
  name    = "web"
  rule    = "affinity"
}` + lookup,
		updates:      actions{group: "replace"},
		checkCreated: hasRule("anti_affinity"),
		checkUpdated: hasRule("affinity"),
		remove:       func(s state) { w.P.Delete(path(s)) },
		exists:       func(_ string, s state) bool { return w.P.Get(path(s)).Status == http.StatusOK },
	}.run(t)
}

func TestTerraformPlacementGroupOverZones(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	const group, begin = "lotuscloud_placement_group.web", `resource "lotuscloud_placement_group" "web" {
  name = "web"
  rule = "zone_anti_affinity"
`
	path := func(s state) string { return "/v1/projects/demo/placement-groups/" + s.id(group) }
	hasLimit := func(want int) func(state) {
		return func(s state) {
			var got v1.PlacementGroup
			if r := w.P.Get(path(s)); r.Into(&got) != nil || got.MaxPerZone != want {
				t.Errorf("the group is %s, want max_per_zone %d", r, want)
			}
		}
	}
	lifecycle{
		env:          asTenant(w),
		created:      begin + "}",
		updated:      begin + "  max_per_zone = 2\n}",
		updates:      actions{group: "replace"},
		checkCreated: hasLimit(0),
		checkUpdated: hasLimit(2),
		remove:       func(s state) { w.P.Delete(path(s)) },
		exists:       func(_ string, s state) bool { return w.P.Get(path(s)).Status == http.StatusOK },
	}.run(t)
}

// Replacing a group replaces its VMs.
func TestTerraformKeepsAGroupWhoseDefaultLimitIsSpelledOut(t *testing.T) {
	t.Parallel()
	ws := newWorkspace(t, asTenant(harness.Start(t, harness.Options{})))
	for _, limit := range []string{"null", "1", "null"} {
		ws.write(`resource "lotuscloud_placement_group" "web" {
  name         = "web"
  rule         = "zone_anti_affinity"
  max_per_zone = ` + limit + "\n}")
		if ws.apply()["lotuscloud_placement_group.web"] == "replace" {
			t.Errorf("max_per_zone = %s replaced the group", limit)
		}
		ws.wantPlan(nil)
	}
}
