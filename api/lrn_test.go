package api_test

import (
	"context"
	"net/url"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/persistence"
)

// lrnWorld has the new kind ledger of the service dbaas, and a second region, "there".
func lrnWorld(t *testing.T) (w *world, there hcp.Zone) {
	type spec struct {
		Zone string `json:"zone,omitempty" names:"zone,zone_id" kind:"immutable" doc:"Where it runs"`
		Copy string `json:"copy,omitempty" ref:"ledger" doc:"The ledger that it follows"`
	}
	type status struct {
		ZoneID string `json:"zone_id,omitempty" doc:"The ID of its zone"`
	}
	kinds := append(services.All(), kind.Define(kind.Definition[spec, status]{
		Name:    "ledger",
		Service: "dbaas",
		Summary: "A ledger",
		Prepare: func(_ context.Context, o *kind.Object[spec, status], _ kind.Env) error {
			o.Status.ZoneID = o.Spec.Zone
			return nil
		},
	}))
	w = newWorld(t, func(d *api.Deps) { d.Kinds = kinds })
	w.enableFormats(kinds.Formats()...)
	there = hcp.Zone{ID: hcp.ZoneID(w.ids.New(hcp.KindZone)), Name: "far", Region: "there", CreatedAt: w.zone.CreatedAt.Add(1)}
	w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(persistence.RecordZone, string(there.ID),
		there.Name, "", there)}})
	return w, there
}

// respelled returns the LRN with another "SERVICE:REGION".
func respelled(t *testing.T, lrn, place string) string {
	l, err := hcp.ParseLRN(lrn)
	must(t, err)
	l.Service, l.Region, _ = strings.Cut(place, ":")
	return l.String()
}

func (w *world) createIn(collection string, body map[string]any) (view hcp.ResourceView) {
	w.t.Helper()
	w.expectStatus(201, "POST", "/v1/projects/demo/"+collection, w.token, body).into(w.t, &view)
	return view
}

func TestANewKindHasItsServiceAndARegionInItsLRN(t *testing.T) {
	t.Parallel()
	w, there := lrnWorld(t)
	for place, zone := range map[string]hcp.ZoneID{"dbaas:here": "", "dbaas:there": there.ID} {
		got := w.createIn("ledgers", map[string]any{"name": "in-" + place[6:], "zone": zone})
		want := "lrn:lotuscloud:" + place + ":" + string(w.project.ID) + ":ledger/" + got.ID
		if got.LRN != want {
			t.Errorf("the LRN is %s, want %s", got.LRN, want)
		}
		path := "/v1/projects/demo/ledgers/"
		w.expectStatus(204, "DELETE", path+url.PathEscape(want), w.token, nil)
		w.expect(w.do("GET", path+url.PathEscape(want)+"/history", w.token, nil), 200, `"subject":"`+want+`"`)
		w.expect(w.do("GET", path+url.PathEscape(respelled(t, want, "dbaas:nowhere"))+"/history", w.token, nil), 404)
	}
}

