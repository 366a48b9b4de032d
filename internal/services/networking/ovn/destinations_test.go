package ovn

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// NW12: a VM reached all that the public gateway routes.
func TestDeniedDestinationsAreDropped(t *testing.T) {
	c, trace := startWithClient(t)
	config := configOf(c.Central)
	config.Options[network.OptionDenied] = "10.0.0.0/8, 192.0.2.53, 2001:db8:bad::/48"
	config.Options[network.OptionAllowed] = "10.9.0.0/16"
	c.provider = openProvider(t, config)
	c.expectDrift("a change of the options", "vpc_t")
	c.put(c.object("vpc_t"))

	ssh, query := network.Packet{Protocol: 6, Port: 22}, network.Packet{Protocol: 17, Port: 53}
	for _, test := range []struct {
		to       string
		packet   network.Packet
		isDenied bool
	}{
		{"10.8.0.1", ssh, true},
		{"10.8.0.1", query, true},
		{"10.8.0.1", network.Packet{Protocol: 1, ICMPType: 8}, true},
		{"10.8.0.1", network.Packet{Protocol: 1, ICMPType: 0}, false},
		{"10.9.0.1", ssh, false},
		{"192.0.2.53", ssh, true},
		{"192.0.2.53", query, false},
		{"198.51.100.1", ssh, false},
		{"2001:db8:bad::1", ssh, true},
		{"2001:db8:bad::1", network.Packet{Protocol: 58, ICMPType: 2}, false},
		{"2001:db8:1::1", ssh, false},
	} {
		from, to := ip("10.0.1.10"), ip(test.to)
		if to.Is6() {
			from = ip("fd00:0:0:1::a")
		}
		got := trace(c.routerMAC("subnet_front_t"), microflow(test.packet, from, to))
		leaves := strings.Contains(got, "arp {") || strings.Contains(got, "nd_ns {") // The router asks for its next hop.
		if leaves == test.isDenied || c.Denies(test.packet, to) != test.isDenied {
			t.Errorf("%+v: Denies is %t, and the trace\n%s", test, c.Denies(test.packet, to), got)
		}
	}
	if got := trace(c.routerMAC("subnet_front_t"), microflow(ssh, ip("10.0.1.10"), ip("10.0.2.5"))); !strings.Contains(got, "output(") {
		t.Errorf("the VPC's own addresses are denied:\n%s", got)
	}
}
