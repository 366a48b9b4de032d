package netsync

import (
	"context"
	"encoding/json"
	"net/netip"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

const kindVM = "vm"

func networkSources() []source {
	return []source{
		{kind: networking.KindVPC, service: backend.Network, want: reader.vpc},
		{kind: networking.KindSubnet, service: backend.Network, want: reader.subnet},
		{kind: networking.KindSecurityGroup, service: backend.Network, want: reader.securityGroup, affects: reader.membersOfGroup,
			isPermitting: true},
		{kind: networking.KindRule, service: backend.Network, affects: reader.groupOfRule},
		{kind: kindVM, service: backend.Network, want: reader.ports, isPermitting: true},
		{kind: networking.KindLoadBalancer, service: backend.Network, want: reader.loadBalancer, isPermitting: true,
			dormant: reader.memberPermissions},
		{kind: networking.KindFloatingIP, service: backend.Network, want: reader.floatingIP, affects: reader.holdersOfAddress,
			isPermitting: true},
	}
}

func (r reader) vpc(ctx context.Context, id string) (backend.Object, error) {
	o, isWanted, err := load[networking.VPCSpec, networking.VPCStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	pools, err := networking.Pools(ctx, r.store)
	vpc := network.VPC{ID: id, CIDRs: o.Spec.CIDRs()}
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

func (r reader) subnet(ctx context.Context, id string) (backend.Object, error) {
	o, isWanted, err := load[networking.SubnetSpec, networking.SubnetStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	var vlan network.VLAN
	record, err := r.store.GetRecord(ctx, persistence.RecordSubnetVLAN, id)
	if err == nil {
		err = json.Unmarshal(record.Body, &vlan)
	} else if hcp.IsCode(err, hcp.CodeNotFound) {
		err = nil
	}
	return network.Subnet{ID: id, VPC: o.Spec.VPC, CIDRs: o.Spec.CIDRs(), DNS: addresses(o.Spec.DNSServers), VLAN: vlan.ID}, err
}

func addresses(validated []string) (ips []netip.Addr) {
	for _, text := range validated {
		if ip, err := netip.ParseAddr(text); err == nil {
			ips = append(ips, ip)
		}
	}
	return ips
}
