package netsync_test

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func (w *world) expect(what string, got any, want string) {
	w.t.Helper()
	if fmt.Sprint(got) != want {
		w.t.Errorf("%s is %v, want %s", what, got, want)
	}
}

func (w *world) expectFurther(vm *hcp.VM, want string) {
	w.t.Helper()
	var cidrs []netip.Prefix
	for _, f := range w.net.object(string(vm.ID)).(network.VM).Ports[0].Further {
		cidrs = append(cidrs, f.CIDR)
	}
	w.expect("what "+vm.Name+" may use", cidrs, want)
}

func (w *world) nextHop(route string) netip.Addr { return w.net.object(route).(network.Route).NextHop }

// No follower runs in between, so each job has to open and close the ports itself.
func TestOnlyTheNextHopMayForward(t *testing.T) {
	w := newWorld(t)
	one, two, three := w.addVM(), w.addVM(), w.addVM()
	route := w.create("route", fields{"vpc": w.vpc, "destination": "192.168.0.0/16", "next_hop": one.ID})
	w.expectFurther(one, "[192.168.0.0/16]")

	virtual := w.create("virtual-ip", fields{"subnet": w.subnet, "address": "10.0.0.50", "vms": []hcp.VMID{two.ID}})
	w.do("route", resource.Update, route, fields{"next_hop": "10.0.0.50"})
	w.expectFurther(one, "[]")
	w.expectFurther(two, "[10.0.0.50/32 192.168.0.0/16]")

	w.do("virtual-ip", resource.Update, virtual, fields{"vms": []hcp.VMID{three.ID}})
	w.expectFurther(two, "[]")
	w.expectFurther(three, "[10.0.0.50/32 192.168.0.0/16]")
	if _, err := w.Submit("virtual-ip", resource.Delete, virtual, nil); !hcp.IsCode(err, hcp.CodeConflict) {
		t.Fatalf("the delete of the next hop got %v, want a conflict", err)
	}

	w.do("route", resource.Update, route, fields{"next_hop": one.ID})
	w.expectFurther(three, "[10.0.0.50/32]")
	w.do("virtual-ip", resource.Delete, virtual, nil)
	w.expectFurther(three, "[]")
	w.do("route", resource.Delete, route, nil)
	w.expectFurther(one, "[]")
}

func TestARouteWithoutANextHopDropsTraffic(t *testing.T) {
	w := newWorld(t)
	vm := w.addVM()
	byVM := w.create("route", fields{"vpc": w.vpc, "destination": "192.168.0.0/16", "next_hop": vm.ID})
	w.expect("the next hop", w.nextHop(byVM), "10.0.1.44")
	w.deleteVM(vm)
	w.follow()
	w.expect("the next hop after the VM's delete", w.nextHop(byVM), "invalid IP")

	byAddress := w.create("route", fields{"vpc": w.vpc, "destination": "172.16.0.0/12", "next_hop": "10.0.64.9"})
	w.expect("the next hop without a subnet", w.nextHop(byAddress), "invalid IP")
	subnet := w.create("subnet", fields{"vpc": w.vpc, "cidr": "10.0.64.0/24", "zone": "local"})
	w.expect("the next hop", w.nextHop(byAddress), "10.0.64.9")
	w.do("subnet", resource.Delete, subnet, nil)
	w.expect("the next hop after the subnet's delete", w.nextHop(byAddress), "invalid IP")
}

