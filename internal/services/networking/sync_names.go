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

func zonesOf(ctx context.Context, r netsync.Reader, project hcp.ProjectID, vpc string) ([]PrivateZone, error) {
	all, err := netsync.All[PrivateZoneSpec, struct{}](ctx, r, project, KindPrivateZone)
	return slices.DeleteFunc(all, func(z PrivateZone) bool { return z.Spec.VPC != vpc }), err
}

// zonesOfSubnet returns the zones that name what is on a subnet.
func zonesOfSubnet(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	subnet, _, err := netsync.Load[SubnetSpec, SubnetStatus](ctx, r, id)
	if subnet.ID == "" {
		return nil, err
	}
	zones, err := zonesOf(ctx, r, subnet.Project, subnet.Spec.VPC)
	return idsOf(zones), err
}

func zonesOfLoadBalancer(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[LoadBalancerSpec, LoadBalancerStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	return zonesOfSubnet(ctx, r, o.Spec.Subnet)
}

func zoneOfRecord(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[PrivateRecordSpec, PrivateRecordStatus](ctx, r, id)
	return []string{o.Spec.Zone}, err
}

// usersOfZone returns the subnets, which send their queries to the VPC's resolver, and then the VPC, which removes it
// with its last zone.
func usersOfZone(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[PrivateZoneSpec, struct{}](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	subnets, err := subnetsOf(ctx, r, o.Project, o.Spec.VPC)
	return append(idsOf(subnets), o.Spec.VPC), err
}

func derivePrivateZone(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[PrivateZoneSpec, struct{}](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	zone := network.PrivateZone{ID: id, VPC: o.Spec.VPC, Names: map[string][]netip.Addr{}, Reverse: map[netip.Addr]string{}}
	records, err := netsync.Referring[PrivateRecordSpec, PrivateRecordStatus](ctx, r, o.Project, id, KindPrivateRecord)
	for _, record := range records {
		zone.Names[record.Status.FQDN] = addresses(record.Spec.Addresses)
	}
	if err != nil || o.Spec.RecordsOnly {
		return zone, err
	}
	name := func(resourceName string, ips ...netip.Addr) { // The first to ask for a name gets it.
		if fqdn := hcp.Hostname(resourceName, "") + "." + o.Spec.Domain; zone.Names[fqdn] == nil && len(ips) > 0 {
			zone.Names[fqdn] = ips
			for _, ip := range ips {
				zone.Reverse[ip] = fqdn
			}
		}
	}
	if err := nameAddresses(ctx, r, o, name); err != nil {
		return nil, err
	}
	return zone, nameVMs(ctx, r, o, name)
}

// nameAddresses names the load balancers, and then the virtual IPs. The parts of managed services have no names.
func nameAddresses(ctx context.Context, r netsync.Reader, zone PrivateZone, name func(string, ...netip.Addr)) error {
	subnets, err := subnetsOf(ctx, r, zone.Project, zone.Spec.VPC)
	if err != nil {
		return err
	}
	inVPC := idsOf(subnets)
	balancers, err := netsync.All[LoadBalancerSpec, LoadBalancerStatus](ctx, r, zone.Project, KindLoadBalancer)
	if err != nil {
		return err
	}
	for _, b := range balancers {
		if b.Project == zone.Project && slices.Contains(inVPC, b.Spec.Subnet) {
			name(b.Name, b.Status.IP())
		}
	}
	virtual, err := netsync.All[VirtualIPSpec, VirtualIPStatus](ctx, r, zone.Project, KindVirtualIP)
	for _, v := range virtual {
		if v.Project == zone.Project && slices.Contains(inVPC, v.Spec.Subnet) {
			name(v.Name, v.Status.IP())
		}
	}
	return err
}

// nameVMs names the first NIC in the VPC of each VM, from the oldest to the newest.
func nameVMs(ctx context.Context, r netsync.Reader, zone PrivateZone, name func(string, ...netip.Addr)) error {
	vms, err := r.VMs(ctx, persistence.VMFilter{Project: zone.Project})
	for _, known := range vms {
		if !known.VM.HoldsName() {
			continue
		}
		nics, err := NICsOf(ctx, r.Store, known.VM)
		if err != nil {
			return err
		}
		var ips []netip.Addr
		for _, is4 := range []bool{true, false} {
			if _, address, found := nics.First(zone.Spec.VPC, is4); found {
				ips = append(ips, address.Addr())
			}
		}
		name(known.VM.Name, ips...)
	}
	return err
}
