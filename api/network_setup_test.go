package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	publicPool = `{"name":"public","cidr":"203.0.113.0/24","gateway":"203.0.113.1","range":"203.0.113.10-203.0.113.20"}`
	wwwVLAN    = "/v1/ops/vlans/demo%2Fwww"
)

// simulatedSetup has the simulated drivers, whose state is w.providers.
func (w *world) simulatedSetup() *netsetup.Service {
	w.providers = new(simulated.World)
	registry := &backend.Registry{Store: w.store, Sealer: plainSealer{}, Clock: w.clock, Drivers: map[string]backend.Driver{
		"sim-network": network.SimulatedDriver(w.providers), "sim-dns": dns.SimulatedDriver(new(simulated.World)),
		"sim-backup": backuptarget.SimulatedDriver(w.t.TempDir())}}
	registry.Seed = func(context.Context) ([]byte, error) { return []byte("seed"), nil }
	syncer := &netsync.Syncer{Store: w.store, Providers: registry, Models: []netsync.Model{networking.Synced()}}
	return &netsetup.Service{Registry: registry, Syncer: syncer}
}

func (w *world) enableFormats(formats ...hcp.Format) {
	installation, rec, err := persistence.ReadInstallation(w.t.Context(), w.store)
	must(w.t, err)
	if installation.Formats == nil {
		installation.Formats = map[hcp.Format]time.Time{}
	}
	for _, f := range formats {
		installation.Formats[f] = w.clock.Now()
	}
	rec.Body, err = json.Marshal(installation)
	must(w.t, err)
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: rec}}})
}

// allowSubnets adds whichever of these is missing: the provider net, the pool public, and the subnet www on VLAN 120.
func (w *world) allowSubnets() {
	w.enableFormats(guardedKinds().Formats()...)
	w.do("POST", "/v1/ops/providers", w.ops, `{"name":"net","driver":"sim-network"}`)
	w.do("POST", "/v1/ops/ip-pools", w.ops, publicPool)
	w.do("POST", "/v1/projects/demo/vpcs", w.token, `{"name":"prod","cidr":"10.0.0.0/16"}`, "Idempotency-Key", "prod")
	w.do("POST", "/v1/projects/demo/subnets", w.token, `{"name":"www","vpc":"prod","cidr":"10.0.1.0/24","zone":"local"}`, "Idempotency-Key", "www")
	w.do("PUT", wwwVLAN, w.ops, vlanBody(120, "vmbr0:120"))
}

func isNetworkSetup(r api.Route) bool {
	return strings.Contains(r.ID, "ip_pools.") || strings.HasPrefix(r.ID, "ops.providers.") || strings.HasPrefix(r.ID, "ops.vlans.")
}

func vlanBody(vlan int, providerNetwork string) string {
	return fmt.Sprintf(`{"vlan":%d,"clusters":{"cl-secret-name":%q}}`, vlan, providerNetwork)
}

// expectOps sends an operator's request below /v1/ops, and checks its reason. That of a success is empty.
func (w *world) expectOps(reason, method, path string, body any) reply {
	w.t.Helper()
	r, got := w.do(method, "/v1/ops"+strings.TrimPrefix(path, "/v1/ops"), w.ops, body), ""
	if r.status >= 400 {
		got = r.problem(w.t).Reason
	}
	if got != reason {
		w.t.Fatalf("%s %s %v: got %d %s, want the reason %q", method, path, body, r.status, r.body, reason)
	}
	return r
}

func TestNetworkSetupWaitsForTheUpgrade(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.expectOps("upgrade_incomplete", "POST", "/providers", `{"name":"net","driver":"sim-network"}`)
	w.expectOps("upgrade_incomplete", "POST", "/ip-pools", publicPool)
	w.expectOps("upgrade_incomplete", "PUT", wwwVLAN, vlanBody(120, "vmbr0:120"))
}

func TestAProviderIsCheckedBeforeItIsSaved(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	for reason, fields := range map[string]string{
		"unknown_driver":   `"driver":"nsx"`,
		"invalid_option":   `"driver":"sim-network","options":{"mtu":"9"}`,
		"preflight_failed": `"driver":"sim-network","options":{"down":"true"}`,
	} {
		w.expectOps(reason, "POST", "/providers", `{"name":"net",`+fields+`}`)
	}
	w.expectOps("no_provider", "POST", "/ip-pools", publicPool)
	w.expectOps("", "POST", "/providers", `{"name":"net","driver":"sim-network"}`)
	w.expectOps("service_taken", "POST", "/providers", `{"name":"second","driver":"sim-network"}`)
	w.expectOps("preflight_failed", "PATCH", "/providers/net", `{"options":{"down":"true"}}`)
	w.expect(w.expectOps("", "POST", "/providers/net/check", nil), 200, `"state":"healthy"`, `"options":{}`)

	w.expect(w.expectOps("", "PATCH", "/providers/net", `{"options":{"down":"true"},"unchecked":true}`), 200, `"state":"failing"`)
	if s := w.status(); s.Health != v1.HealthCritical || len(s.Attention) != 1 || s.Attention[0].Reason != "provider_failing" {
		t.Errorf("the status of a failing provider is %s with %q", s.Health, reasonsOf(s))
	}
	w.expectOps("", "PATCH", "/providers/net", `{"options":{}}`)
	if s := w.status(); len(s.Attention) > 0 {
		t.Errorf("the status still has %q", reasonsOf(s))
	}
}

