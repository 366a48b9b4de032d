package network_test

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/tests/harness"
)

// OVN lets its health checks bypass all ACLs, and knows them only by their MAC address. A port without port security
// could use that address to reach any port of its neighbors.
func (c *cloud) healthCheckAddress(t *testing.T) {
	s := c.subnet(t, c.isolatedVPC(t), 1)
	server := c.boot(t, s, 10, "chassis1", c.group(t, allow(webPort, network.Rule{CIDR: s.CIDRs[v4]})...))
	client := c.boot(t, s, 11, "chassis2")
	client.port().Secured = false
	c.sync(t, client.object)
	client.reaches(t, server.host, server.at(v4, webPort))
	mac := strings.Trim(c.Exec(t, "outside", "ovn-nbctl", "get", "NB_Global", ".", "options:svc_monitor_mac"), `"`)
	c.Exec(t, client.Name, "sh", "-ec", fmt.Sprintf("ip link set eth0 address %s; ip neighbor replace %s lladdr %s dev eth0", mac, server.ip[v4], server.port().MAC))
	client.cannotReach(t, server.host, server.at(v4, otherPort))
}

// Broadcasts and multicasts skip connection tracking, but not the rules.
func (c *cloud) broadcasts(t *testing.T) {
	const port = 5000
	s := c.subnet(t, c.isolatedVPC(t), 1)
	client, open, closed := c.boot(t, s, 10, "chassis1"), c.boot(t, s, 11, "chassis2", c.openGroup(t)), c.boot(t, s, 12, "chassis2")
	for _, server := range []*vm{open, closed} {
		must(t, server.In(func() error { return server.listen(netip.AddrPortFrom(netip.IPv6Unspecified(), port)) }))
	}
	var nic *net.Interface
	must(t, client.In(func() (err error) { nic, err = net.InterfaceByName("eth0"); return err }))
	everyone := pair{network.LastAddress(s.CIDRs[v4]), netip.IPv6LinkLocalAllNodes().WithZone(strconv.Itoa(nic.Index))}
	eachVersion(t, func(t *testing.T, v int) {
		to := netip.AddrPortFrom(everyone[v], port)
		harness.Eventually(t, patience, "the open port gets the datagram", func() string {
			_, err := client.try("udp", to, to.String())
			if _, isSeen := open.seen.Load(to.String()); !isSeen {
				return fmt.Sprint(err)
			}
			return ""
		})
		if _, isSeen := closed.seen.Load(to.String()); isSeen {
			t.Errorf("a datagram to %s reaches a port without rules", to)
		}
	})
}

// A VPC used to route out any source address without NAT, so a port without port security passed the CIDR rules of
// other tenants.
func (c *cloud) foreignSources(t *testing.T) {
	vpc, forged := c.publicVPC(t), pair{netip.MustParseAddr("192.0.2.99"), netip.MustParseAddr("2001:db8:99::99")}
	server, client := c.boot(t, c.subnet(t, vpc, 1), 10, "chassis1", c.openGroup(t)), c.boot(t, c.subnet(t, c.publicVPC(t), 1), 10, "chassis2")
	client.port().Secured = false
	c.sync(t, client.object)
	eachVersion(t, func(t *testing.T, v int) {
		public := netip.AddrPortFrom(c.publicAddresses()[v], webPort)
		c.sync(t, network.FloatingIP{ID: c.newID("fip"), VPC: vpc.ID, Address: public.Addr(), Target: server.ip[v]})
		client.reaches(t, server.host, public)
		c.Exec(t, client.Name, "sh", "-ec", fmt.Sprintf("ip address add %[1]s dev eth0; ip route add %[2]s via %[3]s dev eth0 src %[1]s",
			forged[v], public.Addr(), network.Gateway(client.subnet.CIDRs[v])))
		client.cannotReach(t, server.host, public)
	})
}
