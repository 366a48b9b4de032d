package api_test

import (
	"encoding/json"
	"net/url"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Declarative clients such as Terraform read back each item that they create, change or delete.
func TestEveryCollectionHasAGetOfOneItem(t *testing.T) {
	t.Parallel()
	const log = "a log is read as a sequence"
	exceptions := map[string]string{
		"audit.list": log, "ops.audit.list": log, "events.list": log, "ops.events.list": log,
		"identity_providers.list": "the discovery document for logging in",
		"kinds.list":              "the discovery document for kinds",
		"roles.list":              "the choices for a member's role",
		"resources.search":        "each result has the route of its own kind",
		"ops.resources.search":    "each result has the route of its own kind",
		"ops.policies.report":     "a report of counts",
		"costs.get":               "a report of sums",
		"ops.costs.get":           "a report of sums",
		"ops.policies.violations": "the results of an evaluation",
		"usage.get":               "a report of sums", "ops.usage.get": "a report of sums", "usage.intervals": log, "ops.usage.intervals": log,
		"vm_metrics.list":               "read with vms.metrics",
		"ops.vm_metrics.list":           "read with ops.vms.metrics",
		"ops.hosts.list":                "read with ops.hosts.get, because a name is unique only in its cluster",
		"ops.clusters.gpus":             "what the hypervisor reports; devices are read back with ops.gpu_pools.get",
		"browser_links.create":          "a secret that is shown once",
		"browser_sessions.create":       "read with whoami",
		"bulk.create":                   "read with bulk.get",
		"ops.queues.orphans":            "what the database of the messages has",
		"ops.buckets.orphans":           "what the provider reports",
		"ops.system.orphans":            "what the providers report",
		"ops.system.forget":             "records that no longer exist",
		"ops.system.unhealthy":          "a report about the resources of all kinds",
		"ops.system.delete_backup":      "read with ops.system.backups",
		"ops.system.withheld":           "a field of each resource",
		"backups.targets":               "the discovery document for targets",
		"ops.backups.repositories":      "what the target reports",
		"ops.backups.unprotected":       "a report about VMs",
		"ops.backups.failing_schedules": "a report about schedules",
		"keys.list_deleted":             "the choices for an undelete",
		"secrets.list_deleted":          "the choices for an undelete",
		"ops.keys.restored":             "a report about keys and secrets",
		"ops.regions.put":               "read with regions.get",
		"ops.regions.delete":            "read with regions.get",
		"nics.remove":                   "a field of the VM",
		"ops.images.artefact":           "a field of the image",
	}
	parameter := regexp.MustCompile(`\{[^}]+\}`)
	gets := map[string]api.Route{}
	for _, r := range api.Routes() {
		if r.Method == "GET" {
			gets[parameter.ReplaceAllString(r.Path, "{}")] = r
		}
	}
	for _, r := range api.Routes() {
		path, item := parameter.ReplaceAllString(r.Path, "{}"), itemType(r)
		switch {
		case exceptions[r.ID] != "", strings.HasSuffix(r.ID, ".history"):
			continue
		case item != nil, strings.HasSuffix(r.ID, ".create"):
			path += "/{}"
		case !r.Mutates() || !strings.HasSuffix(path, "{}"):
			continue
		}
		switch get, has := gets[path]; {
		case !has:
			t.Errorf("%s needs a route GET %s", r.ID, path)
		case item != nil && reflect.TypeOf(get.Answer) != item:
			t.Errorf("%s responds with %T, but its list has %s", get.ID, get.Answer, item)
		case item != nil && get.Action != r.Action && r.ID != "vms.list" && r.ID != "jobs.list": // These two have separate actions.
			t.Errorf("%s requires %s, but its list requires %s", get.ID, get.Action, r.Action)
		}
	}
}

// itemType returns the type of the items of a list, or nil if the route is not a list.
func itemType(r api.Route) reflect.Type {
	page := reflect.TypeOf(r.Answer)
	if r.Method != "GET" || page == nil || page.Kind() != reflect.Struct {
		return nil
	}
	items, hasItems := page.FieldByName("Items")
	if _, isPage := page.FieldByName("NextPageToken"); !hasItems || !isPage {
		return nil
	}
	return items.Type.Elem()
}

// expectStatus makes a request that must have this status.
func (w *world) expectStatus(status int, method, path, token string, body any) reply {
	w.t.Helper()
	r := w.do(method, path, token, body)
	if r.status != status {
		w.t.Fatalf("%s %s responded with %d, want %d: %s", method, path, r.status, status, r.body)
	}
	return r
}

// withItems adds an item to each list that the world leaves empty.
func (w *world) withItems() *world {
	w.t.Helper()
	vm := w.created("web")
	w.gives(api.Route{Path: "{snapshot}{volume}"}, "web")
	w.power(vm.ResourceID, hcp.PowerRunning)
	w.expectStatus(201, "POST", "/v1/projects/demo/vms/web/console", w.token, nil)
	w.expectStatus(200, "PUT", "/v1/ops/groups/staff", w.ops, `{"members":["corp:eve"]}`)
	w.expectStatus(200, "PUT", "/v1/ops/roles/starter", w.ops, `{"scope":"tenant","actions":["vm.start"]}`)
	w.expectStatus(200, "POST", "/v1/ops/users", w.ops, `{"subject":"corp:teams/é ve","disabled":true,"reason":"left"}`)
	w.expectStatus(201, "POST", "/v1/ops/freezes", w.ops, `{"scope":"verb","target":"reboot","reason":"a move"}`)
	w.commit(persistence.Commit{Addresses: []persistence.AddressChange{{Network: frontID, IP: "10.0.0.5", VM: vm.ResourceID}}})
	_, err := w.store.Join(w.t.Context(), persistence.Joining{Node: "n1", Version: "test"})
	must(w.t, err)
	return w
}

func TestAnItemIsShownAsItsListShowsIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t).withItems()
	for list, fields := range map[string]string{
		"/v1/projects/demo/reservations": "id lrn", "/v1/projects/demo/networks": "id name lrn", "/v1/projects/demo/consoles": "id",
		"/v1/projects/demo/volumes": "id name", "/v1/projects/demo/vms/web/volumes": "id name", "/v1/projects/demo/vms/web/snapshots": "id name",
		"/v1/ops/networks": "id name lrn", "/v1/ops/networks/front/addresses": "address", "/v1/ops/consoles": "id",
		"/v1/ops/role-bindings": "id", "/v1/ops/roles": "name", "/v1/ops/groups": "id name", "/v1/ops/users": "id subject",
		"/v1/ops/service-accounts": "id name subject", "/v1/ops/freezes": "id", "/v1/ops/system/nodes": "name",
	} {
		token := w.token
		if strings.HasPrefix(list, "/v1/ops/") {
			token = w.ops
		}
		var page v1.Page[map[string]any]
		w.expectStatus(200, "GET", list, token, nil).into(t, &page)
		if len(page.Items) == 0 {
			t.Errorf("%s has no item to read", list)
		}
		for _, want := range page.Items {
			for field := range strings.FieldsSeq(fields) {
				var got map[string]any
				w.expectStatus(200, "GET", list+"/"+url.PathEscape(want[field].(string)), token, nil).into(t, &got)
				for _, changing := range []string{"since_renewal_ms", "lease_left_ms"} {
					delete(got, changing)
					delete(want, changing)
				}
				if !reflect.DeepEqual(got, want) {
					t.Errorf("an item of %s by %s is %v, want %v", list, field, got, want)
				}
			}
		}
		if p := w.expectStatus(404, "GET", list+"/none", token, nil).problem(t); p.Reason == "no_route" {
			t.Errorf("%s: %+v", list, p)
		}
	}

	var key map[string]json.RawMessage
	w.expectStatus(200, "GET", "/v1/ops/service-accounts/ci/keys/"+w.keyID, w.ops, nil).into(t, &key)
	if string(key["id"]) != `"`+w.keyID+`"` || key["access_key"] != nil || key["hash"] != nil {
		t.Errorf("the access key is %s", key)
	}
	w.expectStatus(404, "GET", "/v1/ops/service-accounts/ci/keys/none", w.ops, nil)
}

