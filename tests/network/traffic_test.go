package network_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// A connection crosses two chassis and a router, once a rule allows it.
func TestARuleOpensAPortAcrossChassis(t *testing.T) {
	c := startCloud(t)
	vpc, web := c.isolatedVPC(t), c.group(t)
	client, server := c.boot(t, c.subnet(t, vpc, 1), 10, "chassis1"), c.boot(t, c.subnet(t, vpc, 2), 10, "chassis2", web)
	web.Rules = allow(webPort, network.Rule{CIDR: client.subnet.CIDRs[v4]})
	c.sync(t, web)
	client.reaches(t, server.host, server.at(v4, webPort))
	client.cannotReach(t, server.host, server.at(v4, otherPort))
}

// Each scenario has its own VPCs in one lab. chassis1 and chassis2 are the gateways.
func TestTraffic(t *testing.T) {
	c := startCloud(t, "chassis1", "chassis2", "chassis3")
	t.Run("Healthy", func(t *testing.T) {
		for name, scenario := range map[string]func(*testing.T){
			"OverlappingVPCs":      c.overlappingVPCs,
			"DHCP":                 c.dhcp,
			"DefaultDeny":          c.defaultDeny,
			"RuleByCIDR":           c.ruleByCIDR,
			"RuleByGroup":          c.ruleByGroup,
			"RestrictEgress":       c.restrictEgress,
			"Spoofing":             c.spoofing,
			"RateLimits":           c.rateLimits,
			"OutboundNAT":          c.outboundNAT,
			"FloatingIP":           c.floatingIP,
			"PrivateAddresses":     c.privateAddresses,
			"DeniedDestinations":   c.deniedDestinations,
			"LoadBalancer":         c.loadBalancer,
			"IsolatedLoadBalancer": c.isolatedLoadBalancer,
			"HealthChecks":         c.healthChecks,
			"VLAN":                 c.vlan,
			"HealthCheckAddress":   c.healthCheckAddress,
			"ForeignSources":       c.foreignSources,
			"AnnouncedBalancer":    c.announcedBalancer,
			"Broadcasts":           c.broadcasts,
			"LargeDatagrams":       c.largeDatagrams,
			"BalancerEdges":        c.balancerEdges,
		} {
			t.Run(name, func(t *testing.T) { t.Parallel(); scenario(t) })
		}
	})
	t.Run("GatewayFailover", c.gatewayFailover)
	// ovn-controller skips a flow that it cannot parse, and a skipped drop would leave a port open.
	if errors := c.Exec(t, "outside", "sh", "-c", `grep -h 'error parsing' "$OVN_LOGDIR"/../*/ovn-controller.log; [ $? -le 1 ]`); errors != "" {
		t.Error(errors)
	}
}

func (c *cloud) overlappingVPCs(t *testing.T) {
	open, red, blue := c.openGroup(t), c.publicVPC(t), c.publicVPC(t)
	red1, blue1 := c.subnet(t, red, 1), c.subnet(t, blue, 1)
	redClient, redServer := c.boot(t, red1, 10, "chassis1"), c.boot(t, red1, 11, "chassis2", open)
	blueClient, blueServer := c.boot(t, blue1, 10, "chassis2"), c.boot(t, blue1, 11, "chassis1", open)
	onlyRed, routed := c.boot(t, red1, 12, "chassis2", open), c.boot(t, c.subnet(t, red, 2), 10, "chassis2", open)
	eachVersion(t, func(t *testing.T, v int) {
		redClient.reaches(t, redServer.host, redServer.at(v, webPort))
		blueClient.reaches(t, blueServer.host, redServer.at(v, webPort))
		for _, server := range []*vm{onlyRed, routed} {
			wantClient(t, redClient.reaches(t, server.host, server.at(v, webPort)), redClient.ip[v])
			blueClient.cannotReach(t, server.host, server.at(v, webPort))
		}
	})
}

