package api_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// expect checks the status of a response and that its body contains each text.
func (w *world) expect(r reply, status int, texts ...string) {
	w.t.Helper()
	for _, text := range append(texts, "") {
		if r.status != status || !strings.Contains(string(r.body), text) {
			w.t.Errorf("want %d with %q, got %d %s", status, text, r.status, r.body)
			return
		}
	}
}

func (w *world) publishNetwork(name, fields string) reply {
	return w.do("POST", "/v1/ops/networks", w.ops,
		fmt.Sprintf(`{"name":%q,"zone":"local","clusters":{%q:"secret-bridge"},%s}`, name, w.cluster.ID, fields))
}

func (w *world) tryAddress(network, address string) reply {
	body := w.vmBody("web")
	body["networks"], body["addresses"] = []string{network}, map[string]string{network: address}
	return w.do("POST", "/v1/projects/demo/vms?dry_run=true", w.token, body, "Idempotency-Key", "k")
}

// S1: addresses were stored and compared as they were typed.
func TestAddressSpellingsAreOneAddress(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r := w.publishNetwork("six", `"cidr":"2001:0DB8::/64","gateway":"2001:DB8:0::1","dns":["::FFFF:10.0.0.2"]`)
	w.expect(r, 201, `"2001:db8::/64"`, `"2001:db8::1"`, `["10.0.0.2"]`)
	w.expect(w.publishNetwork("mapped", `"cidr":"::ffff:10.0.0.0/120"`), 409, "overlap")

	var six v1.OpsNetwork
	r.into(t, &six)
	w.commit(persistence.Commit{Addresses: []persistence.AddressChange{
		{Network: six.ID, IP: "2001:db8::10", VM: "vm_gone"}, {Network: frontID, IP: "10.0.0.5", VM: "vm_gone"}}})
	for network, address := range map[string]string{"six": "2001:DB8:0::0010", "front": "::ffff:10.0.0.5"} {
		w.expect(w.tryAddress(network, address), 409, "address_taken")
		w.expect(w.do("DELETE", "/v1/ops/networks/"+network+"/addresses/"+address, w.ops, nil), 204)
		w.expect(w.tryAddress(network, address), 200)
	}
}

// S1: a network that an earlier release stored with an IPv4-mapped CIDR keeps working.
func TestStoredMappedNetworkKeepsItsAddresses(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	old := hcp.Network{ID: hcp.NetworkID(w.ids.New(hcp.KindNetwork)), Name: "old", Zone: w.zone.ID, CIDR: "::FFFF:10.9.0.0/120",
		On: map[hcp.ClusterID]string{w.cluster.ID: "secret-bridge"}}
	w.commit(persistence.Commit{
		Records:   []persistence.RecordChange{w.record(persistence.RecordNetwork, string(old.ID), string(old.Zone)+"/old", string(old.Zone), old)},
		Addresses: []persistence.AddressChange{{Network: old.ID, IP: "::ffff:10.9.0.5", VM: "vm_gone"}},
	})
	for _, address := range []string{"::ffff:10.9.0.5", "10.9.0.5"} {
		w.expect(w.tryAddress("old", address), 409, "address_taken")
	}
	w.expect(w.publishNetwork("new", `"cidr":"10.9.0.0/24"`), 409, "overlap")
	w.expect(w.do("DELETE", "/v1/ops/networks/old/addresses/10.9.0.5", w.ops, nil), 204)
}

// S1: the network of a fixed address was not found unless its name was in NFC.
func TestAddressKeysAreNormalised(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.expect(w.publishNetwork("büro", `"cidr":"10.8.0.0/24"`), 201)
	w.expect(w.tryAddress("bu\u0308ro", "10.8.0.5"), 200)
	body := w.vmBody("web")
	body["networks"], body["addresses"] = []string{"büro"}, map[string]string{"büro": "10.8.0.5", "bu\u0308ro": "10.8.0.6"}
	w.expect(w.do("POST", "/v1/projects/demo/vms", w.token, body, "Idempotency-Key", "k"), 400, "repeated")
}

// S1: a list that named one resource by its name and by its ID counted it twice.
func TestOneResourceNamedTwiceCountsOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.expect(w.do("PATCH", "/v1/ops/images/debian", w.ops, map[string]any{"orgs": []any{"acme", w.org.ID}}), 200,
		fmt.Sprintf(`[%q]`, w.org.ID))
	w.expect(w.do("POST", "/v1/ops/networks", w.ops, fmt.Sprintf(
		`{"name":"n","zone":"local","clusters":{%q:"default",%q:"secret-bridge"}}`, w.cluster.Name, w.cluster.ID)), 400, "repeated")

	vm := w.created("web").Resource
	var bulk v1.Bulk
	w.do("POST", "/v1/projects/demo/bulk/delete?dry_run=true", w.token, map[string]any{"vms": []any{"web", vm.ID, vm.LRN}},
		"Idempotency-Key", "k").into(t, &bulk)
	if len(bulk.Items) != 1 {
		t.Errorf("the bulk request has the items %+v", bulk.Items)
	}
}

// S1: an LRN did not stand for its resource in a filter on id, in a user's quota or for a policy.
func TestLRNsAreResolved(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	vm := w.created("web").Resource
	list := func(op string) reply {
		return w.do("GET", "/v1/projects/demo/vms?filter="+url.QueryEscape(fmt.Sprintf("id %s %q", op, vm.LRN)), w.token, nil)
	}
	w.expect(list("="), 200, string(vm.ID))
	w.expect(list("!="), 200, `"items":[]`)

	user := url.PathEscape(hcp.LRNOf("project", string(w.project.ID)) + "/alice")
	w.expect(w.do("GET", "/v1/ops/quotas/user/"+user, w.ops, nil), 200, string(w.project.ID)+"/alice")

	var policy v1.Policy
	w.do("GET", "/v1/ops/policies/no-giants", w.ops, nil).into(t, &policy)
	w.expect(w.do("GET", "/v1/ops/policies/"+url.PathEscape(policy.LRN), w.ops, nil), 200)
}
