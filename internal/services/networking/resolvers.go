package networking

import (
	"context"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// ProviderSettings returns the options of the network provider.
func ProviderSettings(ctx context.Context, store persistence.Catalogue) (network.Settings, error) {
	p, _, err := backend.Find(ctx, store, network.Service)
	if err != nil {
		return network.Settings{}, err
	}
	return network.SettingsOf(p.Options)
}

// Contains reports whether an address is in the VPC's ranges, so that its VMs cannot reach a host outside that has it.
func (s VPCSpec) Contains(ip netip.Addr) bool {
	return slices.ContainsFunc(s.CIDRs(), func(cidr netip.Prefix) bool { return cidr.Contains(ip) })
}

// warnOfHiddenResolvers does not refuse the VPC, because its subnets may have their own resolvers.
func warnOfHiddenResolvers(ctx context.Context, o *VPC, env kind.Env) error {
	settings, err := ProviderSettings(ctx, env.Store)
	for _, ip := range settings.DNS {
		if o.Spec.Contains(ip) {
			o.Warn("the range of VPC %s contains the operator's DNS server %s, which its VMs are offered but cannot reach; "+
				"choose another range, or set dns_servers on each subnet", o.Name, ip)
		}
	}
	return err
}

// warnOfResolvers checks the DNS servers that a subnet offers.
func warnOfResolvers(ctx context.Context, o *Subnet, env kind.Env, vpc VPC) error {
	settings, err := ProviderSettings(ctx, env.Store)
	if err != nil {
		return err
	}
	own := addresses(o.Spec.DNSServers)
	if len(own) == 0 {
		for _, ip := range settings.DNS {
			isOffered := slices.ContainsFunc(o.Spec.CIDRs(), func(cidr netip.Prefix) bool { return cidr.Addr().Is4() == ip.Is4() })
			if isOffered && vpc.Spec.Contains(ip) {
				o.Warn("subnet %s offers the operator's DNS server %s, which cannot be reached because it is within the range of "+
					"VPC %s; set dns_servers on the subnet", o.Name, ip, vpc.Name)
			}
		}
		return nil
	}
	subnets, err := netsync.Referring[SubnetSpec, SubnetStatus](ctx, netsync.Reader{Store: env.Store}, o.Project, vpc.ID, KindSubnet)
	cidrs := o.Spec.CIDRs()
	for _, other := range subnets {
		cidrs = append(cidrs, other.Spec.CIDRs()...)
	}
	for _, ip := range own {
		if fault := resolverFault(ip, vpc, cidrs, settings); fault != "" {
			o.Warn("the DNS server %s of subnet %s %s; use the address of a resolver that its VMs can reach", ip, o.Name, fault)
		}
	}
	return err
}

// resolverFault says why no DNS server can answer at an address, or returns "". subnets has the CIDRs of the VPC's subnets.
func resolverFault(ip netip.Addr, vpc VPC, subnets []netip.Prefix, settings network.Settings) string {
	for _, cidr := range subnets {
		switch {
		case ip == network.Gateway(cidr):
			return "is a subnet's gateway, which forwards no DNS queries"
		case ip == cidr.Addr() || ip == network.Prober(cidr) || ip == network.LastAddress(cidr):
			return "is a reserved address, which no VM or load balancer can have"
		case cidr.Contains(ip):
			return ""
		}
	}
	switch {
	case ip.IsLoopback():
		return "is a loopback address, which reaches only the VM itself"
	case vpc.Spec.Contains(ip):
		return "is within the range of VPC " + vpc.Name + ", but in none of its subnets"
	case !vpc.Status.IsPublic(ip.Is4()):
		return "needs a route or a peering, because VPC " + vpc.Name + " is not connected to the public network"
	case settings.Denies(network.Packet{Protocol: network.ProtocolUDP, Port: network.DNSPort}, ip):
		return "is a destination on the public network that the operator denies"
	}
	return ""
}