func (c *cloud) vlan(t *testing.T) {
	open, vpc := c.openGroup(t), c.publicVPC(t)
	s := c.subnet(t, vpc, 1)
	s.VLAN = 101
	c.sync(t, s)
	neighbor, routed := c.boot(t, s, 10, "chassis3", open), c.boot(t, c.subnet(t, vpc, 2), 10, "chassis1", open)
	closed := c.boot(t, s, 11, "chassis2")
	guest := &host{Machine: c.PlugVLAN(t, "vlan101", "chassis3", 101), ip: addressesIn(s, 20)}
	stray := &host{Machine: c.PlugVLAN(t, "vlan102", "chassis3", 102), ip: addressesIn(s, 21)}
	c.configure(t, guest, s)
	c.configure(t, stray, s)
	eachVersion(t, func(t *testing.T, v int) {
		for _, peer := range []*vm{neighbor, routed} {
			wantClient(t, guest.reaches(t, peer.host, peer.at(v, webPort)), guest.ip[v])
			peer.reaches(t, guest, guest.at(v, webPort))
		}
		wantClient(t, guest.reaches(t, c.outside, c.outside.at(v, webPort)), vpc.Uplinks[v].Address.Addr())
		closed.reaches(t, guest, guest.at(v, webPort))
		guest.cannotReach(t, closed.host, closed.at(v, webPort))
		stray.cannotReach(t, neighbor.host, neighbor.at(v, webPort))

		private, public := addressesIn(s, 100)[v], c.publicAddresses()[v]
		lb := c.newBalancer(vpc, v, []netip.Addr{private, public})
		lb.Members = []network.Member{{Address: guest.ip[v], Prober: network.Prober(s.CIDRs[v])}}
		c.sync(t, lb)
		neighbor.reaches(t, guest, netip.AddrPortFrom(private, balancedPort))
		routed.reaches(t, guest, netip.AddrPortFrom(private, balancedPort))
		c.outside.reaches(t, guest, netip.AddrPortFrom(public, balancedPort))

		for i, member := range []*vm{routed, neighbor} {
			address := addressesIn(s, 101+i)[v]
			c.sync(t, c.newBalancer(vpc, v, []netip.Addr{address}, member))
			guest.reaches(t, member.host, netip.AddrPortFrom(address, balancedPort))
		}
	})
}

func (c *cloud) gatewayFailover(t *testing.T) {
	vpc := c.publicVPC(t)
	server, public := c.boot(t, c.subnet(t, vpc, 1), 10, "chassis3", c.openGroup(t)), c.publicAddresses()
	for v := range public {
		c.sync(t, network.FloatingIP{ID: c.newID("fip"), VPC: vpc.ID, Address: public[v], Target: server.ip[v]})
	}
	client := c.boot(t, server.subnet, 11, "chassis3")
	check := func(t *testing.T, v int) {
		c.outside.reaches(t, server.host, netip.AddrPortFrom(public[v], webPort))
		client.reaches(t, c.outside, c.outside.at(v, webPort))
	}
	t.Run("Before", func(t *testing.T) { eachVersion(t, check) })
	c.StopChassis(t, c.gatewayOf(t, vpc))
	t.Run("After", func(t *testing.T) { eachVersion(t, check) })
}

// gatewayOf returns the chassis through which the public network reaches a VPC.
func (c *cloud) gatewayOf(t *testing.T, vpc network.VPC) string {
	t.Helper()
	ports := c.Exec(t, "outside", "ovn-sbctl", "--format=csv", "--data=bare", "--columns=chassis,mac", "find", "Port_Binding", "type=chassisredirect")
	for line := range strings.Lines(ports) {
		if chassis, addresses, _ := strings.Cut(line, ","); strings.Contains(addresses, " "+vpc.Uplinks[v4].Address.String()) {
			return c.Exec(t, "outside", "ovn-sbctl", "--bare", "--columns=name", "list", "Chassis", chassis)
		}
	}
	t.Fatalf("no gateway port has the address %s:\n%s", vpc.Uplinks[v4].Address, ports)
	return ""
}