func TestIPPoolsDoNotOverlapOrLoseAddresses(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.allowSubnets()
	for _, row := range [][4]string{
		{"invalid_cidr", "198.51.100.7/24", "198.51.100.1", "198.51.100.5-198.51.100.9"},
		{"invalid_cidr", "224.0.0.0/24", "224.0.0.1", "224.0.0.5-224.0.0.9"},
		{"invalid_address", "198.51.100.0/24", "198.51.100.255", "198.51.100.5-198.51.100.9"},
		{"invalid_range", "198.51.100.0/24", "198.51.100.1", "198.51.100.9-198.51.100.5"},
		{"invalid_range", "198.51.100.0/24", "198.51.100.1", "198.51.100.0-198.51.100.1"},
		{"invalid_range", "198.51.100.0/24", "198.51.100.1", "198.51.100.5-198.51.101.5"},
		{"overlap", "203.0.113.0/24", "203.0.113.1", "203.0.113.20-203.0.113.30"},
		{"overlap", "203.0.113.0/24", "203.0.113.2", "203.0.113.21-203.0.113.30"},
		{"", "203.0.113.0/24", "203.0.113.1", "203.0.113.21-203.0.113.30"},
	} {
		w.expectOps(row[0], "POST", "/ip-pools", fmt.Sprintf(`{"name":"second","cidr":%q,"gateway":%q,"range":%q}`, row[1], row[2], row[3]))
	}
	w.expect(w.publishNetwork("outside", `"cidr":"203.0.113.0/24","allocation_range":"203.0.113.30-203.0.113.40"`), 409, "IP pool second")

	var used v1.Page[v1.IPPoolAddress]
	w.expectOps("", "GET", "/ip-pools/public/addresses", nil).into(t, &used)
	if len(used.Items) != 1 || used.Items[0].Kind != "vpc" || used.Items[0].Name != "prod" {
		t.Fatalf("the addresses in use are %+v, want that of the VPC prod", used.Items)
	}
	nat := netip.MustParseAddr(used.Items[0].Address)
	w.expect(w.expectOps("", "GET", "/ip-pools/public/addresses/"+nat.String(), nil), 200, `"prod"`)
	w.expect(w.do("GET", "/v1/ops/ip-pools/public/addresses/"+nat.Next().String(), w.ops, nil), 404)
	w.expectOps("in_use", "PATCH", "/ip-pools/public", `{"range":"203.0.113.100-203.0.113.110"}`)
	w.expectOps("in_use", "DELETE", "/ip-pools/public", nil)
	w.expectOps("", "PATCH", "/ip-pools/public", fmt.Sprintf(`{"range":"%s-%[1]s"}`, nat))
	w.expectReason("addresses_exhausted", "POST", "/floating-ips", `{"name":"www","pool":"public"}`)
	w.expectOps("", "DELETE", "/ip-pools/second", nil)

	if got := w.expectReason("", "GET", "/ip-pools", nil); !strings.Contains(string(got.body), `"public"`) || strings.Contains(string(got.body), "203.0.113") {
		t.Errorf("a tenant sees the pools as %s", got.body)
	}
}

func TestAVLANBelongsToOneSubnet(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.allowSubnets()
	w.expectReason("", "POST", "/subnets", `{"name":"db","vpc":"prod","cidr":"10.0.2.0/24","zone":"local"}`)
	const dbVLAN = "/vlans/demo%2Fdb"
	expectBridged := func(want map[string]int) {
		t.Helper()
		installation, _, err := persistence.ReadInstallation(t.Context(), w.store)
		must(t, err)
		for name, vlan := range want {
			var subnet hcp.ResourceView
			w.expectReason("", "GET", "/subnets/"+name, nil).into(t, &subnet)
			if got, _ := w.providers.Objects(installation.ID)[subnet.ID].(network.Subnet); got.VLAN != vlan {
				t.Fatalf("the provider bridges %s to VLAN %d, want %d", name, got.VLAN, vlan)
			}
		}
	}
	expectBridged(map[string]int{"www": 120})
	w.expectOps("vlan_taken", "PUT", dbVLAN, vlanBody(120, "vmbr1:120"))
	w.expectOps("vlan_mismatch", "PUT", dbVLAN, vlanBody(121, "vmbr0:120"))
	w.expectOps("provider_network_taken", "PUT", dbVLAN, vlanBody(121, "secret-bridge"))
	w.expectOps("provider_network_taken", "POST", "/networks", `{"name":"leak","zone":"local","clusters":{"cl-secret-name":"vmbr0:120"}}`)

	// A VLAN that is released during an outage stays bridged to its subnet, so no other subnet can have it yet.
	w.expectOps("", "PATCH", "/providers/net", `{"options":{"down":"true"},"unchecked":true}`)
	w.expectOps("vlan_not_applied", "DELETE", wwwVLAN, nil)
	w.expectOps("provider_down", "PUT", dbVLAN, vlanBody(120, "vmbr0:120"))
	expectBridged(map[string]int{"www": 120, "db": 0})
	w.expectOps("", "PATCH", "/providers/net", `{"options":{}}`)
	w.expectOps("", "PUT", dbVLAN, vlanBody(120, "vmbr0:120"))
	expectBridged(map[string]int{"www": 0, "db": 120})
}

func TestAZoneWithASubnetCannotBeDeleted(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.allowSubnets()
	w.expectOps("", "POST", "/zones", `{"name":"far","region":"here"}`)
	w.expectReason("", "POST", "/subnets", `{"name":"db","vpc":"prod","cidr":"10.0.2.0/24","zone":"far"}`)
	w.expect(w.expectOps("in_use", "DELETE", "/zones/far", nil), 409, `"db"`)
}
