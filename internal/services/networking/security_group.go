package networking

import (
	"context"
	"net/netip"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// SecurityGroupSpec is what users set. A group belongs to a VPC, because rules match its members by IP address.
type SecurityGroupSpec struct {
	VPC            string `json:"vpc" ref:"vpc" kind:"immutable,column" doc:"The VPC in which it applies"`
	RestrictEgress bool   `json:"restrict_egress,omitempty" kind:"column" doc:"Allow only the outbound connections that egress rules name. Otherwise the group allows all"`
	IngressMbps    int    `json:"ingress_mbps,omitempty" minimum:"0" maximum:"1000000" doc:"Limit the traffic to each NIC of its VMs, in Mbit/s. The lowest limit of a VM's groups applies"`
	EgressMbps     int    `json:"egress_mbps,omitempty" minimum:"0" maximum:"1000000" doc:"Limit the traffic from each NIC of its VMs, in Mbit/s. The lowest limit of a VM's groups applies"`
}

// SecurityGroup is a resource of its kind.
type SecurityGroup = kind.Object[SecurityGroupSpec, struct{}]

// SecurityGroupKind returns the kind.
func SecurityGroupKind() kind.Kind {
	return define("security_groups", kind.Definition[SecurityGroupSpec, struct{}]{
		Name: KindSecurityGroup, DefaultLimit: 200,
		Summary: "A security group is a stateful firewall for VMs in a VPC, which denies the inbound connections that no rule allows",
		Example: SecurityGroupSpec{VPC: "prod"},
	})
}

// RuleSpec is what users set.
type RuleSpec struct {
	Group       string `json:"security_group" ref:"security-group" kind:"immutable,column,scopes_name" doc:"The security group that it is part of"`
	Direction   string `json:"direction,omitempty" kind:"column,default=ingress" enum:"ingress,egress" doc:"Whether it allows connections to or from the group's VMs. Defaults to ingress"`
	Protocol    string `json:"protocol" kind:"column" enum:"tcp,udp,icmp,any" doc:"The protocol to allow. icmp includes ICMPv6"`
	Ports       string `json:"ports,omitempty" kind:"column" maxLength:"32" doc:"The destination port or range, such as 443 or 8000-8080. Required for tcp and udp"`
	CIDR        string `json:"cidr,omitempty" kind:"column" maxLength:"64" doc:"The addresses at the other end, such as 0.0.0.0/0 or ::/0. Set either this or remote_group"`
	RemoteGroup string `json:"remote_group,omitempty" ref:"security-group" edge:"connected_to" kind:"column" doc:"A security group of the same VPC whose VMs are at the other end"`
}

// Rule is a resource of its kind.
type Rule = kind.Object[RuleSpec, struct{}]

// RuleKind returns the kind.
func RuleKind() kind.Kind {
	return define("", kind.Definition[RuleSpec, struct{}]{
		Name: KindRule, DefaultLimit: 1000,
		Summary: "A security group rule allows connections between the VMs of a security group and a CIDR or another group",
		Example: RuleSpec{Group: "web", Protocol: "tcp", Ports: "443", CIDR: "0.0.0.0/0"},
		Admit:   admitRule,
		Prepare: checkRemoteGroup,
	})
}

// Parse returns the rule as a provider takes it. No omitted field stands for "all".
func (s RuleSpec) Parse() (r network.Rule, err error) {
	r = network.Rule{Egress: s.Direction == "egress", Protocol: s.Protocol, Group: s.RemoteGroup}
	if hasPorts := s.Protocol == "tcp" || s.Protocol == "udp"; hasPorts {
		first, last, isRange := strings.Cut(s.Ports, "-")
		if !isRange {
			last = first
		}
		if r.FirstPort, r.LastPort = parsePort(first), parsePort(last); r.FirstPort == 0 || r.LastPort < r.FirstPort {
			return r, hcp.AsError(hcp.InvalidField("/ports", "invalid_ports", "ports must be a port from 1 to 65535, or an ascending range such as 8000-8080")).
				WithHint("use 1-65535 for all ports")
		}
	} else if s.Ports != "" {
		return r, hcp.AsError(hcp.InvalidField("/ports", "invalid_ports", "only a rule for tcp or udp has ports")).WithHint("omit ports, or clear it in an update")
	}
	if (s.CIDR == "") == (s.RemoteGroup == "") {
		hint := "use 0.0.0.0/0 for all IPv4 addresses"
		if s.CIDR != "" {
			hint = "to switch, clear the old field in the same request"
		}
		return r, hcp.AsError(hcp.InvalidField("/cidr", "one_of", "a rule needs either cidr or remote_group")).WithHint(hint)
	}
	if s.CIDR != "" {
		r.CIDR, err = parseCIDR("cidr", s.CIDR)
	}
	return r, err
}

// parsePort returns 0 for an invalid port.
func parsePort(text string) uint16 {
	port, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil {
		return 0
	}
	return uint16(port)
}

func admitRule(o *Rule) error {
	if ip, err := netip.ParseAddr(strings.TrimSpace(o.Spec.CIDR)); err == nil && ip.Zone() == "" && !ip.IsUnspecified() {
		o.Spec.CIDR = netip.PrefixFrom(ip, ip.BitLen()).String() // 0.0.0.0 is left out, because it may mean every address.
	}
	r, err := o.Spec.Parse()
	switch s, was := o.Spec, o.Stored; {
	case was == nil || err == nil:
	case hcp.AsError(err).Reason == "invalid_ports":
		if s.Protocol != "tcp" && s.Protocol != "udp" && s.Ports == was.Ports {
			return kind.ExplainLeftover(err, "ports")
		}
	case s.CIDR == "" || s.RemoteGroup == "":
	case s.CIDR == was.CIDR:
		return kind.ExplainLeftover(err, "cidr")
	case s.RemoteGroup == was.RemoteGroup:
		return kind.ExplainLeftover(err, "remote_group")
	}
	if r.CIDR.IsValid() {
		o.Spec.CIDR = r.CIDR.String()
	}
	return err
}

func checkRemoteGroup(ctx context.Context, o *Rule, env kind.Env) error {
	if o.Spec.RemoteGroup == "" {
		return nil
	}
	own, err := Get[SecurityGroupSpec, struct{}](ctx, env.Store, o.Project, KindSecurityGroup, o.Spec.Group)
	if err != nil {
		return err
	}
	remote, err := Get[SecurityGroupSpec, struct{}](ctx, env.Store, o.Project, KindSecurityGroup, o.Spec.RemoteGroup)
	if err == nil && remote.Spec.VPC != own.Spec.VPC {
		return hcp.InvalidField("/remote_group", "other_vpc", "remote_group must be in the same VPC as security_group")
	}
	return err
}
