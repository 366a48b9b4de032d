package network_test

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn"
	"github.com/lotuscloud/hcp/tests/harness"
)

// The IP versions, as indexes of an address pair.
const v4, v6 = 0, 1

type pair = [2]netip.Addr

// cloud is a lab and the driver that programs it.
type cloud struct {
	*harness.Lab
	driver  backend.Backend
	outside *host

	serial, publicSerial atomic.Int32
}

func startCloud(t *testing.T, chassis ...string) *cloud {
	c := &cloud{Lab: harness.OVNLab(t, chassis...)}
	c.Options["gateway_chassis"] = "chassis1,chassis2"
	c.Options["dns_servers"] = "192.0.2.53,2001:db8::53"
	var err error
	c.driver, err = ovn.Driver().Open(backend.Config{Endpoint: c.Endpoint, Options: c.Options, Installation: "traffic", Clock: clock.Real()})
	must(t, err)
	t.Cleanup(func() { must(t, c.driver.Close()) })
	c.outside = &host{Machine: c.Outside, ip: pair{netip.MustParseAddr(harness.Internet), netip.MustParseAddr(harness.Internet6)}}
	c.outside.serve(t)
	// Clients outside use the internet addresses, so that replies need the VPC's default route.
	c.Exec(t, "outside", "sh", "-ec", fmt.Sprintf(`echo 2 >/proc/sys/net/ipv4/conf/public/arp_announce
		ip route replace %s dev public src %s
		ip route add %s dev public src %s metric 1`, harness.PublicCIDR, harness.Internet, harness.PublicCIDR6, harness.Internet6))
	// OVN does not announce an IPv6 address that has moved, so the gateway has to ask again soon.
	c.Exec(t, "outside", "sh", "-ec", "cd /proc/sys/net/ipv6/neigh/public; echo 1000 >base_reachable_time_ms; echo 1 >delay_first_probe_time")
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *cloud) newID(prefix string) string { return fmt.Sprintf("%s_%032x", prefix, c.serial.Add(1)) }

// publicAddresses returns unused addresses of the public network.
func (c *cloud) publicAddresses() pair {
	n := c.publicSerial.Add(1) + 1
	return pair{netip.MustParseAddr(fmt.Sprintf("203.0.113.%d", n)), netip.MustParseAddr(fmt.Sprintf("2001:db8:113::%d", n))}
}

func (c *cloud) sync(t *testing.T, o backend.Object) {
	t.Helper()
	c.syncID(t, o.ObjectID(), o)
	c.settle(t, o)
}

func (c *cloud) remove(t *testing.T, o backend.Object) { t.Helper(); c.syncID(t, o.ObjectID(), nil) }

func (c *cloud) syncID(t *testing.T, id string, o backend.Object) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if _, err := c.driver.Sync(ctx, id, func(context.Context) (backend.Object, error) { return o, nil }); err != nil {
		t.Fatalf("sync %s: %v (%v)", id, err, hcp.AsError(err).Err)
	}
}

