package api_test

import (
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func (w *world) postKeyed(path, token string, body any) reply {
	w.t.Helper()
	return w.do("POST", path, token, body, "Idempotency-Key", w.ids.New(hcp.KindCommand))
}

func (w *world) reserveTwo() reply {
	w.t.Helper()
	return w.postKeyed("/v1/projects/demo/reservations", w.token,
		map[string]any{"zone": "local", "flavor": "small", "count": 2, "expires_at": w.clock.Now().Add(time.Hour).Format(time.RFC3339)})
}

// expectNoRecordMentions fails if a record other than a bulk operation contains the ID, or if capacity is claimed.
func (w *world) expectNoRecordMentions(id string) {
	w.t.Helper()
	for _, kind := range []persistence.RecordKind{persistence.RecordReservation, persistence.RecordPlacementGroup, persistence.RecordBinding,
		persistence.RecordPolicy, persistence.RecordFreeze, persistence.RecordZone, persistence.RecordNetwork} {
		records, err := w.store.ListRecords(w.t.Context(), kind, "")
		must(w.t, err)
		for _, r := range records {
			if strings.Contains(string(r.Body), id) {
				w.t.Errorf("a %s is left: %s", kind, r.Body)
			}
		}
	}
	capacity, err := w.store.ClusterCapacity(w.t.Context())
	must(w.t, err)
	if claimed := capacity[w.cluster.ID].Claimed; claimed != (hcp.Sizes{}) {
		w.t.Errorf("capacity is still claimed: %+v", claimed)
	}
}

// CP2: deleting a project left its reservations, with their capacity and quota, and its other records.
func TestDeletingAProjectOrOrgLeavesNothingBehind(t *testing.T) {
	w := newWorld(t)
	w.expect(w.reserveTwo(), 201)
	w.expect(w.postKeyed("/v1/ops/policies", w.ops, `{"name":"p","deny":"false","project":"demo"}`), 201)
	w.expect(w.postKeyed("/v1/ops/policies", w.ops, `{"name":"o","deny":"false","org":"acme"}`), 201)
	w.expect(w.postKeyed("/v1/ops/freezes", w.ops, `{"scope":"project","target":"demo","reason":"closing"}`), 201)
	w.bind("bob", "project-viewer", w.org.ID, "")

	w.expect(w.do("DELETE", "/v1/ops/projects/demo?dry_run=true", w.ops, nil), 204)
	w.expect(w.do("GET", "/v1/projects/demo/reservations", w.token, nil), 200, `"left":2`)
	w.expect(w.do("DELETE", "/v1/ops/projects/demo", w.ops, nil), 204)
	w.expectNoRecordMentions(string(w.project.ID))
	quota, err := w.store.Quota(t.Context(), []hcp.QuotaSubject{{Scope: hcp.QuotaOrg, ID: string(w.org.ID)}})
	must(t, err)
	for _, line := range quota[0].Lines {
		if line.Used != 0 {
			t.Errorf("the organization's quota is still used: %+v", line)
		}
	}
	w.expect(w.do("DELETE", "/v1/ops/orgs/acme", w.ops, nil), 204)
	w.expectNoRecordMentions(string(w.org.ID))
	w.expect(w.do("GET", "/v1/projects/other/vms", w.other, nil), 200)
	w.expect(w.do("GET", "/v1/ops/policies/no-giants", w.ops, nil), 200)
}

// CP2: zones, networks and freezes kept a deleted cluster, and a reservation kept a deleted flavor.
func TestDeletingAFlavorOrClusterLeavesNothingBehind(t *testing.T) {
	w := newWorld(t)
	w.expect(w.reserveTwo(), 201)
	w.expect(w.postKeyed("/v1/ops/freezes", w.ops, `{"scope":"cluster","target":"cl-secret-name","reason":"closing"}`), 201)
	w.expect(w.do("DELETE", "/v1/ops/flavors/small", w.ops, nil), 204)
	w.expect(w.do("DELETE", "/v1/ops/clusters/cl-secret-name", w.ops, nil), 204)
	w.expectNoRecordMentions(string(w.cluster.ID))
	w.expect(w.do("GET", "/v1/ops/zones/local", w.ops, nil), 200)
}

// CP2: a node that still had a deleted project in its cache created records in it.
func TestNothingIsCreatedInAProjectThatAnotherNodeDeleted(t *testing.T) {
	w := newWorld(t, stopClock)
	w.expect(w.do("GET", "/v1/projects/demo/vms", w.token, nil), 200)
	w.expect(w.at(w.secondGateway()).do("DELETE", "/v1/ops/projects/demo", w.ops, nil), 204)
	w.expect(w.reserveTwo(), 404)
	w.expect(w.postKeyed("/v1/projects/demo/placement-groups", w.token, `{"name":"g","rule":"`+string(hcp.RuleAntiAffinity)+`"}`), 404)
	w.expect(w.create("web"), 404)
	w.expect(w.postKeyed("/v1/ops/policies", w.ops, `{"name":"p","deny":"false","project":"demo"}`), 404)
	w.expectNoRecordMentions(string(w.project.ID))
}

// CP9: a 409 for a resource in use had no counts.
func TestEveryInUseErrorHasCounts(t *testing.T) {
	w := newWorld(t)
	w.created("a")
	b := w.created("b")
	w.expect(w.reserveTwo(), 201)
	group, err := w.store.GetRecord(t.Context(), persistence.RecordPlacementGroup, string(w.project.ID)+"/db")
	must(t, err)
	w.commit(persistence.Commit{Addresses: []persistence.AddressChange{{Network: frontID, IP: "10.0.0.5", VM: b.ResourceID}},
		Groups: []persistence.GroupChange{{GroupMember: hcp.GroupMember{Group: hcp.PlacementGroupID(group.ID), VM: b.ResourceID, Cluster: w.cluster.ID}}}})
	w.expect(w.do("PUT", "/v1/ops/roles/mine", w.ops, `{"scope":"tenant","actions":["vm.get"]}`), 200)
	w.expect(w.postKeyed("/v1/ops/role-bindings", w.ops, `{"subject":"bob","role":"mine","project":"demo"}`), 201)
	for path, texts := range map[string][]string{
		"orgs/acme":                         {"1 project", `"projects":1`},
		"projects/demo":                     {"2 VMs", `"vms":2`},
		"zones/local":                       {"2 VMs", "1 network", "1 reservation"},
		"images/debian":                     {`"vms":2`},
		"networks/front":                    {`"addresses":1`},
		"networks/front/addresses/10.0.0.5": {`"vms":1`},
		"roles/mine":                        {"1 role binding"},
	} {
		w.expect(w.do("DELETE", "/v1/ops/"+path, w.ops, nil), 409, append(texts, "in_use")...)
	}
	w.expect(w.do("DELETE", "/v1/projects/demo/placement-groups/db", w.token, nil), 409, "1 VM", `"vms":1`)
}

// CP3: the events of a tenant's own records had no project, so only operators saw them.
func TestATenantGetsTheEventsOfItsOwnRecordsOnly(t *testing.T) {
	w := newWorld(t)
	var reservation v1.Reservation
	w.reserveTwo().into(t, &reservation)
	w.expect(w.do("DELETE", "/v1/projects/demo/reservations/"+string(reservation.ID), w.token, nil), 204)
	w.expect(w.postKeyed("/v1/projects/demo/placement-groups", w.token, `{"name":"g","rule":"`+string(hcp.RuleAntiAffinity)+`"}`), 201)
	w.expect(w.do("DELETE", "/v1/projects/demo/placement-groups/g", w.token, nil), 204)
	w.expect(w.postKeyed("/v1/projects/demo/bulk/start", w.token, `{"vms":["nobody"]}`), 202)
	w.expect(w.do("PATCH", "/v1/ops/projects/demo", w.ops, `{"bin_hours":2}`), 200)
	w.expect(w.postKeyed("/v1/ops/policies", w.ops, `{"name":"p","deny":"false","project":"demo"}`), 201)
	w.expect(w.postKeyed("/v1/ops/flavors", w.ops, `{"name":"big","vcpus":2,"memory_mib":512,"disk_gib":4}`), 201)
	w.publish()

	var own, foreign v1.Page[v1.Event]
	w.do("GET", "/v1/projects/demo/history", w.token, nil).into(t, &own)
	w.do("GET", "/v1/projects/other/history", w.other, nil).into(t, &foreign)
	want := []string{"project/", "bulk/", "placement-group/", "placement-group/", "reservation/", "reservation/"}
	if len(own.Items) != len(want) || len(foreign.Items) != 0 {
		t.Fatalf("own: %+v\nforeign: %+v", own.Items, foreign.Items)
	}
	for i, e := range own.Items {
		if !strings.Contains(e.Subject, want[i]) || e.Org != w.org.ID || e.TraceID == "" { // OB13
			t.Errorf("event %d is %+v, want one about a %s", i, e, want[i])
		}
	}
	w.expect(w.do("GET", "/v1/projects/demo/history?types=vm.expiring,vm.expired,vm.binned,vm.restored,vm.drift_detected", w.token, nil), 200)
}

// N5: operators could not list the events of one VM.
func TestAnOperatorListsTheEventsOfOneVM(t *testing.T) {
	w := newWorld(t)
	a := w.created("a")
	w.created("b")
	w.publish()
	var page v1.Page[v1.Event]
	w.do("GET", "/v1/ops/history?vm="+string(a.ResourceID), w.ops, nil).into(t, &page)
	if len(page.Items) != 1 || page.Items[0].VM != a.ResourceID {
		t.Errorf("got %+v", page.Items)
	}
}
