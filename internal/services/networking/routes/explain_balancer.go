package routes

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// explainLoadBalancer reports the members that are missing, or are not known to get connections.
func (s *handlers) explainLoadBalancer(ctx context.Context, r resource.Resource, x *hcp.Explanation) error {
	o, err := kind.Decode[networking.LoadBalancerSpec, networking.LoadBalancerStatus](r)
	if err != nil || r.ObservedGeneration == 0 || r.State == hcp.ResourceDeleting {
		return err
	}
	members, err := networking.HealthOfMembers(ctx, netsync.Reader{Store: s.Store}, s.Setup, o)
	if err != nil {
		return err
	}
	x.Conditions = slices.DeleteFunc(slices.Clone(x.Conditions), func(c hcp.Condition) bool { // The observer's are older.
		return c.Type == networking.ConditionNoHealthyMember || c.Type == networking.ConditionMembersDegraded
	})
	isInDoubt := func(m networking.MemberHealth) bool {
		return m.State != network.Healthy && m.State != network.Unchecked
	}
	condition := hcp.Condition{Type: "members", Message: networking.SummarizeMembers(o.Spec, members), Since: r.UpdatedAt}
	switch {
	case len(members) == 0:
		condition.Reason = "no_members"
		x.Summary += "; it has no members, and refuses all connections"
		x.MayDo = slices.Insert(x.MayDo, 0, "correct its selector or its VMs, or give VMs of its VPC the selector's labels")
	case slices.ContainsFunc(members, isInDoubt):
		condition.Reason = "not_all_healthy"
		x.Summary += "; not all of its members are healthy"
		x.MayDo = slices.Insert(x.MayDo, 0, "see the reasons with hcpctl load-balancer members "+r.Name)
	default:
		return nil
	}
	x.Conditions = append(x.Conditions, condition)
	return nil
}