// isolatedVPC creates a dual-stack VPC. All VPCs have the same CIDRs.
func (c *cloud) isolatedVPC(t *testing.T, uplinks ...network.Uplink) network.VPC {
	t.Helper()
	vpc := network.VPC{ID: c.newID("vpc"), Uplinks: uplinks, CIDRs: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/16"), netip.MustParsePrefix("fd00::/48")}}
	c.sync(t, vpc)
	return vpc
}

func (c *cloud) publicVPC(t *testing.T) network.VPC {
	t.Helper()
	ip := c.publicAddresses()
	return c.isolatedVPC(t,
		network.Uplink{Address: netip.PrefixFrom(ip[v4], 24), Gateway: netip.MustParseAddr(harness.PublicGateway)},
		network.Uplink{Address: netip.PrefixFrom(ip[v6], 64), Gateway: netip.MustParseAddr(harness.PublicGateway6)})
}

// subnet creates 10.0.n.0/24 and fd00:0:0:n::/64.
func (c *cloud) subnet(t *testing.T, vpc network.VPC, n int) network.Subnet {
	t.Helper()
	s := network.Subnet{ID: c.newID("subnet"), VPC: vpc.ID, CIDRs: []netip.Prefix{
		netip.MustParsePrefix(fmt.Sprintf("10.0.%d.0/24", n)), netip.MustParsePrefix(fmt.Sprintf("fd00:0:0:%d::/64", n))}}
	c.sync(t, s)
	return s
}

// addressesIn returns the nth addresses of a subnet.
func addressesIn(s network.Subnet, n int) (ip pair) {
	for v, cidr := range s.CIDRs {
		ip[v] = cidr.Addr()
		for range n {
			ip[v] = ip[v].Next()
		}
	}
	return ip
}

func (c *cloud) group(t *testing.T, rules ...network.Rule) network.SecurityGroup {
	t.Helper()
	g := network.SecurityGroup{ID: c.newID("sg"), Rules: rules}
	c.sync(t, g)
	return g
}

// openGroup allows all inbound connections.
func (c *cloud) openGroup(t *testing.T) network.SecurityGroup {
	t.Helper()
	return c.group(t, network.Rule{Protocol: "any", CIDR: netip.MustParsePrefix("0.0.0.0/0")}, network.Rule{Protocol: "any", CIDR: netip.MustParsePrefix("::/0")})
}

// vm is a host on a logical port.
type vm struct {
	*host
	object network.VM
	subnet network.Subnet
}

func (v *vm) port() *network.Port { return &v.object.Ports[0] }

// plug creates a secured port with the nth addresses of a subnet, and a namespace on it that has no address yet.
func (c *cloud) plug(t *testing.T, s network.Subnet, n int, chassis string, groups ...network.SecurityGroup) *vm {
	t.Helper()
	serial, ip := c.serial.Add(1), addressesIn(s, n)
	id, name, mac := c.newID("vm"), fmt.Sprintf("vm%d", serial), fmt.Sprintf("52:54:00:00:%02x:%02x", serial>>8, serial&255)
	port := network.Port{ID: hcp.PortID(hcp.VMID(id), mac), Subnet: s.ID, MAC: mac, Addresses: ip[:], Secured: true}
	for _, g := range groups {
		port.Groups = append(port.Groups, g.ID)
	}
	v := &vm{object: network.VM{ID: id, Ports: []network.Port{port}}, subnet: s}
	c.sync(t, v.object)
	v.host = &host{Machine: c.Plug(t, name, chassis, port.ID, mac), ip: ip}
	c.Exec(t, chassis, "ovs-vsctl", "--timeout=60", "wait-until", "interface", "ns-"+name, "external_ids:ovn-installed=true")
	return v
}

// boot is plug, and then configures the namespace and starts its servers.
func (c *cloud) boot(t *testing.T, s network.Subnet, n int, chassis string, groups ...network.SecurityGroup) *vm {
	t.Helper()
	v := c.plug(t, s, n, chassis, groups...)
	c.configure(t, v.host, s)
	return v
}

// configure sets what DHCP would. As after DHCPv6, the IPv6 routes have to come from a router advertisement.
func (c *cloud) configure(t *testing.T, h *host, s network.Subnet) {
	t.Helper()
	c.Exec(t, h.Name, "sh", "-ec", fmt.Sprintf(`
		echo 0 >/proc/sys/net/ipv6/conf/eth0/accept_dad
		ip link set eth0 down
		ip link set eth0 mtu 1400 up
		ip address add %s/24 dev eth0
		ip address add %s/128 dev eth0 nodad
		ip route add default via %s`, h.ip[v4], h.ip[v6], network.Gateway(s.CIDRs[v4])))
	h.serve(t)
}

// eachVersion runs a subtest for IPv4 and then for IPv6.
func eachVersion(t *testing.T, test func(t *testing.T, v int)) {
	t.Run("IPv4", func(t *testing.T) { test(t, v4) })
	t.Run("IPv6", func(t *testing.T) { test(t, v6) })
}
