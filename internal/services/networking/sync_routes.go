package networking

import (
	"context"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// hop is an address on a subnet. It is zero if a route has none.
type hop struct {
	address netip.Addr
	subnet  string
}

func nextHopOf(ctx context.Context, r netsync.Reader, o Route) (hop, error) {
	return resolveHop(ctx, r, o, o.Spec.NextHop)
}

// resolveHop takes the present or a former next hop of a route.
func resolveHop(ctx context.Context, r netsync.Reader, o Route, next string) (hop, error) {
	ip, err := netip.ParseAddr(next)
	if err != nil {
		nics, err := readNICs(ctx, r, next)
		nic, address, _ := nics.First(o.Spec.VPC, prefixes(o.Spec.Destination)[0].Addr().Is4())
		return hop{address.Addr(), string(nic.Network)}, err
	}
	subnets, err := subnetsOf(ctx, r, o.Project, o.Spec.VPC)
	for _, s := range subnets {
		if cidr := cidrOfVersion(s.Spec.CIDRs(), ip.Is4()); cidr.Contains(ip) && ip != network.Gateway(cidr) {
			return hop{ip, s.ID}, err
		}
	}
	return hop{}, err
}

func subnetsOf(ctx context.Context, r netsync.Reader, project hcp.ProjectID, vpc string) ([]Subnet, error) {
	all, err := netsync.All[SubnetSpec, SubnetStatus](ctx, r, project, KindSubnet)
	return slices.DeleteFunc(all, func(s Subnet) bool { return s.Spec.VPC != vpc }), err
}

// holdersOf returns the VMs that have or may take the address of a route's present or former next hop.
func holdersOf(ctx context.Context, r netsync.Reader, o Route, next string) (vms []string, _ error) {
	at, err := resolveHop(ctx, r, o, next)
	if err != nil || at.subnet == "" {
		return nil, err
	} else if hcp.IsID(hcp.KindVM, next) {
		return []string{next}, nil
	}
	candidates, err := candidatesFor(ctx, r, o.Project, at)
	if err != nil {
		return nil, err
	}
	for _, vm := range candidates {
		nics, err := readNICs(ctx, r, vm)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(nics, func(nic NIC) bool { return string(nic.Network) == at.subnet }) {
			vms = append(vms, vm)
		}
	}
	return vms, nil
}

// candidatesFor returns the VM that holds an address, or those that its virtual IP names.
func candidatesFor(ctx context.Context, r netsync.Reader, project hcp.ProjectID, at hop) (vms []string, err error) {
	virtual, err := netsync.All[VirtualIPSpec, VirtualIPStatus](ctx, r, project, KindVirtualIP)
	if err != nil {
		return nil, err
	}
	for _, v := range virtual {
		if v.Spec.Subnet == at.subnet && v.Status.IP() == at.address {
			return v.Spec.VMs, nil
		}
	}
	subnet, _, err := netsync.Load[SubnetSpec, SubnetStatus](ctx, r, at.subnet)
	if err != nil || subnet.ID == "" {
		return nil, err
	}
	return holdersOnSubnet(ctx, r.Store, subnet, at.address)
}

// holdersOnSubnet finds a VM by either of its addresses. A dual-stack subnet reserves only the IPv4 one.
func holdersOnSubnet(ctx context.Context, store persistence.Store, subnet Subnet, ip netip.Addr) (vms []string, err error) {
	if cidrs := subnet.Spec.CIDRs(); !cidrs[0].Contains(ip) {
		if ip = network.Unpaired(ip, cidrs[0], cidrs[1]); !ip.IsValid() {
			return nil, nil
		}
	}
	used, err := store.AddressesOf(ctx, hcp.NetworkID(subnet.ID), ip.String())
	for _, use := range used {
		if hcp.IsID(hcp.KindVM, string(use.VM)) {
			vms = append(vms, string(use.VM))
		}
	}
	return vms, err
}

func deriveRoute(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[RouteSpec, RouteStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	vpc, _, err := netsync.Load[VPCSpec, VPCStatus](ctx, r, o.Spec.VPC)
	if err != nil {
		return nil, err
	}
	at, err := nextHopOf(ctx, r, o)
	return network.Route{ID: id, VPC: o.Spec.VPC, Destination: o.Spec.rangeIn(vpc), NextHop: at.address, Subnet: at.subnet}, err
}

// hopsOfRoute returns the VMs that forward for a route, or did. They come first, so that a new one is open for its traffic.
func hopsOfRoute(ctx context.Context, r netsync.Reader, id string) (ids []string, _ error) {
	o, _, err := netsync.Load[RouteSpec, RouteStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	for _, next := range append(o.Status.Former.Values, o.Spec.NextHop) {
		vms, err := holdersOf(ctx, r, o, next)
		if err != nil {
			return nil, err
		}
		ids = append(ids, vms...)
	}
	return append(ids, id), nil
}

// furtherRanges returns the virtual IPs of one of a VM's NICs, and the destinations of the routes through it.
func furtherRanges(ctx context.Context, r netsync.Reader, vm hcp.VM, nics NICs, nic NIC) (further []network.FurtherRange, _ error) {
	virtual, err := netsync.All[VirtualIPSpec, VirtualIPStatus](ctx, r, vm.Project, KindVirtualIP)
	if err != nil {
		return nil, err
	}
	var own []string
	for _, a := range nic.Addresses {
		own = append(own, a.Addr().String())
	}
	for _, v := range virtual {
		if ip := v.Status.IP(); v.Spec.Subnet == string(nic.Network) && slices.Contains(v.Spec.VMs, string(vm.ID)) {
			own, further = append(own, ip.String()), append(further, network.FurtherRange{CIDR: netip.PrefixFrom(ip, ip.BitLen())})
		}
	}
	routes, err := netsync.All[RouteSpec, RouteStatus](ctx, r, vm.Project, KindRoute)
	for _, route := range routes {
		first, _, _ := nics.First(route.Spec.VPC, prefixes(route.Spec.Destination)[0].Addr().Is4())
		isNamed := route.Spec.NextHop == string(vm.ID) && first.MAC == nic.MAC
		if route.Spec.VPC != nic.VPC || !isNamed && !slices.Contains(own, route.Spec.NextHop) {
			continue
		}
		vpc, _, err := netsync.Load[VPCSpec, VPCStatus](ctx, r, nic.VPC)
		if err != nil {
			return nil, err
		}
		further = append(further, route.Spec.rangeIn(vpc))
	}
	return further, err
}

// dependentsOfSubnet returns the routes of its VPC whose next hop is an address on it.
func dependentsOfSubnet(ctx context.Context, r netsync.Reader, id string) (ids []string, _ error) {
	o, _, err := netsync.Load[SubnetSpec, SubnetStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	routes, err := netsync.All[RouteSpec, RouteStatus](ctx, r, o.Project, KindRoute)
	for _, route := range routes {
		ip, _ := netip.ParseAddr(route.Spec.NextHop)
		if route.Spec.VPC == o.Spec.VPC && cidrOfVersion(o.Spec.CIDRs(), ip.Is4()).Contains(ip) {
			ids = append(ids, route.ID)
		}
	}
	return ids, err
}
