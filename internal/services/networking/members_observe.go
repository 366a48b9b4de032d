package networking

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// The conditions of a load balancer, of which it has at most one.
const (
	// ConditionNoHealthyMember says that a listener has no member to forward to.
	ConditionNoHealthyMember = "no_healthy_member"
	// ConditionMembersDegraded says that every listener serves, but without a member that should.
	ConditionMembersDegraded = "degraded"
)

func observeLoadBalancer(ctx context.Context, o *LoadBalancer, s kind.Sight) (kind.Finding, error) {
	providers := kind.Instance[Providers](s.Services)
	if providers == nil { // The node has the kinds, but not their service.
		return kind.Finding{}, nil
	}
	members, err := HealthOfMembers(ctx, netsync.Reader{Store: s.Store}, providers, *o)
	return kind.Finding{Conditions: conditionsOfMembers(o.Spec, members)}, err
}

// conditionsOfMembers does not count a stopped member as a fault while others serve, because its owner may have stopped it.
func conditionsOfMembers(spec LoadBalancerSpec, members []MemberHealth) []hcp.Condition {
	only := func(conditionType, reason string) []hcp.Condition {
		return []hcp.Condition{{Type: conditionType, Reason: reason, Message: SummarizeMembers(spec, members)}}
	}
	in := func(states ...network.HealthState) func(MemberHealth) bool {
		return func(m MemberHealth) bool { return slices.Contains(states, m.State) }
	}
	mayServe, isServed := in(network.Healthy, network.Unchecked, network.HealthUnknown), map[network.Listener]bool{}
	for _, m := range members {
		isServed[m.Listener] = isServed[m.Listener] || mayServe(m)
	}
	switch {
	case len(members) == 0:
		return only(ConditionNoHealthyMember, "no_members")
	case slices.ContainsFunc(members, func(m MemberHealth) bool { return !isServed[m.Listener] }):
		return only(ConditionNoHealthyMember, "members_down")
	case slices.ContainsFunc(members, in(network.HealthUnknown)):
		return only(kind.ConditionUnobserved, "provider_unavailable")
	case slices.ContainsFunc(members, in(network.Unhealthy, network.Detached, network.Withheld)):
		return only(ConditionMembersDegraded, "not_all_healthy")
	}
	return nil
}
