package networking

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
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
		Prepare: prepareSecurityGroup,
	})
}

func prepareSecurityGroup(ctx context.Context, o *SecurityGroup, env kind.Env) error {
	if o.Stored != nil && *o.Stored != o.Spec {
		if err := checkMembers(ctx, env.Store, *o, o.Spec.obstacle()); err != nil {
			return err
		}
	}
	return warnOfLiftedRestriction(ctx, o, env)
}

func warnOfLiftedRestriction(ctx context.Context, o *SecurityGroup, env kind.Env) error {
	if o.Stored == nil || !o.Stored.RestrictEgress || o.Spec.RestrictEgress {
		return nil
	}
	rules, err := netsync.Referring[RuleSpec, struct{}](ctx, netsync.Reader{Store: env.Store}, o.Project, o.ID, KindRule)
	if slices.ContainsFunc(rules, func(r Rule) bool { return r.Spec.Group == o.ID && r.Spec.isEgress() }) {
		o.Warn("without restrict_egress, security group %s allows all outbound connections, so its egress rules limit nothing", o.Name)
	}
	return err
}
