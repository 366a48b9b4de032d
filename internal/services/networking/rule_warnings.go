package networking

import (
	"context"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// linkLocalProtocols are VRRP and OSPF, whose IPv6 versions send from a link-local address to a multicast group.
var linkLocalProtocols = []string{"vrrp", "89"}

func warnOfNoEffect(ctx context.Context, o *Rule, env kind.Env, group SecurityGroup, rules []network.Rule) error {
	if o.Spec.isEgress() && !group.Spec.RestrictEgress {
		o.Warn("egress rule %s limits nothing, because security group %s allows all outbound connections; "+
			"to allow only those that its rules name, set restrict_egress on the group", o.Name, group.Name)
	}
	isIPv6 := func(r network.Rule) bool { return r.CIDR.Addr().Is6() }
	if network.IsExtensionHeader(o.Spec.Protocol) && slices.ContainsFunc(rules, isIPv6) {
		o.Warn("rule %s allows nothing in IPv6, where the protocol %s is an extension header; allow the protocol that follows it",
			o.Name, o.Spec.Protocol)
	}
	vpc, err := Get[VPCSpec, VPCStatus](ctx, env.Store, o.Project, KindVPC, group.Spec.VPC)
	if err != nil {
		return err
	}
	isCovered := func(cidr netip.Prefix) bool {
		return slices.ContainsFunc(rules, func(r network.Rule) bool { return r.HasVersion(cidr.Addr().Is4()) })
	}
	if !slices.ContainsFunc(vpc.Spec.CIDRs(), isCovered) {
		o.Warn("rule %s allows nothing, because it is for an IP version that VPC %s does not have", o.Name, vpc.Name)
	}
	if o.Spec.RemoteGroup != "" && slices.Contains(linkLocalProtocols, o.Spec.Protocol) {
		switch {
		case o.Spec.isEgress():
			o.Warn("rule %s does not allow the multicast packets of the protocol %s; "+
				"unless the VMs use unicast, allow it to the cidr 224.0.0.0/24,ff02::/16", o.Name, o.Spec.Protocol)
		case cidrOfVersion(vpc.Spec.CIDRs(), false).IsValid():
			o.Warn("rule %s does not allow the protocol %s over IPv6, where it has link-local sources that are in no group; "+
				"if the VMs use that, allow it from the cidr fe80::/10", o.Name, o.Spec.Protocol)
		}
	}
	return nil
}

// warnOfCopies finds another rule of the group with the same permission. Rules share a claim for each permission, so
// that the search costs the same in a group of any size.
func warnOfCopies(ctx context.Context, o *Rule, env kind.Env, group SecurityGroup, rules []network.Rule) error {
	others, err := unclaimedRules(ctx, env, group)
	if err != nil {
		return err
	}
	for _, r := range rules {
		holder, err := env.Share(ctx, resource.Claim{Scope: group.ID + "/" + r.Permission(), Sharer: KindRule})
		if err != nil {
			return err
		}
		if holder == "" {
			continue
		}
		other, isWanted, err := netsync.Load[RuleSpec, struct{}](ctx, netsync.Reader{Store: env.Store}, holder)
		if err != nil {
			return err
		}
		if isWanted {
			others = append(others, other)
		}
	}
	for _, other := range others {
		if other.ID == o.ID || other.Project != o.Project || other.Spec.Group != group.ID {
			continue
		}
		theirs, _ := other.Spec.Rules() // It was validated when it was stored.
		if i := slices.IndexFunc(rules, func(r network.Rule) bool { return slices.Contains(theirs, r) }); i >= 0 {
			o.Warn("rule %s of security group %s already allows %s, which stays allowed until both %[1]s and %[4]s are deleted",
				other.Name, group.Name, rules[i].Permission(), o.Name)
			break
		}
	}
	return nil
}

// unclaimedRules returns all rules of a group if an earlier release, which made no claims, may have written one of them.
func unclaimedRules(ctx context.Context, env kind.Env, group SecurityGroup) ([]Rule, error) {
	installation, _, err := persistence.ReadInstallation(ctx, env.Store)
	since, isUpgraded := installation.Formats[hcp.FormatRuleLists]
	if err != nil || isUpgraded && group.CreatedAt.After(since) {
		return nil, err
	}
	return netsync.Referring[RuleSpec, struct{}](ctx, netsync.Reader{Store: env.Store}, group.Project, group.ID, KindRule)
}