func TestAPrivateZoneFollowsItsVPC(t *testing.T) {
	w := newWorld(t)
	zone := w.create("private-zone", fields{"vpc": w.vpc, "domain": "internal"})
	names := func() any { return w.net.object(zone).(network.PrivateZone).Names }
	w.expect("the search list", w.net.object(w.subnet).(network.Subnet).Domains, "[internal]")

	vm := w.addVM(func(vm *hcp.VM) { vm.Name = "Web 1" })
	w.follow()
	balancer := w.do("load-balancer", resource.Create, "",
		fields{"name": "web", "subnet": w.subnet, "address": "10.0.0.9", "listeners": []string{"tcp/80"}})
	w.expect("the zone", names(), "map[web-1.internal:[10.0.1.44] web.internal:[10.0.0.9]]")

	record := w.create("private-record", fields{"zone": zone, "host": "web", "addresses": []string{"192.0.2.1"}})
	vm.Name = "db"
	w.write(vm, hcp.EventResourceUpdated)
	w.follow()
	w.expect("the zone", names(), "map[db.internal:[10.0.1.44] web.internal:[192.0.2.1]]")

	w.deleteVM(vm)
	w.follow()
	w.do("private-record", resource.Delete, record, nil)
	w.do("load-balancer", resource.Delete, balancer, nil)
	w.expect("the zone", names(), "map[]")
	w.do("private-zone", resource.Delete, zone, nil)
	w.expect("the search list", w.net.object(w.subnet).(network.Subnet).Domains, "[]")
	w.expect("HasZones", w.net.object(w.vpc).(network.VPC).HasZones, "false")
}

func TestARestoreOpensNoRouteOrPeering(t *testing.T) {
	w := newWorld(t)
	vm, peer := w.addVM(), w.create("vpc", fields{"cidr": "10.1.0.0/16"})
	closed := w.net.object(string(vm.ID))
	route := w.create("route", fields{"vpc": w.vpc, "destination": "192.168.0.0/16", "next_hop": vm.ID})
	w.create("vpc-peering", fields{"vpc": w.vpc, "peer_vpc": peer})
	consent := w.create("vpc-peering", fields{"vpc": peer, "peer_vpc": w.vpc})
	w.expect("the subnet's peers", w.net.object(w.subnet).(network.Subnet).Peers, "["+peer+"]")
	w.follow()

	w.tamper(route, nil)
	w.tamper(consent, nil)
	w.tamper(string(vm.ID), closed)
	w.resume()
	w.lead()
	found := w.expectWithheld("routing 192.168.0.0/16 through 10.0.1.44", "the use of the addresses 192.168.0.0/16", "peering with "+w.vpc)
	w.expect("the next hop", w.nextHop(route), "invalid IP")
	w.expectFurther(vm, "[]")
	w.expect("IsClosed", w.net.object(consent).(network.Peering).IsClosed, "true")

	w.pass(driftInterval)
	w.expect("the subnet's peers", w.net.object(w.subnet).(network.Subnet).Peers, "[]")
	w.applyWithheld(found)
	w.expect("the subnet's peers after apply-withheld", w.net.object(w.subnet).(network.Subnet).Peers, "["+peer+"]")
}

func TestARestoreLiftsNoDenial(t *testing.T) {
	w := newWorld(t)
	keepsDenials := func() any { return w.net.object(w.vpc).(network.VPC).KeepsDenials }
	w.tamper(w.vpc, w.net.object(w.vpc).(network.VPC).Without([]string{network.DeniedEgress}))
	w.resume()
	w.lead()
	found := w.expectWithheld(network.DeniedEgress)
	w.expect("KeepsDenials", keepsDenials(), "true")
	if caveats := w.trace(w.addVM(), "198.51.100.1").Caveats; len(caveats) != 1 {
		t.Errorf("the trace has the caveats %q", caveats)
	}
	_, err := w.Submit("vpc", resource.Create, "", fields{"name": "new", "cidr": "10.1.0.0/16"})
	if err == nil || hcp.AsError(err).Reason != "settings_unreviewed" {
		t.Errorf("the create of a public VPC returned %v", err)
	}
	w.create("vpc", fields{"cidr": "10.1.0.0/16", "isolated": true})

	w.applyWithheld(found)
	w.expect("KeepsDenials after apply-withheld", keepsDenials(), "false")
	w.create("vpc", fields{"cidr": "10.1.0.0/16"})
}
