package networking

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// VPCSpec is what users set.
type VPCSpec struct {
	CIDR     string `json:"cidr" kind:"immutable,column" maxLength:"64" doc:"The IPv4 or IPv6 range that contains its subnets, such as 10.0.0.0/16. Other VPCs may use the same range"`
	IPv6CIDR string `json:"ipv6_cidr,omitempty" kind:"immutable" maxLength:"64" doc:"An IPv6 range in addition to an IPv4 cidr, such as fd00:1::/48"`
	Isolated bool   `json:"isolated,omitempty" kind:"immutable" doc:"Do not connect it to the public network. It then has no outbound NAT and no floating IPs"`
}

// VPCStatus is what HCP sets.
type VPCStatus struct {
	NATAddresses []string `json:"nat_addresses,omitempty" kind:"column" doc:"The public source address of its outbound connections, for each IP version that has an IP pool"`
}

// VPC is a resource of its kind.
type VPC = kind.Object[VPCSpec, VPCStatus]

// CIDRs returns its ranges, one per IP version.
func (s VPCSpec) CIDRs() []netip.Prefix { return prefixes(s.CIDR, s.IPv6CIDR) }

// IsPublic reports whether the VPC reaches the public network with an IP version.
func (s VPCStatus) IsPublic(is4 bool) bool { return s.NATAddress(is4).IsValid() }

// NATAddress returns the VPC's public address of an IP version, which is invalid if it has none.
func (s VPCStatus) NATAddress(is4 bool) netip.Addr {
	for _, address := range s.NATAddresses {
		if ip, _ := netip.ParseAddr(address); ip.Is4() == is4 {
			return ip
		}
	}
	return netip.Addr{}
}

// VPCKind returns the kind.
func VPCKind() kind.Kind {
	return define("vpcs", kind.Definition[VPCSpec, VPCStatus]{
		Name: KindVPC, Noun: "VPC", DefaultLimit: 20,
		Summary: "A VPC is a private network of a project, which routes between its subnets and to the public network",
		Example: VPCSpec{CIDR: "10.0.0.0/16"},
		Admit:   admitVPC,
		Prepare: prepareVPC,
	})
}

// admitVPC keeps global IPv6 addresses away from the public network. OVN cannot filter neighbor discovery, so a router
// would claim the address of a load balancer there, even if another machine has it.
func admitVPC(o *VPC) error {
	if err := admitCIDRs(&o.Spec.CIDR, &o.Spec.IPv6CIDR, 32); err != nil || o.Spec.Isolated {
		return err
	}
	for i, cidr := range o.Spec.CIDRs() {
		if cidr.Addr().Is6() && !cidr.Addr().IsPrivate() {
			return hcp.InvalidField([]string{"/cidr", "/ipv6_cidr"}[i], "invalid_cidr",
				"the IPv6 range must be within fc00::/7, such as fd00:1::/48, unless the VPC is isolated")
		}
	}
	return nil
}

func prepareVPC(ctx context.Context, o *VPC, env kind.Env) error {
	if o.Spec.Isolated {
		return nil
	}
	if err := connectVPC(ctx, o, env); err != nil {
		return err
	}
	if o.Stored != nil {
		return nil
	}
	if len(o.Status.NATAddresses) == 0 {
		o.Warn("VPC %s cannot reach the public network, because the project has no IP pool of its IP version; "+
			"once the operator has added one, any update connects the VPC", o.Name)
	}
	return warnOfHiddenResolvers(ctx, o, env)
}

// connectVPC also runs in an update, which therefore connects a VPC that is older than the IP pool.
func connectVPC(ctx context.Context, o *VPC, env kind.Env) error {
	all, err := Pools(ctx, env.Store)
	if err != nil {
		return err
	}
	for _, cidr := range o.Spec.CIDRs() {
		pools := ofVersion(network.PoolsOf(o.Project, all), cidr.Addr().Is4())
		if len(pools) == 0 || o.Status.IsPublic(cidr.Addr().Is4()) {
			continue
		}
		var ip string
		err := cmp.Or(checkPublicNetworks(o.Project, cidr, all), checkDenialsAreSettled(ctx, env.Store))
		if err == nil {
			const hint = "delete unused VPCs or floating IPs, create an isolated VPC, or ask the operator to extend the pool"
			ip, err = allocatePublic(ctx, env, pools, o.ID, hint)
		}
		switch {
		case err == nil:
			o.Status.NATAddresses = append(o.Status.NATAddresses, ip)
		case o.Stored == nil:
			return err
		default: // A rename must not fail because the VPC cannot be connected.
			o.Warn("the range %s of VPC %s is not connected to the public network: %s", cidr, o.Name, hcp.AsError(err).Message)
		}
	}
	return nil
}

// checkDenialsAreSettled keeps a new VPC from reaching what is withheld from the others since a restore of the store.
func checkDenialsAreSettled(ctx context.Context, store persistence.Store) error {
	isWithheld, err := netsync.IsWithheldAnywhere(ctx, store, network.DeniedEgress)
	if !isWithheld {
		return err
	}
	return hcp.Errorf(hcp.CodeConflict, "settings_unreviewed",
		"no VPC can be connected to the public network until the operator has reviewed its settings after a restore").
		WithHint("create an isolated VPC, or ask the operator to settle hcpctl system withheld")
}

// checkPublicNetworks ignores the IPv4 pools of other projects. It cannot ignore their IPv6 pools; see admitVPC.
func checkPublicNetworks(project hcp.ProjectID, cidr netip.Prefix, pools []network.Pool) error {
	const hint = "choose another CIDR, or create an isolated VPC"
	for _, p := range pools {
		switch {
		case !p.CIDR.Overlaps(cidr):
		case p.IsOpenTo(project):
			return conflict("/cidr", "cidr_overlaps", fmt.Sprintf("%s overlaps the public network %s", cidr, p.CIDR), hint)
		case !p.Is4():
			return conflict("/cidr", "cidr_overlaps", fmt.Sprintf("%s overlaps the public network", cidr), hint)
		}
	}
	return nil
}