// AR2: a wrong region was accepted, and the LRN of a resource with its real service was not.
func TestAnLRNWithTheWrongServiceOrRegionFindsNothing(t *testing.T) {
	t.Parallel()
	w, _ := lrnWorld(t)
	accepted := w.created("web")
	ledger := w.createIn("ledgers", map[string]any{"name": "main"})
	sshKeys, _ := services.All().Named("ssh-key")
	key := w.example(sshKeys, "demo", "laptop")
	if want := hcp.LRNOfResource("ssh-key", w.project.ID, key.ID); key.LRN != want {
		t.Errorf("a released kind has the LRN %s, want %s", key.LRN, want)
	}
	var volume hcp.ResourceView
	w.expect(w.postKeyed("/v1/projects/demo/volumes", w.token, map[string]any{"name": "data", "size_gib": 1, "zone": "local"}), 202)
	w.expectStatus(200, "GET", "/v1/projects/demo/volumes/data", w.token, nil).into(t, &volume)
	volumeLRN := hcp.LRNOfResource("volume", w.project.ID, volume.ID)
	w.publish()
	vm, job := hcp.LRNOfVM("", w.project.ID, accepted.ResourceID), hcp.LRNOfJob("", w.project.ID, accepted.JobID)

	const paths, lists = "/v1/projects/demo/", "/v1/projects/demo/resources?filter=id="
	for _, c := range []struct {
		collection, lrn, right, wrong string
		isListed, isTarget, isNode    bool
	}{
		{"vms", vm, "compute:here compute:", "compute:there network:here storage:", true, true, true},
		{"jobs", job, "compute:here compute:", "compute:there dbaas:here", false, false, false},
		{"ledgers", ledger.LRN, "dbaas:here dbaas:", "dbaas:there compute:here compute:", true, true, true},
		{"ssh-keys", key.LRN, "compute: compute:here compute:there", "compute:nowhere storage:", true, true, true},
		{"networks", hcp.LRNOf("network", frontID), "compute: network: network:here", "network:nowhere compute:here", false, false, true},
		{"zones", hcp.LRNOf("zone", string(w.zone.ID)), "compute: compute:here", "compute:there", false, false, true},
		{"volumes", volumeLRN, "compute: storage: storage:here", "storage:there compute:here", true, true, true},
		{"images", hcp.LRNOf("image", string(w.image.ID)), "compute: compute:here", "compute:nowhere storage:", false, false, false},
		{"flavors", hcp.LRNOf("flavor", string(w.flavor.ID)), "compute: compute:there", "compute:nowhere k8s:here", false, false, false},
	} {
		for _, place := range strings.Fields(c.right + " " + c.wrong) {
			lrn, want := respelled(t, c.lrn, place), strings.Contains(" "+c.right+" ", " "+place+" ")
			check := func(where string, got bool) {
				if got != want {
					t.Errorf("%s in %s: found is %v, want %v", lrn, where, got, want)
				}
			}
			exists := func(path string) bool {
				r := w.do("GET", path, w.token, nil)
				if r.status != 200 {
					w.expect(r, 404)
				}
				return r.status == 200
			}
			hasItems := func(path string) bool {
				var page v1.Page[any]
				w.expectStatus(200, "GET", path, w.token, nil).into(t, &page)
				return len(page.Items) > 0
			}
			check("a path", exists(paths+c.collection+"/"+url.PathEscape(lrn)))
			if c.isNode {
				check("the graph", exists(paths+"graph?from="+url.QueryEscape(lrn)))
			}
			if c.isListed {
				check("a filter", hasItems(lists+url.QueryEscape(`"`+lrn+`"`)))
			}
			if c.isTarget {
				check("the event history", hasItems(paths+"history?target="+url.QueryEscape(lrn)))
			}
		}
	}
}

func TestAReferenceInABodyNeedsTheRightServiceAndRegion(t *testing.T) {
	t.Parallel()
	w, _ := lrnWorld(t)
	ledger := w.createIn("ledgers", map[string]any{"name": "main"})
	wrong := map[string]any{"name": "copy", "copy": respelled(t, ledger.LRN, "dbaas:there")}
	w.expect(w.do("POST", "/v1/projects/demo/ledgers", w.token, wrong), 404, `"/copy"`)
	w.createIn("ledgers", map[string]any{"name": "copy", "copy": ledger.LRN})

	body, zone := w.vmBody("web"), hcp.LRNOf("zone", string(w.zone.ID))
	body["zone"] = respelled(t, zone, "compute:there")
	w.expect(w.postKeyed("/v1/projects/demo/vms", w.token, body), 404, `"/zone"`)
	body["zone"] = respelled(t, zone, "compute:here")
	w.expect(w.postKeyed("/v1/projects/demo/vms", w.token, body), 202)
}
