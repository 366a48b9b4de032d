package ovn

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
)

func configOf(c *ovntest.Central) backend.Config {
	return backend.Config{Endpoint: c.Northbound, Installation: "t", Clock: clock.Real(), Options: map[string]string{
		"southbound": c.Southbound, "dns_servers": "192.0.2.53,2001:db8::53",
		"public_network": "public", "gateway_chassis": "gw1,gw2", "vlan_network": "trunk", "vlan_chassis": "gw1",
	}}
}

func openProvider(t *testing.T, c backend.Config) *provider {
	t.Helper()
	b, err := Driver().Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return b.(*provider)
}

// cloud is a real OVN that has the objects of backendtest.Network.
type cloud struct {
	*ovntest.Central
	*provider
	t   *testing.T
	all []backend.Object
}

func startCloud(t *testing.T) *cloud {
	t.Parallel()
	central := ovntest.Start(t)
	c := &cloud{Central: central, provider: openProvider(t, configOf(central)), t: t}
	for _, o := range backendtest.Network("t").Objects {
		c.put(o)
	}
	return c
}

func (c *cloud) indexOf(id string) int {
	return slices.IndexFunc(c.all, func(o backend.Object) bool { return o.ObjectID() == id })
}

func (c *cloud) object(id string) backend.Object { return c.all[c.indexOf(id)] }

func (c *cloud) try(id string, o backend.Object) error {
	_, err := c.Sync(c.t.Context(), id, backendtest.Want(o))
	return err
}

func (c *cloud) put(o backend.Object) {
	c.t.Helper()
	if err := c.try(o.ObjectID(), o); err != nil {
		c.t.Fatalf("Sync(%s): %v", o.ObjectID(), err)
	}
	if i := c.indexOf(o.ObjectID()); i >= 0 {
		c.all[i] = o
	} else {
		c.all = append(c.all, o)
	}
}

func (c *cloud) remove(ids ...string) {
	c.t.Helper()
	for _, id := range ids {
		if err := c.try(id, nil); err != nil {
			c.t.Fatalf("removing %s: %v", id, err)
		}
		c.all = slices.Delete(c.all, c.indexOf(id), c.indexOf(id)+1)
	}
}

func (c *cloud) expectDrift(after, want string) []string {
	c.t.Helper()
	ids, err := c.Drifted(c.t.Context(), c.all)
	if err != nil || strings.Join(ids, " ") != want {
		c.t.Errorf("after %s: Drifted = %v, %v; want [%s]", after, ids, err, want)
	}
	return ids
}

func expectError(t *testing.T, err error, code hcp.Code, text string) {
	t.Helper()
	if !hcp.IsCode(err, code) {
		t.Errorf("got %v; want %s", err, code)
	} else if e := hcp.AsError(err); !strings.Contains(e.Error()+e.Hint, text) && (len(e.Fields) == 0 || !strings.Contains(e.Fields[0].Detail, text)) {
		t.Errorf("got %v (%s); want it to mention %q", err, e.Hint, text)
	}
}

func TestConformance(t *testing.T) {
	t.Parallel()
	c := ovntest.Start(t)
	backendtest.Run(t, backendtest.Suite{
		Driver: Driver(), Config: configOf(c), Unreachable: backend.Config{Endpoint: c.Endpoint("absent")}, Fixture: backendtest.Network,
	})
	var listAll []string
	for _, table := range managedTables() {
		listAll = append(listAll, "--", "list", table)
	}
	if left := c.NBCtl(listAll...); left != "" {
		t.Errorf("rows are left:\n%s", left)
	}
	if log := c.Log("northd"); strings.Contains(log, "|northd|WARN|") || strings.Contains(log, "|ERR|") {
		t.Errorf("ovn-northd objects to the rows:\n%s", log)
	}
}
