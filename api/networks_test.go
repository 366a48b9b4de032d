package api_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// frontID is the network that the tests' world has.
const frontID = "net_0193a5b2c4d87e0f9a1b2c3d4e5f6071"

func TestAWireIsNotPublishedTwiceWithOneRange(t *testing.T) {
	t.Parallel()
	// Two networks were one bridge with one range, and two VMs had one address.
	w := newWorld(t)
	for body, want := range map[string]int{
		`{"name":"again","zone":"local","cidr":"10.0.0.0/25","clusters":{"` + string(w.cluster.ID) + `":"secret-bridge"}}`: 409,
		`{"name":"other","zone":"local","cidr":"10.1.0.0/24","clusters":{"` + string(w.cluster.ID) + `":"secret-bridge"}}`: 201,
	} {
		if r := w.do("POST", "/v1/ops/networks", w.ops, body); r.status != want {
			t.Errorf("%s: %d, want %d: %s", body, r.status, want, r.body)
		}
	}
}

func TestAWireThatTheClusterLacksIsNotPublished(t *testing.T) {
	t.Parallel()
	// A bridge with a slip of the pen was published, and each VM on it failed at its create.
	w := newWorld(t)
	body := `{"name":"slip","zone":"local","clusters":{"` + string(w.cluster.ID) + `":"secret-brigde"}}`
	if r := w.do("POST", "/v1/ops/networks", w.ops, body); r.status != 400 || !strings.Contains(string(r.body), "available networks: default, secret-bridge") {
		t.Errorf("%d: %s", r.status, r.body)
	}
	w.owner.refuse = func(c hcp.Command) (hcp.Answer, error, bool) {
		return hcp.Answer{Fault: hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "away").Wire()}, nil, c.Verb == hcp.VerbClusterLook
	}
	if r := w.do("POST", "/v1/ops/networks", w.ops, body); r.status != 201 || !strings.Contains(string(r.body), `"unchecked":["`) {
		t.Errorf("of a cluster that is away: %d: %s", r.status, r.body)
	}
}

func TestADryRunRefusesAnAddressThatIsTaken(t *testing.T) {
	t.Parallel()
	// The dry run accepted the address of another VM, and the create refused it.
	w := newWorld(t)
	w.commit(persistence.Commit{Addresses: []persistence.AddressChange{{Network: frontID, IP: "10.0.0.5", VM: "vm_gone"}}})
	create := func() reply {
		return w.do("POST", "/v1/projects/demo/vms?dry_run=true", w.token,
			`{"name":"fresh","image":"debian","flavor":"small","networks":["front"],"addresses":{"front":"10.0.0.5"}}`, "Idempotency-Key", w.ids.New(hcp.KindCommand))
	}
	if r := create(); r.status != 409 || !strings.Contains(string(r.body), "address_taken") {
		t.Errorf("%d: %s", r.status, r.body)
	}
	// Its VM is no more, but may have left its machine: an operator sees that, and frees it.
	one := "/v1/ops/networks/" + frontID + "/addresses"
	if r := w.do("GET", one, w.ops, nil); r.status != 200 || !strings.Contains(string(r.body), `"left":true`) {
		t.Errorf("%d: %s", r.status, r.body)
	}
	for _, want := range []int{204, 404} {
		if r := w.do("DELETE", one+"/10.0.0.5", w.ops, nil); r.status != want {
			t.Errorf("%d, want %d: %s", r.status, want, r.body)
		}
	}
	if r := create(); r.status != 200 {
		t.Errorf("%d: %s", r.status, r.body)
	}
}

func TestATenantCannotSeeOrUseANetworkOfServices(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.enableFormats(hcp.FormatServiceNetworks)
	var created struct{ ID string }
	w.do("POST", "/v1/ops/networks", w.ops,
		`{"name":"agents","zone":"local","services_only":true,"clusters":{"`+string(w.cluster.ID)+`":"default"}}`).into(t, &created)
	for _, ref := range []string{"agents", created.ID} {
		operator, tenant := w.do("GET", "/v1/ops/networks/"+ref, w.ops, nil), w.do("GET", "/v1/projects/demo/networks/"+ref, w.token, nil)
		if operator.status != 200 || tenant.status != 404 {
			t.Errorf("%s: an operator gets %d, and a tenant %d", ref, operator.status, tenant.status)
		}
	}
	for _, list := range []string{"networks", "resources", "graph", "graph?from=" + created.ID} {
		r := w.do("GET", "/v1/projects/demo/"+list, w.token, nil)
		if isFound := r.status == 200; strings.Contains(string(r.body), "agents") || isFound == strings.Contains(list, created.ID) {
			t.Errorf("%s gives the tenant %d %s", list, r.status, r.body)
		}
	}
	body := `{"name":"fresh","image":"debian","flavor":"small","networks":["agents"]}`
	if r := w.do("POST", "/v1/projects/demo/vms", w.token, body, "Idempotency-Key", "k"); r.status != 404 {
		t.Errorf("a create gets %d: %s", r.status, r.body)
	}
}
