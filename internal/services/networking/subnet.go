package networking

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// SubnetSpec is what users set.
type SubnetSpec struct {
	VPC        string   `json:"vpc" ref:"vpc" kind:"immutable,column" doc:"The VPC that it is part of"`
	CIDR       string   `json:"cidr" kind:"immutable,column" maxLength:"64" doc:"A range of the VPC that no other subnet overlaps, such as 10.0.1.0/24. An IPv6 range is a /64"`
	IPv6CIDR   string   `json:"ipv6_cidr,omitempty" kind:"immutable" maxLength:"64" doc:"An IPv6 /64 of the VPC in addition to an IPv4 cidr"`
	Zone       string   `json:"zone" names:"zone,zone_id" kind:"immutable,column" minLength:"1" maxLength:"256" doc:"The name or ID of the zone whose VMs can use it"`
	DNSServers []string `json:"dns_servers,omitempty" maxItems:"4" doc:"The DNS servers that DHCP offers. If omitted, the operator's are used"`
}

// SubnetStatus is what HCP sets.
type SubnetStatus struct {
	Gateway string `json:"gateway,omitempty" kind:"immutable" doc:"The address of the VPC's router in cidr"`
	ZoneID  string `json:"zone_id,omitempty" kind:"immutable" doc:"The ID of the zone"`
}

// Subnet is a resource of its kind.
type Subnet = kind.Object[SubnetSpec, SubnetStatus]

// CIDRs returns its ranges, one per IP version.
func (s SubnetSpec) CIDRs() []netip.Prefix { return prefixes(s.CIDR, s.IPv6CIDR) }

// NetworkOf returns a subnet in the form that addresses are allocated from. It is on no cluster.
func NetworkOf(s Subnet) hcp.Network {
	cidr := s.Spec.CIDRs()[0]
	return hcp.Network{ID: hcp.NetworkID(s.ID), Name: s.Name, Zone: hcp.ZoneID(s.Status.ZoneID), CIDR: s.Spec.CIDR, Gateway: s.Status.Gateway, DNS: s.Spec.DNSServers,
		AllocationRange: hcp.AddressRange(network.Gateway(cidr).Next().String() + "-" + network.Prober(cidr).Prev().String())}
}

// SubnetKind returns the kind.
func SubnetKind() kind.Kind {
	return define("subnets", kind.Definition[SubnetSpec, SubnetStatus]{
		Name: KindSubnet, DefaultLimit: 200,
		Summary: "A subnet is a range of a VPC in one zone, which VMs are attached to",
		Example: SubnetSpec{VPC: "prod", CIDR: "10.0.1.0/24", Zone: "local"},
		Admit:   admitSubnet,
		Prepare: placeSubnet,
	})
}

func admitSubnet(o *Subnet) error {
	if err := admitCIDRs(&o.Spec.CIDR, &o.Spec.IPv6CIDR, 64); err != nil {
		return err
	}
	for i, text := range o.Spec.DNSServers {
		ip, _ := netip.ParseAddr(strings.TrimSpace(text))
		isOffered := func(cidr netip.Prefix) bool { return cidr.Addr().Is4() == ip.Unmap().Is4() }
		if admitAddress("dns_servers", &o.Spec.DNSServers[i]) != nil || ip.IsUnspecified() || ip.IsMulticast() || !slices.ContainsFunc(o.Spec.CIDRs(), isOffered) {
			return hcp.InvalidField("/dns_servers", "invalid_address", "dns_servers must be unicast addresses of an IP version that the subnet has")
		}
	}
	return nil
}

func placeSubnet(ctx context.Context, o *Subnet, env kind.Env) error {
	if o.Stored == nil {
		zone, err := env.Store.GetRecord(ctx, persistence.RecordZone, o.Spec.Zone)
		if hcp.IsCode(err, hcp.CodeNotFound) {
			e := *hcp.NotFound("zone")
			e.Fields = []hcp.FieldError{{Pointer: "/zone", Reason: e.Reason, Detail: e.Message}}
			return &e
		} else if err != nil {
			return err
		}
		o.Status = SubnetStatus{ZoneID: zone.ID, Gateway: network.Gateway(o.Spec.CIDRs()[0]).String()}
	}
	env.Connect(hcp.EdgeBelongsTo, o.Status.ZoneID)
	vpc, err := Get[VPCSpec, VPCStatus](ctx, env.Store, o.Project, KindVPC, o.Spec.VPC)
	for i, cidr := range o.Spec.CIDRs() {
		if err == nil {
			err = claimRange(ctx, env, vpc, cidr, []string{"/cidr", "/ipv6_cidr"}[i])
		}
	}
	if err != nil {
		return err
	}
	return warnOfResolvers(ctx, o, env, vpc)
}

func claimRange(ctx context.Context, env kind.Env, vpc VPC, cidr netip.Prefix, pointer string) error {
	if !slices.ContainsFunc(vpc.Spec.CIDRs(), func(p netip.Prefix) bool { return p.Overlaps(cidr) && p.Bits() <= cidr.Bits() }) {
		return hcp.InvalidField(pointer, "outside_vpc", fmt.Sprintf("%s is not within the CIDRs of VPC %s, which are %v", cidr, vpc.Name, vpc.Spec.CIDRs()))
	}
	holder, err := env.Claim(ctx, rangeClaim(vpc.ID, cidr))
	if holder == "" {
		return err
	}
	other, _ := Get[SubnetSpec, SubnetStatus](ctx, env.Store, vpc.Project, KindSubnet, holder) // It only adds to the message.
	return conflict(pointer, "cidr_overlaps", fmt.Sprintf("%s overlaps subnet %s, which has %v", cidr, other.Name, other.Spec.CIDRs()),
		"choose a range that no other subnet of the VPC uses")
}

func rangeClaim(scope string, cidr netip.Prefix) resource.Claim {
	key := func(ip netip.Addr) string { return fmt.Sprintf("%d/%x", ip.BitLen(), ip.AsSlice()) }
	return resource.Claim{Scope: scope, First: key(cidr.Addr()), Last: key(network.LastAddress(cidr))}
}