func TestAnItemOfAnotherProjectIsNotFound(t *testing.T) {
	t.Parallel()
	w := newWorld(t).withItems()
	for collection, kind := range map[string]hcp.IDKind{"reservations": hcp.KindReservation, "consoles": hcp.KindConsole, "volumes": hcp.KindVolume} {
		var page v1.Page[struct{ ID string }]
		w.expectStatus(200, "GET", "/v1/projects/demo/"+collection, w.token, nil).into(t, &page)
		path := "/v1/projects/other/" + collection + "/"
		foreign := w.expectStatus(404, "GET", path+page.Items[0].ID, w.other, nil).problem(t)
		unknown := w.expectStatus(404, "GET", path+w.ids.New(kind), w.other, nil).problem(t)
		if foreign.Detail != unknown.Detail || foreign.Reason != unknown.Reason || foreign.Hint != unknown.Hint {
			t.Errorf("%s: another project's is %+v, an unknown one %+v", collection, foreign, unknown)
		}
	}
}

func TestAnItemThatHasLeftItsListIsNotFound(t *testing.T) {
	t.Parallel()
	w := newWorld(t).withItems()
	var paths []string
	for _, list := range []string{"/v1/projects/demo/reservations", "/v1/projects/demo/consoles"} {
		var page v1.Page[struct{ ID string }]
		w.expectStatus(200, "GET", list, w.token, nil).into(t, &page)
		paths = append(paths, list+"/"+page.Items[0].ID)
	}
	w.clock.pass(61 * time.Minute)
	for _, path := range paths {
		w.expectStatus(404, "GET", path, w.issue("alice", hcp.ScopeTenant), nil)
	}
}

func TestAVolumeNameOfSeveralVMsIsAmbiguous(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, vm := range []string{"a", "b"} {
		w.created(vm)
		w.gives(api.Route{Path: "{volume}"}, vm)
	}
	p := w.client(w.token).Project("demo")
	if _, err := p.GetVolume(t.Context(), "data"); !hcp.IsCode(err, hcp.CodeConflict) || hcp.AsError(err).Reason != "ambiguous" {
		t.Errorf("a name of two volumes: %v", err)
	}
	want, err := p.GetVMVolume(t.Context(), "a", "data")
	must(t, err)
	for _, ref := range []string{string(want.ID), hcp.LRNOfResource("volume", w.project.ID, string(want.ID))} {
		if got, err := p.GetVolume(t.Context(), ref); err != nil || got != want || got.VMName != "a" {
			t.Errorf("%s is %+v, %v", ref, got, err)
		}
	}
}
