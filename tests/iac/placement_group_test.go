package iac_test

import (
	"net/http"
	"testing"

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
