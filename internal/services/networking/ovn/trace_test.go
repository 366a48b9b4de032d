package ovn

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func ip(s string) netip.Addr        { return netip.MustParseAddr(s) }
func cidr(s string) netip.Prefix    { return netip.MustParsePrefix(s) }
func cidrs(s string) []netip.Prefix { return []netip.Prefix{cidr(s)} }

// ovn-trace runs a packet through the flows that ovn-northd has built. Version 23.03 crashes on a router
// solicitation, so only tests/network covers those.
func TestPacketsFollowTheObjects(t *testing.T) {
	testenv.NeedTools(t, "ovn-trace")
	c := startCloud(t)
	c.put(network.VM{ID: "vm_more", Ports: []network.Port{
		{ID: "admin", Subnet: "subnet_front_t", MAC: "52:54:00:00:00:0a", Addresses: []netip.Addr{ip("10.0.1.10"), ip("fd00:0:0:1::a")}, Secured: true, Groups: []string{"sg_admin_t"}},
		{ID: "plain", Subnet: "subnet_front_t", MAC: "52:54:00:00:00:0b", Addresses: []netip.Addr{ip("10.0.1.11"), ip("fd00:0:0:1::b")}, Secured: true},
		{ID: "closed", Subnet: "subnet_front_t", MAC: "52:54:00:00:00:0d", Addresses: []netip.Addr{ip("10.0.1.13")}, Secured: true, RestrictEgress: true},
		{ID: "open", Subnet: "subnet_front_t", MAC: "52:54:00:00:00:0c", Addresses: []netip.Addr{ip("10.0.1.12")}},
	}})
	c.put(network.SecurityGroup{ID: "sg_admin_t", RestrictEgress: true, Rules: []network.Rule{
		{Egress: true, Protocol: "tcp", FirstPort: 22, LastPort: 23, Group: "sg_web_t"},
		{Protocol: "icmp", CIDR: cidr("::/0")},
	}})
	web := fmt.Sprintf("output(%q)", c.object("vm_t").(network.VM).Ports[0].ID)
	const (
		admin, plain = `inport == "admin" && eth.src == 52:54:00:00:00:0a && `, `inport == "plain" && eth.src == 52:54:00:00:00:0b && `
		toWeb        = "eth.dst == 52:54:00:00:00:01 && ip.ttl == 64 && "
		toAdmin      = "eth.dst == 52:54:00:00:00:0a && ip.ttl == 64 && "
		outside      = `inport == "hcp_public_t_localnet" && eth.src == 02:00:00:00:00:99 && ip.ttl == 64 && `
	)
	toRouter, toUplink := "ip.ttl == 64 && eth.dst == "+c.routerMAC("subnet_front_t")+" && ", "eth.dst == "+c.routerMAC("vpc_t")+" && "
	expect := func(what, packet, want string, flags ...string) {
		t.Helper()
		got := c.Run("ovn-trace", append(flags, "--db="+c.Southbound, "--minimal", "--no-friendly-names", packet)...)
		if strings.Contains(got, "parsing") || !strings.Contains(got, want) || want == "" && strings.Contains(got, "output(") {
			t.Errorf("%s: want %q, or no output if that is empty; got\n%s", what, want, got)
		}
	}
	monitor := strings.Trim(c.NBCtl("get", tableGlobal, ".", "options:svc_monitor_mac"), `"`)
	unsecured := fmt.Sprintf("inport == %q && eth.src == 52:54:00:00:00:02 && eth.dst == %s && ip.ttl == 64 && ",
		c.object("vm_t").(network.VM).Ports[1].ID, c.routerMAC("subnet_back_t"))
	for _, test := range [][3]string{
		{"an open port", plain + toWeb + "ip4.src == 10.0.1.11 && ip4.dst == 10.0.1.5 && tcp.dst == 80", web},
		{"a closed port", plain + toWeb + "ip4.src == 10.0.1.11 && ip4.dst == 10.0.1.5 && tcp.dst == 22", ""},
		{"a spoofed source", plain + toWeb + "ip4.src == 10.0.1.10 && ip4.dst == 10.0.1.5 && tcp.dst == 80", ""},
		{"a rule by group", admin + toWeb + "ip6.src == fd00:0:0:1::a && ip6.dst == fd00:0:0:1::5 && tcp.dst == 23", web},
		{"restricted egress", admin + toWeb + "ip4.src == 10.0.1.10 && ip4.dst == 10.0.1.5 && tcp.dst == 80", ""},
		{"restricted egress without a group", `inport == "closed" && eth.src == 52:54:00:00:00:0d && ` + toWeb + "ip4.src == 10.0.1.13 && ip4.dst == 10.0.1.5 && tcp.dst == 80", ""},
		{"ICMPv6", plain + toAdmin + "ip6.src == fd00:0:0:1::b && ip6.dst == fd00:0:0:1::a && icmp6.type == 128", `output("admin")`},
		{"another EtherType", plain + "eth.dst == 52:54:00:00:00:01 && eth.type == 0x88b5", ""},
		{"DHCP", admin + "eth.dst == ff:ff:ff:ff:ff:ff && ip4.src == 0.0.0.0 && ip4.dst == 255.255.255.255 && udp.src == 68 && udp.dst == 67",
			"offerip = 10.0.1.10, dns_server = {192.0.2.53}, lease_time = 3600, mtu = 1400"},
		{"DHCPv6", admin + "eth.dst == 33:33:00:01:00:02 && ip6.src == fe80::5054:ff:fe00:a && ip6.dst == ff02::1:2 && udp.src == 546 && udp.dst == 547",
			"ia_addr = fd00:0:0:1::a, dns_server = {2001:db8::53}"},
		{"outbound NAT", plain + toRouter + "ip4.src == 10.0.1.11 && ip4.dst == 198.51.100.1 && tcp.dst == 443", "arp.tpa = 0xc0000201"},
		{"NAT without port security", unsecured + "ip4.src == 10.0.2.5 && ip4.dst == 198.51.100.1 && udp.dst == 53", "arp.tpa = 0xc0000201"},
		{"a foreign source without port security", unsecured + "ip4.src == 203.0.113.9 && ip4.dst == 198.51.100.1 && udp.dst == 53", ""},
		{"UDP to the health checks' MAC", admin + "eth.dst == " + monitor + " && ip4.src == 10.0.1.10 && ip4.dst == 10.0.1.12 && udp.dst == 53", ""},
		{"the health checks' MAC from outside", `inport == "hcp_public_t_localnet" && ip.ttl == 64 && eth.src == ` + monitor + " && " + toUplink +
			"ip4.src == 192.0.2.99 && ip4.dst == 10.0.1.5 && tcp.dst == 80", ""},
		{"a floating IP", outside + toUplink + "ip4.src == 198.51.100.1 && ip4.dst == 192.0.2.20 && tcp.dst == 80", web},
		{"a floating IP from inside", plain + toRouter + "ip4.src == 10.0.1.11 && ip4.dst == 192.0.2.20 && tcp.dst == 80", web},
		{"the uplink as next hop", outside + toUplink + "ip4.src == 192.0.2.99 && ip4.dst == 10.0.1.5 && tcp.dst == 80", ""},
		{"a private source from outside", outside + toUplink + "ip4.src == 10.0.1.10 && ip4.dst == 192.0.2.20 && tcp.dst == 80", ""},
	} {
		expect(test[0], test[1], test[2])
	}

	// Nothing limited the packets that a tenant sends to ovn-controller.
	for meter, action := range map[string]string{"hcp_vpc_t_control": "put_dhcp_opts", "hcp_vpc_t_health": "handle_svc_check"} {
		if !strings.Contains(c.SBCtl("--columns=actions", "find", "Logical_Flow", "controller_meter="+meter), action) {
			t.Errorf("%s does not use the meter %s", action, meter)
		}
	}

	balancer := c.object("lb_t").(network.LoadBalancer)
	balancer.Members = append(balancer.Members, network.Member{Address: ip("10.0.2.77"), Prober: ip("10.0.2.254")})
	c.put(balancer)
	if flows := c.SBCtl("lflow-list", "hcp_subnet_back_t"); !strings.Contains(flows, "backends=10.0.1.5:8080,10.0.2.77:8080") {
		t.Error("the member on a VLAN gets no traffic")
	}
	balancer.Members = nil
	c.put(balancer)
	expect("no members", plain+toRouter+"ip4.src == 10.0.1.11 && ip4.dst == 10.0.1.100 && tcp.dst == 80", "tcp_reset", "--ct=new")
}
