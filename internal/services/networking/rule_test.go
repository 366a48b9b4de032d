package networking

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func TestARuleExpandsIntoItsCombinations(t *testing.T) {
	const all4, all6, both = "0.0.0.0/0", "::/0", "0.0.0.0/0, ::/0"
	for spec, want := range map[RuleSpec]string{
		// A restore compares these texts, so those of the released rules must not change.
		{Protocol: "tcp", Ports: "80", CIDR: all4}:                   "inbound tcp ports 80-80 from 0.0.0.0/0",
		{Protocol: "icmp", CIDR: all6}:                               "inbound icmp traffic from ::/0",
		{Protocol: "any", Direction: "egress", RemoteGroup: "group"}: "outbound any traffic to group",

		{Protocol: "6", Ports: "80, 90-99,80", CIDR: "192.0.2.7"}: "inbound tcp ports 80-80 from 192.0.2.7/32; " +
			"inbound tcp ports 90-99 from 192.0.2.7/32",
		{Protocol: "50", CIDR: both}:               "inbound esp traffic from 0.0.0.0/0; inbound esp traffic from ::/0",
		{Protocol: "089", CIDR: all4}:              "inbound protocol 89 traffic from 0.0.0.0/0",
		{Protocol: "SCTP", Ports: "9", CIDR: all4}: "inbound sctp ports 9-9 from 0.0.0.0/0",
		{Protocol: "icmp", ICMPTypes: "Echo-Request", CIDR: both}: "inbound icmpv4 type 8 from 0.0.0.0/0; " +
			"inbound icmpv6 type 128 from ::/0",
		{Protocol: "icmp", ICMPTypes: "0/0", CIDR: all4}:                      "inbound icmpv4 type 0 code 0 from 0.0.0.0/0",
		{Protocol: "icmp", ICMPTypes: "128", CIDR: all6}:                      "inbound icmpv6 type 128 from ::/0",
		{Protocol: "icmp", ICMPTypes: "8", RemoteGroup: "group"}:              "inbound icmpv4 type 8 from group",
		{Protocol: "icmpv6", ICMPTypes: "echo-request", RemoteGroup: "group"}: "inbound icmpv6 type 128 from group",

		{Protocol: "0", CIDR: all4}:                       "not_allowed",
		{Protocol: "256", CIDR: all4}:                     "not_allowed",
		{Protocol: "tcp,udp", Ports: "53", CIDR: all4}:    "not_allowed",
		{Protocol: "tcp", Ports: "80,", CIDR: all4}:       "invalid_ports",
		{Protocol: "sctp", CIDR: all4}:                    "invalid_ports",
		{Protocol: "esp", Ports: "500", CIDR: all4}:       "invalid_ports",
		{Protocol: "any", CIDR: all4 + ","}:               "invalid_cidr",
		{Protocol: "any", CIDR: "0.0.0.0"}:                "invalid_cidr",
		{Protocol: "1", CIDR: both}:                       "invalid_cidr",
		{Protocol: "any", ICMPTypes: "8", CIDR: all4}:     "invalid_icmp_types",
		{Protocol: "icmp", ICMPTypes: "8", CIDR: both}:    "invalid_icmp_types",
		{Protocol: "icmp", ICMPTypes: "3/", CIDR: all4}:   "invalid_icmp_types",
		{Protocol: "icmp", ICMPTypes: " ", CIDR: all4}:    "invalid_icmp_types",
		{Protocol: "icmp", ICMPTypes: "ping", CIDR: all4}: "invalid_icmp_types",

		{Protocol: "tcp", Ports: "1,2,3,4,5,6,7,8,9", CIDR: "::1,::2,::3,::4,::5,::6"}: "too_many",
	} {
		rules, err := spec.Rules()
		var got []string
		for _, r := range rules {
			got = append(got, r.Permission())
		}
		if err != nil {
			got = append(got, hcp.AsError(err).Reason)
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%+v: got %q, want %s", spec, got, want)
		}
	}
}

func TestARuleMatchesOnlyItsPackets(t *testing.T) {
	v4, v6 := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("fd00::5")
	type packet = network.Packet
	for _, c := range []struct {
		spec   RuleSpec
		packet packet
		peer   netip.Addr
		want   bool
	}{
		{RuleSpec{Protocol: "tcp", Ports: "80-90", CIDR: "10.0.0.0/8"}, packet{Protocol: 6, Port: 90}, v4, true},
		{RuleSpec{Protocol: "tcp", Ports: "80-90", CIDR: "10.0.0.0/8"}, packet{Protocol: 6, Port: 91}, v4, false},
		{RuleSpec{Protocol: "tcp", Ports: "80-90", CIDR: "10.0.0.0/8"}, packet{Protocol: 17, Port: 80}, v4, false},
		{RuleSpec{Protocol: "any", CIDR: "0.0.0.0/0"}, packet{Protocol: 50}, v6, false},
		{RuleSpec{Protocol: "any", RemoteGroup: "other"}, packet{Protocol: 50}, v4, false},
		{RuleSpec{Protocol: "esp", RemoteGroup: "group"}, packet{Protocol: 50}, v6, true},
		{RuleSpec{Protocol: "icmp", RemoteGroup: "group"}, packet{Protocol: 58}, v6, true},
		{RuleSpec{Protocol: "icmp", RemoteGroup: "group"}, packet{Protocol: 58}, v4, false},
		{RuleSpec{Protocol: "icmp", ICMPTypes: "3/4", RemoteGroup: "group"}, packet{Protocol: 1, ICMPType: 3, ICMPCode: 4}, v4, true},
		{RuleSpec{Protocol: "icmp", ICMPTypes: "3/4", RemoteGroup: "group"}, packet{Protocol: 1, ICMPType: 3}, v4, false},
		{RuleSpec{Protocol: "icmp", ICMPTypes: "0", RemoteGroup: "group"}, packet{Protocol: 1, ICMPType: 8}, v4, false},
	} {
		rules, err := c.spec.Rules()
		if err != nil || rules[0].Matches(c.packet, c.peer, []string{"group"}) != c.want {
			t.Errorf("%+v with %+v from %s: want %t (%v)", c.spec, c.packet, c.peer, c.want, err)
		}
	}
}
