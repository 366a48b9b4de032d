package ovn

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/backend"
	"github.com/lotuscloud/hcp/internal/backend/backendtest"
	"github.com/lotuscloud/hcp/internal/backend/ovn/ovntest"
)

func configOf(c *ovntest.Central) backend.Config {
	return backend.Config{Endpoint: c.Northbound, Options: map[string]string{
		"southbound": c.Southbound, "dns_servers": "192.0.2.53,2001:db8::53",
		"public_network": "public", "gateway_chassis": "gw1,gw2", "vlan_network": "trunk", "vlan_chassis": "gw1",
	}}
}

func TestConformance(t *testing.T) {
	t.Parallel()
	c := ovntest.Start(t)
	backendtest.Run(t, backendtest.Suite{
		Driver: Driver(), Config: configOf(c), Unreachable: backend.Config{Endpoint: c.Endpoint("absent")}, Fixture: backendtest.Network,
	})
	for _, table := range managedTables() {
		if left := c.NBCtl("list", table); left != "" {
			t.Errorf("rows are left in %s:\n%s", table, left)
		}
	}
}
