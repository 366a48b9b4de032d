package networking

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// observeMembersEvery is about the time that the default health check takes to notice a failure.
const observeMembersEvery = 10 * time.Second

func observeLoadBalancer(ctx context.Context, o *LoadBalancer, s kind.Sight) (found kind.Finding, _ error) {
	members, err := HealthOfMembers(ctx, netsync.Reader{Store: s.Store}, kind.Instance[Providers](s.Services), *o)
	found.Conditions = diagnoseMembers(o.Spec, members)
	return found, err
}

// diagnoseMembers judges each listener by itself, because a member may serve one and fail on another.
func diagnoseMembers(spec LoadBalancerSpec, members []MemberHealth) []hcp.Condition {
	type tally struct{ serving, doubted, down int }
	listeners := map[network.Listener]tally{}
	for _, m := range members {
		t := listeners[m.Listener]
		switch m.State {
		case network.Healthy, network.Unchecked:
			t.serving++
		case network.Pending, network.HealthUnknown:
			t.doubted++
		default:
			t.down++
		}
		listeners[m.Listener] = t
	}
	found := hcp.Condition{Message: SummarizeMembers(spec, members)}
	worsen := func(conditionType, reason string) {
		if next := (hcp.Condition{Type: conditionType}); found.Type == "" || next.Health().Compare(found.Health()) > 0 {
			found.Type, found.Reason = conditionType, reason
		}
	}
	if len(members) == 0 {
		worsen("not_serving", "no_members")
	}
	for _, t := range listeners {
		switch {
		case t.serving == 0 && t.doubted == 0:
			worsen("not_serving", "no_healthy_member")
		case t.serving == 0:
			worsen(hcp.ConditionNotEvaluated, "no_result")
		case t.down > 0:
			worsen("degraded", "member_unhealthy")
		}
	}
	if found.Type == "" {
		return nil
	}
	return []hcp.Condition{found}
}
