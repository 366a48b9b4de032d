package netsync_test

import (
	"net/netip"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/trace"
)

func TestADualStackSubnetHasIPv6VirtualIPs(t *testing.T) {
	w := newWorld(t)
	vpc := w.create("vpc", fields{"cidr": "10.1.0.0/16", "ipv6_cidr": "fd00::/48"})
	subnet := w.create("subnet", fields{"vpc": vpc, "cidr": "10.1.1.0/24", "ipv6_cidr": "fd00:0:0:1::/64", "zone": "local"})
	virtual := w.create("virtual-ip", fields{"subnet": subnet, "address": "fd00:0:0:1::32"})
	w.expect("the address", w.net.object(virtual).(network.VirtualIP).Address, "fd00:0:0:1::32")
	for address, reason := range map[string]string{
		"fd00:0:0:1::32":  "address_in_use",
		"10.1.1.50":       "address_in_use", // A VM with this address would get the virtual IP as its own.
		"fd00:0:0:1::1":   "invalid_address",
		"fd00:0:0:1::100": "invalid_address",
		"fd00:0:0:2::33":  "invalid_address",
	} {
		_, err := w.Submit("virtual-ip", resource.Create, "", fields{"name": "other", "subnet": subnet, "address": address})
		if err == nil || hcp.AsError(err).Reason != reason {
			t.Errorf("%s got %v, want the reason %s", address, err, reason)
		}
	}
}

func TestOnlyTheVPCsOwnAddressesHaveReverseNames(t *testing.T) {
	w := newWorld(t)
	w.addVM(func(vm *hcp.VM) { vm.Name = "Web 1" })
	zone := w.create("private-zone", fields{"vpc": w.vpc, "domain": "internal"})
	w.create("private-record", fields{"zone": zone, "host": "wiki", "addresses": []string{"192.0.2.1", "10.0.1.44"}})
	w.expect("the reverse names", w.net.object(zone).(network.PrivateZone).Reverse, "map[10.0.1.44:web-1.internal]")
}

func TestATraceCanStartInAPeer(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	vm := w.addVM(func(vm *hcp.VM) { vm.SecurityGroups = []string{group} })
	expect := func(want string) {
		t.Helper()
		project := trace.Project{Reader: netsync.Reader{Store: w.Store}, Providers: w.syncer.Providers, ID: w.Project.ID}
		result, err := project.Trace(t.Context(), trace.End{Address: netip.MustParseAddr("10.1.0.9")}, trace.End{VM: string(vm.ID)}, "tcp/80")
		w.check(err)
		w.expect("the result", string(result.Verdict)+" "+result.Reason, want)
	}
	peer := w.create("vpc", fields{"cidr": "10.1.0.0/16"})
	w.create("vpc-peering", fields{"vpc": w.vpc, "peer_vpc": peer})
	expect("blocked not_connected")
	w.create("vpc-peering", fields{"vpc": peer, "peer_vpc": w.vpc})
	expect("blocked no_ingress_rule")
	w.create("security-group-rule", fields{"security_group": group, "protocol": "any", "cidr": "10.1.0.0/16"})
	expect("allowed ")
}
