package ovn

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// A row's UUID derives from its match, so another text would replace the ACLs of every installation.
func TestReleasedRulesKeepTheirMatches(t *testing.T) {
	rows, err := translate(settings{}, network.SecurityGroup{ID: "g", RestrictEgress: true, Rules: []network.Rule{
		{Protocol: "tcp", FirstPort: 80, LastPort: 80, CIDR: cidr("0.0.0.0/0")},
		{Protocol: "tcp", FirstPort: 1, LastPort: 65535, CIDR: cidr("::/0")},
		{Protocol: "udp", FirstPort: 5, LastPort: 9, CIDR: cidr("10.0.0.0/8"), Egress: true},
		{Protocol: "any", CIDR: cidr("10.0.0.0/8")},
		{Protocol: "icmp", Group: "h"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	var got []any
	for _, r := range rows[1:] {
		got = append(got, r.columns["match"])
	}
	if want := []any{
		"outport == @hcp_g && (ip4.src == 0.0.0.0/0 && tcp.dst == 80)",
		"outport == @hcp_g && (ip6.src == ::/0 && tcp)",
		"inport == @hcp_g && (ip4.dst == 10.0.0.0/8 && 5 <= udp.dst <= 9)",
		"outport == @hcp_g && (ip4.src == 10.0.0.0/8)",
		"outport == @hcp_g && (ip4.src == $hcp_h_ip4 && icmp4)",
		"outport == @hcp_g && (ip6.src == $hcp_h_ip6 && icmp6)",
	}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// microflow describes a packet to ovn-trace.
func microflow(p network.Packet, from, to netip.Addr) string {
	flow := fmt.Sprintf("ip.ttl == 64 && %[1]s.src == %[2]s && %[1]s.dst == %[3]s && ", family(from), from, to)
	switch p.Protocol {
	case network.ProtocolICMPv4, network.ProtocolICMPv6:
		return flow + fmt.Sprintf("%[1]s.type == %[2]d && %[1]s.code == %[3]d", "icmp"+family(from)[len("ip"):], p.ICMPType, p.ICMPCode)
	case network.ProtocolTCP, network.ProtocolUDP, network.ProtocolSCTP:
		protocol, _ := network.ParseProtocol(fmt.Sprint(p.Protocol))
		return flow + fmt.Sprintf("%s.dst == %d", protocol, p.Port)
	}
	return flow + fmt.Sprint("ip.proto == ", p.Protocol)
}

// startWithClient returns a cloud with the port client, which has the addresses 10.0.1.10 and fd00:0:0:1::a, and a
// function that traces its packets.
func startWithClient(t *testing.T) (c *cloud, trace func(mac, flow string) string) {
	testenv.NeedTools(t, "ovn-trace")
	c = startCloud(t)
	c.put(network.SecurityGroup{ID: "sg_client"})
	c.put(network.VM{ID: "vm_client", Ports: []network.Port{{ID: "client", Subnet: "subnet_front_t", MAC: "52:54:00:00:00:0a",
		Addresses: []netip.Addr{ip("10.0.1.10"), ip("fd00:0:0:1::a")}, Secured: true, Groups: []string{"sg_client"}}}})
	return c, func(mac, flow string) string {
		flow = `inport == "client" && eth.src == 52:54:00:00:00:0a && eth.dst == ` + mac + " && " + flow
		got := c.Run("ovn-trace", "--db="+c.Southbound, "--minimal", "--no-friendly-names", flow)
		if strings.Contains(got, "parsing") {
			t.Errorf("%s: %s", flow, got)
		}
		return got
	}
}

func TestProtocolsAndICMPTypesAreEnforced(t *testing.T) {
	c, trace := startWithClient(t)
	rules := []network.Rule{
		{Protocol: "esp", Group: "sg_client"},
		{Protocol: "89", CIDR: cidr("10.0.0.0/8")},
		{Protocol: "sctp", FirstPort: 9, LastPort: 12, CIDR: cidr("10.0.0.0/8")},
		{Protocol: "icmpv4", ICMP: network.ICMP{HasType: true, Type: 8}, Group: "sg_client"},
		{Protocol: "icmpv6", ICMP: network.ICMP{HasType: true, Type: 128, HasCode: true}, CIDR: cidr("::/0")},
	}
	c.put(network.SecurityGroup{ID: "sg_web_t", Rules: rules})
	for _, test := range []struct {
		packet     network.Packet
		is6, wants bool
	}{
		{network.Packet{Protocol: 50}, false, true},
		{network.Packet{Protocol: 50}, true, true},
		{network.Packet{Protocol: 47}, false, false},
		{network.Packet{Protocol: 89}, false, true},
		{network.Packet{Protocol: 89}, true, false},
		{network.Packet{Protocol: 132, Port: 12}, false, true},
		{network.Packet{Protocol: 132, Port: 13}, false, false},
		{network.Packet{Protocol: 1, ICMPType: 8}, false, true},
		{network.Packet{Protocol: 1, ICMPType: 13}, false, false},
		{network.Packet{Protocol: 58, ICMPType: 8}, true, false},
		{network.Packet{Protocol: 58, ICMPType: 128}, true, true},
		{network.Packet{Protocol: 58, ICMPType: 128, ICMPCode: 1}, true, false},
	} {
		from, to := ip("10.0.1.10"), ip("10.0.1.5")
		if test.is6 {
			from, to = ip("fd00:0:0:1::a"), ip("fd00:0:0:1::5")
		}
		arrives := strings.Contains(trace("52:54:00:00:00:01", microflow(test.packet, from, to)), "output(")
		matches := slices.ContainsFunc(rules, func(r network.Rule) bool { return r.Matches(test.packet, from, []string{"sg_client"}) })
		if arrives != test.wants || matches != test.wants {
			t.Errorf("%+v: arrives is %t, and Matches %t", test, arrives, matches)
		}
	}
}
