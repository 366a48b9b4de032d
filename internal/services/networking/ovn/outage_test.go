package ovn

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
)

func TestDatabaseRestart(t *testing.T) {
	c := startCloud(t)
	group := network.SecurityGroup{ID: "sg_new"}
	c.Stop("nb")
	expectError(t, c.try(group.ID, group), hcp.CodeProviderUnavailable, "unavailable")
	_, _, err := c.Check(t.Context())
	expectError(t, err, hcp.CodeProviderUnavailable, c.Northbound)
	c.Serve("nb")
	c.put(group)
	c.expectDrift("the restart", "")
}

func TestStoppedNorthd(t *testing.T) {
	c := startCloud(t)
	c.Stop("northd")
	c.northdTimeout = 50 * time.Millisecond
	_, _, err := c.Check(t.Context())
	expectError(t, err, hcp.CodeProviderUnavailable, "start ovn-northd")
	group := network.SecurityGroup{ID: "sg_new"}
	for range 2 { // The second call finds the rows written.
		expectError(t, c.try(group.ID, group), hcp.CodeProviderUnavailable, "not applying changes")
	}
	c.StartNorthd()
	c.northdTimeout = northdTimeout
	c.put(group)
	if sets := c.SBCtl("find", "Address_Set", "name=hcp_sg_new_ip4"); sets == "" {
		t.Error("Sync returned before the southbound database had the group")
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	c := ovntest.Start(t)
	p := openProvider(t, configOf(c))
	expectWarnings := func(p *provider, want ...string) {
		t.Helper()
		_, got, err := p.Check(t.Context())
		if err != nil || len(got) != len(want) {
			t.Fatalf("Check = %q, %v; want %q", got, err, want)
		}
		for i := range want {
			if !strings.Contains(got[i], want[i]) {
				t.Errorf("got the warning %q; want %q", got[i], want[i])
			}
		}
	}
	before := c.NBCtl("get", tableGlobal, ".", "nb_cfg")
	c.SBCtl(strings.Fields("chassis-add gw1 geneve 127.0.0.1 -- set Chassis gw1 other_config:ovn-bridge-mappings=public:br-ex")...)
	expectWarnings(p, "gw2 in gateway_chassis is not registered", "gw1 in vlan_chassis has no bridge for the network trunk")
	if after := c.NBCtl("get", tableGlobal, ".", "nb_cfg"); after != before {
		t.Errorf("Check advanced nb_cfg from %s to %s although ovn-northd is active", before, after)
	}

	config := configOf(c)
	config.Options = map[string]string{"public_network": "public", "southbound": c.Endpoint("absent")}
	expectWarnings(openProvider(t, config), "both public_network and gateway_chassis", "cannot read the southbound database")

	config.Options, config.Endpoint = nil, c.Southbound
	_, _, err := openProvider(t, config).Check(t.Context())
	expectError(t, err, hcp.CodeProviderUnavailable, "does not have the database OVN_Northbound")

	schema, err := os.ReadFile(filepath.Join(ovntest.SchemaDir, "ovn-nb.ovsschema"))
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ name, schema, arg, want string }{
		{"backup", string(schema), "--sync-from=" + c.Northbound, "refuses changes"},
		{"old", strings.Replace(string(schema), `"version": "7`, `"version": "6`, 1), "--active", "too old"},
		{"lacking", strings.Replace(string(schema), `"ip_port_mappings"`, `"renamed"`, 1), "--active", "no column ip_port_mappings"},
	} {
		if err := os.WriteFile(filepath.Join(c.Dir, "schema"), []byte(test.schema), 0o600); err != nil {
			t.Fatal(err)
		}
		c.Run("ovsdb-tool", "create", test.name+".db", "schema")
		c.Serve(test.name, test.arg)
		config.Endpoint = c.Endpoint(test.name)
		_, _, err := openProvider(t, config).Check(t.Context())
		expectError(t, err, hcp.CodeProviderUnavailable, test.want)
	}
}
