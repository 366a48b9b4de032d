package networking

import (
	"context"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// RuleSpec is what users set.
type RuleSpec struct {
	Group       string `json:"security_group" ref:"security-group" kind:"immutable,column,scopes_name" doc:"The security group that it is part of"`
	Direction   string `json:"direction,omitempty" kind:"column,default=ingress" enum:"ingress,egress" doc:"Whether it allows connections to or from the group's VMs. Defaults to ingress"`
	Protocol    string `json:"protocol" kind:"column" doc:"The protocol to allow: tcp, udp, sctp, icmp, icmpv4, icmpv6, gre, esp, ah, vrrp, a number from 1 to 255, or any. icmp includes ICMPv6"`
	Ports       string `json:"ports,omitempty" kind:"column,comma_list" maxLength:"1024" doc:"The destination ports and ranges, such as 443 or 80,8000-8080. Required for tcp, udp and sctp"`
	CIDR        string `json:"cidr,omitempty" kind:"column,comma_list" maxLength:"4096" doc:"The addresses at the other end, such as 10.0.0.0/8 or 0.0.0.0/0,::/0. Set either this or remote_group"`
	RemoteGroup string `json:"remote_group,omitempty" ref:"security-group" edge:"connected_to" kind:"column" doc:"A security group of the same VPC whose VMs are at the other end"`
	ICMPTypes   string `json:"icmp_types,omitempty" kind:"column,comma_list" maxLength:"1024" doc:"The ICMP messages to allow, each a name, TYPE or TYPE/CODE, such as echo-request or 8,3/4. If omitted, all are allowed"`
}

// Rule is a resource of its kind.
type Rule = kind.Object[RuleSpec, struct{}]

// ruleQuota counts each combination of a rule's lists, because each costs the provider as much as a rule of its own.
const ruleQuota hcp.Resource = "security_group_rules"

// RuleKind returns the kind.
func RuleKind() kind.Kind {
	return define("", kind.Definition[RuleSpec, struct{}]{
		Name: KindRule, DefaultLimit: 1000,
		Summary: "A security group rule allows connections between the VMs of a security group and CIDRs or another group",
		Example: RuleSpec{Group: "web", Protocol: "tcp", Ports: "443", CIDR: "0.0.0.0/0"},
		Admit:   admitRule,
		Prepare: prepareRule,
	})
}

func (s RuleSpec) isEgress() bool { return s.Direction == "egress" }

// needsFormat reports whether a normalized rule needs hcp.FormatRuleLists.
func (s RuleSpec) needsFormat() bool {
	switch s.Protocol {
	case "tcp", "udp", "icmp", "any":
		return s.ICMPTypes != "" || strings.Contains(s.Ports+s.CIDR, ",")
	}
	return true
}

func admitRule(o *Rule) error {
	if protocol, isValid := network.ParseProtocol(o.Spec.Protocol); isValid {
		o.Spec.Protocol = protocol
	}
	if _, err := o.Spec.Rules(); err != nil {
		return explainLeftover(err, o.Spec, o.Stored)
	}
	cidrs, err := parseRuleCIDRs(o.Spec.CIDR)
	texts := make([]string, len(cidrs))
	for i, cidr := range cidrs {
		texts[i] = cidr.String()
	}
	o.Spec.CIDR = strings.Join(texts, ",")
	return err
}

// explainLeftover names the stored field that an update would have to clear.
func explainLeftover(err error, s RuleSpec, was *RuleSpec) error {
	switch reason := hcp.AsError(err).Reason; {
	case was == nil:
	case reason == reasonPorts && !(network.Rule{Protocol: s.Protocol}).HasPorts() && s.Ports == was.Ports:
		return kind.ExplainLeftover(err, "ports")
	case reason == reasonICMPTypes && !isICMP(s.Protocol) && s.ICMPTypes == was.ICMPTypes:
		return kind.ExplainLeftover(err, "icmp_types")
	case reason != reasonOneOf || s.CIDR == "":
	case s.CIDR == was.CIDR:
		return kind.ExplainLeftover(err, "cidr")
	case s.RemoteGroup == was.RemoteGroup:
		return kind.ExplainLeftover(err, "remote_group")
	}
	return err
}

func prepareRule(ctx context.Context, o *Rule, env kind.Env) error {
	if o.Spec.needsFormat() {
		const what = "a rule cannot have lists, ICMP types, or a protocol other than tcp, udp, icmp and any"
		if err := catalog.RequireFormat(ctx, env.Store, hcp.FormatRuleLists, what); err != nil {
			return err
		}
	}
	rules, err := o.Spec.Rules()
	if err != nil {
		return err
	}
	env.Count(ruleQuota, int64(len(rules)))
	group, err := Get[SecurityGroupSpec, struct{}](ctx, env.Store, o.Project, KindSecurityGroup, o.Spec.Group)
	if err != nil {
		return err
	}
	if err := checkRemoteGroup(ctx, o, env, group); err != nil {
		return err
	}
	if err := checkMembers(ctx, env.Store, group, obstacleOf(rules...)); err != nil {
		return err
	}
	if err := warnOfNoEffect(ctx, o, env, group, rules); err != nil {
		return err
	}
	return warnOfCopies(ctx, o, env, group, rules)
}

func checkRemoteGroup(ctx context.Context, o *Rule, env kind.Env, own SecurityGroup) error {
	if o.Spec.RemoteGroup == "" {
		return nil
	}
	remote, err := Get[SecurityGroupSpec, struct{}](ctx, env.Store, o.Project, KindSecurityGroup, o.Spec.RemoteGroup)
	if err == nil && remote.Spec.VPC != own.Spec.VPC {
		return hcp.InvalidField("/remote_group", "other_vpc", "remote_group must be in the same VPC as security_group")
	}
	return err
}
