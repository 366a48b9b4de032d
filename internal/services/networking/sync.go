package networking

import (
	"context"
	"encoding/json"
	"net/netip"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// Synced says how the kinds and the ports of VMs appear at the network provider.
func Synced() netsync.Model {
	return netsync.Model{
		Service: network.Service,
		Sources: []netsync.Source{
			{Kind: KindVPC, Want: deriveVPC, IsPermitting: true},
			{Kind: KindSubnet, Want: deriveSubnet, Affects: dependentsOfSubnet},
			{Kind: KindSecurityGroup, Want: deriveSecurityGroup, Affects: membersOfGroup, IsPermitting: true},
			{Kind: KindRule, Affects: groupOfRule, OnlyAdds: true},
			{Kind: netsync.KindVM, Want: derivePorts, IsPermitting: true},
			{Kind: KindLoadBalancer, Want: deriveLoadBalancer, Affects: zonesOfLoadBalancer, Selector: selectorOf,
				Peers: peersOfLoadBalancer, IsPermitting: true, Dormant: memberPermissions, Settles: true},
			{Kind: KindVirtualIP, Want: deriveVirtualIP, Affects: usersOfVirtualIP},
			{Kind: KindFloatingIP, Want: deriveFloatingIP, Affects: holdersOfAddress, IsPermitting: true},
			{Kind: KindRoute, Want: deriveRoute, Affects: hopsOfRoute, IsPermitting: true},
			{Kind: KindPeering, Want: derivePeering, Affects: dependentsOfPeering, Peers: dependentsOfPeering, IsPermitting: true},
			{Kind: KindPrivateZone, Want: derivePrivateZone, Affects: usersOfZone, ListsVMs: true},
			{Kind: KindPrivateRecord, Affects: zoneOfRecord},
		},
		Follows:  []string{netsync.KindVM},
		WantOfVM: portsOf,
		VMsNeed:  KindSubnet,
		Survey:   surveyAddresses,
	}
}

func deriveVPC(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[VPCSpec, VPCStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	zones, err := zonesOf(ctx, r, o.Project, id)
	if err != nil {
		return nil, err
	}
	pools, err := Pools(ctx, r.Store)
	vpc := network.VPC{ID: id, CIDRs: o.Spec.CIDRs(), HasZones: len(zones) > 0}
	for _, ip := range addresses(o.Status.NATAddresses) {
		for _, p := range pools {
			if p.CIDR.Contains(ip) {
				vpc.Uplinks = append(vpc.Uplinks, network.Uplink{Address: netip.PrefixFrom(ip, p.CIDR.Bits()), Gateway: p.Gateway})
				break
			}
		}
	}
	return vpc, err
}

func deriveSubnet(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[SubnetSpec, SubnetStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	subnet := network.Subnet{ID: id, VPC: o.Spec.VPC, CIDRs: o.Spec.CIDRs(), DNS: addresses(o.Spec.DNSServers)}
	if subnet.Peers, err = peersOf(ctx, r, o); err != nil {
		return nil, err
	}
	zones, err := zonesOf(ctx, r, o.Project, o.Spec.VPC)
	if err != nil {
		return nil, err
	}
	for _, zone := range zones {
		subnet.Domains = append(subnet.Domains, zone.Spec.Domain)
	}
	var vlan network.VLAN
	record, err := r.Store.GetRecord(ctx, persistence.RecordSubnetVLAN, id)
	if err == nil {
		err = json.Unmarshal(record.Body, &vlan)
	} else if hcp.IsCode(err, hcp.CodeNotFound) {
		err = nil
	}
	subnet.VLAN = vlan.ID
	return subnet, err
}

func addresses(validated []string) (ips []netip.Addr) {
	for _, text := range validated {
		if ip, err := netip.ParseAddr(text); err == nil {
			ips = append(ips, ip)
		}
	}
	return ips
}
