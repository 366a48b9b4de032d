package api_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func TestZoneSpreadWaitsForItsFormat(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const path = "/v1/projects/demo/placement-groups"
	in := v1.CreatePlacementGroup{Name: "web", Rule: hcp.RuleZoneAntiAffinity, Soft: true}
	if r := w.do("POST", path, w.token, in); r.problem(t).Reason != "upgrade_incomplete" {
		t.Errorf("before the upgrade: %s", r.body)
	}
	w.enableFormats(hcp.FormatZoneSpread)
	if r := w.do("POST", path, w.token, in); r.status != http.StatusCreated {
		t.Errorf("after the upgrade: %s", r.body)
	}
	for _, body := range []string{
		`{"name": "x", "rule": "anti_affinity", "max_per_zone": 2}`,
		`{"name": "x", "rule": "zone_anti_affinity", "max_per_zone": 0}`,
		`{"name": "x", "rule": "zone_anti_affinity", "max_per_zone": -1}`,
	} {
		if r := w.do("POST", path, w.token, body); len(r.problem(t).Errors) != 1 || r.problem(t).Errors[0].Pointer != "/max_per_zone" {
			t.Errorf("%s: %s", body, r.body)
		}
	}
}

func TestStatusWarnsOfNodesInOneZone(t *testing.T) {
	t.Parallel()
	inZoneA := func(m *persistence.Member) { m.Zone = "a" }
	w := newWorld(t, func(d *api.Deps) {
		d.Nodes, d.Engine = fixedNodes{"n1", "n1"}, "postgresql"
		d.Store = register{d.Store, []persistence.Member{member("n1", inZoneA), member("n2", inZoneA)}}
	})
	if got := reasonsOf(w.status()); !slices.Equal(got, []string{"warning zone_not_redundant a"}) {
		t.Errorf("the status has %v", got)
	}
}
