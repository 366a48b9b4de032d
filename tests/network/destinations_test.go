package network_test

import (
	"maps"
	"net/netip"
	"testing"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn"
	"github.com/lotuscloud/hcp/tests/harness"
)

// NW12: nothing kept a VM from the operator's addresses. Those can still connect to a floating IP.
func (c *cloud) deniedDestinations(t *testing.T) {
	vpc := c.publicVPC(t)
	s := c.subnet(t, vpc, 1)
	plain, floating := c.boot(t, s, 10, "chassis3"), c.boot(t, s, 11, "chassis2", c.openGroup(t))
	public := c.publicAddresses()
	for v := range public {
		c.sync(t, network.FloatingIP{ID: c.newID("fip"), VPC: vpc.ID, Address: public[v], Target: floating.ip[v]})
		plain.reaches(t, c.outside, c.outside.at(v, webPort))
	}

	// Only this VPC is synchronized with the option.
	options := maps.Clone(c.Options)
	options[network.OptionDenied] = harness.Internet + "," + harness.Internet6
	driver, err := ovn.Driver().Open(backend.Config{Endpoint: c.Endpoint, Options: options, Installation: "traffic", Clock: clock.Real()})
	must(t, err)
	t.Cleanup(func() { must(t, driver.Close()) })
	(&cloud{driver: driver}).sync(t, vpc)

	eachVersion(t, func(t *testing.T, v int) {
		plain.stopsReaching(t, c.outside, c.outside.at(v, webPort))
		floating.stopsReaching(t, c.outside, c.outside.at(v, webPort))
		c.outside.reachesBy(t, "tcp", floating.host, netip.AddrPortFrom(public[v], webPort))
		plain.reaches(t, floating.host, netip.AddrPortFrom(public[v], webPort))
	})
}
