package networking

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// RouteSpec is what users set.
type RouteSpec struct {
	VPC         string `json:"vpc" ref:"vpc" kind:"immutable,column" doc:"The VPC whose traffic it routes"`
	Destination string `json:"destination" kind:"immutable,column" maxLength:"64" doc:"A range outside the VPC, such as 192.168.0.0/16"`
	NextHop     string `json:"next_hop" ref:"vm" edge:"connected_to" kind:"column,or_address" doc:"The VM that forwards the traffic, or an IP address in the VPC, such as a virtual IP"`
}

// RouteStatus is what HCP sets.
type RouteStatus struct {
	Former former `json:"private"`
}

// Route is a resource of its kind.
type Route = kind.Object[RouteSpec, RouteStatus]

// RouteKind returns the kind.
func RouteKind() kind.Kind {
	return define("", kind.Definition[RouteSpec, RouteStatus]{
		Name: KindRoute, DefaultLimit: 200,
		Summary: "A route sends a VPC's traffic for a range of addresses through a VM, such as a VPN gateway",
		Example: RouteSpec{VPC: "prod", Destination: "192.168.0.0/16", NextHop: "10.0.1.10"},
		Admit:   admitRoute,
		Prepare: prepareRoute,
		Observe: observeRoute,
	})
}

// rangeIn returns the addresses that the route covers in its VPC.
func (s RouteSpec) rangeIn(vpc VPC) network.FurtherRange {
	destination := prefixes(s.Destination)[0]
	return network.FurtherRange{CIDR: destination, Except: cidrOfVersion(vpc.Spec.CIDRs(), destination.Addr().Is4())}
}

// cidrOfVersion returns an invalid prefix if there is none.
func cidrOfVersion(cidrs []netip.Prefix, is4 bool) netip.Prefix {
	if i := slices.IndexFunc(cidrs, func(cidr netip.Prefix) bool { return cidr.Addr().Is4() == is4 }); i >= 0 {
		return cidrs[i]
	}
	return netip.Prefix{}
}

func admitRoute(o *Route) error {
	destination, err := parseCIDR("destination", o.Spec.Destination)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(reservedRanges(), func(reserved netip.Prefix) bool { return isWithin(destination, reserved) }) {
		return hcp.InvalidField("/destination", "invalid_cidr", "destination must not be loopback, link-local, multicast or reserved addresses")
	}
	o.Spec.Destination = destination.String()
	if _, err := netip.ParseAddr(o.Spec.NextHop); err != nil {
		return nil
	}
	return admitAddress("next_hop", &o.Spec.NextHop)
}

func isWithin(inner, outer netip.Prefix) bool {
	return outer.Overlaps(inner) && outer.Bits() <= inner.Bits()
}

func prepareRoute(ctx context.Context, o *Route, env kind.Env) error {
	vpc, err := Get[VPCSpec, VPCStatus](ctx, env.Store, o.Project, KindVPC, o.Spec.VPC)
	if err != nil {
		return err
	}
	destination := o.Spec.rangeIn(vpc)
	switch {
	case !destination.Except.IsValid():
		return hcp.InvalidField("/destination", "invalid_cidr", "VPC "+vpc.Name+" has no range of the destination's IP version")
	case isWithin(destination.CIDR, destination.Except):
		return conflict("/destination", "cidr_overlaps", fmt.Sprintf("%s is within VPC %s, which routes it itself", destination.CIDR, vpc.Name),
			"choose a range outside "+destination.Except.String())
	}
	if err := claimRoute(ctx, env, vpc, destination.CIDR, "/destination"); err != nil {
		return err
	}
	isVirtual, err := holdVirtualIP(ctx, *o, env)
	if err != nil {
		return err
	}
	if o.Stored != nil {
		o.Status.Former.replace(o.ObservedGeneration == o.Generation, o.Stored.NextHop)
		if o.Stored.NextHop == o.Spec.NextHop {
			return nil
		}
	}
	if !isVirtual && !hcp.IsID(hcp.KindVM, o.Spec.NextHop) {
		o.Warn("whichever VM has the address %s gets the traffic, also after the address is reused; "+
			"name the VM, or use a virtual IP", o.Spec.NextHop)
	}
	if destination.CIDR.Bits() == 0 {
		o.Warn("the route also takes the replies to floating IPs, and what the next hop itself sends into VPC %s; "+
			"give the next hop a NIC in another network for outbound traffic", vpc.Name)
	}
	return checkNextHop(ctx, o, netsync.Reader{Store: env.Store}, vpc, destination.Except)
}

