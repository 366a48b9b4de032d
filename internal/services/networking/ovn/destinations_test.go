package ovn

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/providers/backend"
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

// A restored store has the provider's options from the time of its backup.
func TestOlderOptionsOpenNoDeniedDestination(t *testing.T) {
	c, trace := startWithClient(t)
	vpc := c.object("vpc_t").(network.VPC)
	configure := func(denied, allowed string) (isPermitted bool) {
		t.Helper()
		config := configOf(c.Central)
		config.Options[network.OptionDenied], config.Options[network.OptionAllowed] = denied, allowed
		c.provider = openProvider(t, config)
		permitted, err := c.Permitted(t.Context(), vpc)
		if err != nil {
			t.Fatal(err)
		}
		return len(permitted) > 0
	}
	leaves := func(to string) bool {
		ssh := microflow(network.Packet{Protocol: 6, Port: 22}, ip("10.0.1.10"), ip(to))
		return strings.Contains(trace(c.routerMAC("subnet_front_t"), ssh), "arp {")
	}
	if !configure("10.0.0.0/8", "") {
		t.Error("the first denial counts as an opening")
	}
	c.put(vpc)
	if !configure("10.0.0.0/8", "") {
		t.Error("unchanged options count as an opening")
	}
	held := vpc.Without([]string{network.DeniedEgress})
	for _, older := range [][2]string{{"", ""}, {"10.0.0.0/8", "10.8.0.0/16"}, {"192.0.2.0/24", ""}} {
		if configure(older[0], older[1]) {
			t.Errorf("the options %q count as no opening", older)
		}
		c.put(held)
		drifted, err := c.Drifted(t.Context(), []backend.Object{held})
		if err != nil || slices.Contains(drifted, vpc.ID) || leaves("10.8.0.1") || !leaves("198.51.100.1") {
			t.Errorf("with the options %q, 10.8.0.1 is reached: %t; drifted: %v, %v", older, leaves("10.8.0.1"), drifted, err)
		}
	}
	if leaves("192.0.2.9") {
		t.Error("a further denial is not applied while the opening is withheld")
	}
	c.put(vpc)
	if !leaves("10.8.0.1") {
		t.Error("the denial stays after the opening is applied")
	}

	configure("10.0.0.0/8", "10.9.0.0/16")
	c.put(vpc)
	configure("10.0.0.0/8", "10.8.0.0/16,10.9.0.0/16")
	c.put(held)
	if leaves("10.8.0.1") || !leaves("10.9.0.1") {
		t.Error("while an exception is withheld, the VPC must reach only what both versions allow")
	}
}

func TestAVPCThatWasDeletedAfterTheBackupDeniesWhatTheOthersDo(t *testing.T) {
	c, trace := startWithClient(t)
	configure := func(denied, allowed string) {
		config := configOf(c.Central)
		config.Options[network.OptionDenied], config.Options[network.OptionAllowed] = denied, allowed
		c.provider = openProvider(t, config)
	}
	all, vpc := slices.Clone(c.all), c.object("vpc_t").(network.VPC)
	for _, o := range slices.Backward(all) {
		c.remove(o.ObjectID())
	}
	configure("10.0.0.0/8,fd00::/8", "10.9.0.0/16")
	c.put(network.VPC{ID: "vpc_other", CIDRs: cidrs("172.20.0.0/16"),
		Uplinks: []network.Uplink{{Address: cidr("192.0.2.11/24"), Gateway: ip("192.0.2.1")}}})
	for _, options := range []struct {
		denied, allowed string
		isPermitted     bool
	}{
		{"10.0.0.0/8,fd00::/8", "10.9.0.0/16", true},
		{"10.0.0.0/8", "10.8.0.0/15", false},
		{"", "", false},
	} {
		configure(options.denied, options.allowed)
		if permitted, err := c.Permitted(t.Context(), vpc); err != nil || len(permitted) > 0 != options.isPermitted {
			t.Errorf("with the options %+v, Permitted = %q, %v", options, permitted, err)
		}
	}

	for _, o := range all {
		if o.ObjectID() == vpc.ID {
			o = vpc.Without([]string{network.DeniedEgress})
		}
		c.put(o)
	}
	for to, want := range map[string]bool{"10.8.0.1": false, "10.9.0.1": true, "198.51.100.1": true} {
		ssh := microflow(network.Packet{Protocol: 6, Port: 22}, ip("10.0.1.10"), ip(to))
		if leaves := strings.Contains(trace(c.routerMAC("subnet_front_t"), ssh), "arp {"); leaves != want {
			t.Errorf("%s is reached: %t", to, leaves)
		}
	}
	if drifted, err := c.Drifted(t.Context(), c.all); err != nil || slices.Contains(drifted, vpc.ID) {
		t.Errorf("drifted: %v, %v", drifted, err)
	}
}

func TestAVPCThatWasDeletedAfterTheBackupGetsNoExceptionThatAnotherLacks(t *testing.T) {
	c, trace := startWithClient(t)
	all, vpc := slices.Clone(c.all), c.object("vpc_t").(network.VPC)
	for _, o := range slices.Backward(all) {
		c.remove(o.ObjectID())
	}
	// The second VPC has the restored options, as after apply-withheld for it alone.
	for _, other := range []struct{ id, uplink, allowed string }{
		{"vpc_kept", "192.0.2.11/24", "10.9.0.0/16"},
		{"vpc_applied", "192.0.2.12/24", "10.8.0.0/15"},
	} {
		config := configOf(c.Central)
		config.Options[network.OptionDenied], config.Options[network.OptionAllowed] = "10.0.0.0/8", other.allowed
		c.provider = openProvider(t, config)
		c.put(network.VPC{ID: other.id, CIDRs: cidrs("172.20.0.0/16"),
			Uplinks: []network.Uplink{{Address: cidr(other.uplink), Gateway: ip("192.0.2.1")}}})
	}
	if permitted, err := c.Permitted(t.Context(), vpc); err != nil || len(permitted) > 0 {
		t.Errorf("Permitted = %q, %v; want nothing", permitted, err)
	}
	for _, o := range all {
		if o.ObjectID() == vpc.ID {
			o = vpc.Without([]string{network.DeniedEgress})
		}
		c.put(o)
	}
	for to, want := range map[string]bool{"10.8.0.1": false, "198.51.100.1": true} {
		ssh := microflow(network.Packet{Protocol: 6, Port: 22}, ip("10.0.1.10"), ip(to))
		if leaves := strings.Contains(trace(c.routerMAC("subnet_front_t"), ssh), "arp {"); leaves != want {
			t.Errorf("%s is reached: %t", to, leaves)
		}
	}
}

func TestAWithheldVPCWithNoDenialsToBorrowReachesNothingOutside(t *testing.T) {
	c, trace := startWithClient(t)
	all, vpc := slices.Clone(c.all), c.object("vpc_t").(network.VPC)
	leaves := func() bool {
		ssh := microflow(network.Packet{Protocol: 6, Port: 22}, ip("10.0.1.10"), ip("198.51.100.1"))
		return strings.Contains(trace(c.routerMAC("subnet_front_t"), ssh), "arp {")
	}
	for _, o := range slices.Backward(all) {
		c.remove(o.ObjectID())
	}
	for _, o := range all {
		if o.ObjectID() == vpc.ID {
			o = vpc.Without([]string{network.DeniedEgress})
		}
		c.put(o)
	}
	if c.put(c.object(vpc.ID)); leaves() {
		t.Error("the VPC is open, although its permission is withheld")
	}
	if c.put(vpc); !leaves() {
		t.Error("the VPC stays closed after its permission is applied")
	}
}