// holdVirtualIP prevents the delete of a virtual IP that is the next hop, whose address another VM would then get.
func holdVirtualIP(ctx context.Context, o Route, env kind.Env) (isVirtual bool, _ error) {
	r := netsync.Reader{Store: env.Store}
	at, err := nextHopOf(ctx, r, o)
	if err != nil {
		return false, err
	}
	virtual, err := netsync.All[VirtualIPSpec, VirtualIPStatus](ctx, r, o.Project, KindVirtualIP)
	i := slices.IndexFunc(virtual, func(v VirtualIP) bool {
		return v.Project == o.Project && v.Spec.Subnet == at.subnet && v.Status.IP() == at.address
	})
	if i >= 0 {
		env.Connect(hcp.EdgeConnectedTo, virtual[i].ID)
	}
	return i >= 0, err
}

// claimRoute keeps two routes or peerings from having the same prefix, between which a router would choose at random.
func claimRoute(ctx context.Context, env kind.Env, vpc VPC, destination netip.Prefix, pointer string) error {
	for _, prefix := range network.RoutedAs(destination) {
		holder, err := env.Claim(ctx, resource.Claim{Scope: "routes/" + vpc.ID, First: prefix.String(), Last: prefix.String()})
		if err != nil {
			return err
		} else if holder != "" {
			return conflict(pointer, "route_exists", fmt.Sprintf("VPC %s already routes %s by %s", vpc.Name, destination, holder),
				"update or delete that route or peering")
		}
	}
	return nil
}

func checkNextHop(ctx context.Context, o *Route, r netsync.Reader, vpc VPC, own netip.Prefix) error {
	ip, err := netip.ParseAddr(o.Spec.NextHop)
	isVM := err != nil
	if !isVM && !own.Contains(ip) {
		return hcp.InvalidField("/next_hop", "outside_vpc", fmt.Sprintf("next_hop must be a VM, or an address within %s", own))
	}
	hop, err := nextHopOf(ctx, r, *o)
	switch {
	case err != nil:
		return err
	case isVM && !hop.address.IsValid():
		return conflict("/next_hop", "not_in_vpc", "the VM has no IP address of the destination's version in VPC "+vpc.Name,
			"add a NIC on a subnet of the VPC")
	}
	holders, err := holdersOf(ctx, r, *o, o.Spec.NextHop)
	if len(holders) == 0 && !isVM {
		o.Warn("no VM has the address %s, so the traffic is dropped until one gets it or is added to a virtual IP with it", ip)
	}
	for _, id := range holders {
		k, err := r.VM(ctx, id)
		if err != nil {
			return err
		} else if k.VM.HasFirewall() {
			return Unenforceable(k.VM.Name, obstacleForwarding)
		}
	}
	return err
}

func observeRoute(ctx context.Context, o *Route, s kind.Sight) (found kind.Finding, err error) {
	holders, err := holdersOf(ctx, netsync.Reader{Store: s.Store}, *o, o.Spec.NextHop)
	if len(holders) == 0 {
		found.Conditions = []hcp.Condition{{Type: "no_next_hop", Reason: "no_next_hop",
			Message: "no VM of the VPC is the next hop, so the traffic is dropped; update next_hop, or delete the route"}}
	}
	return found, err
}
