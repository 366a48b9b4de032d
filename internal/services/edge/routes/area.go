// Package routes derives the health of HTTP routes and targets from the results of their health checks.
package routes

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/persistence"
)

// Area returns what the service adds to the API.
func Area(*rest.Server) rest.Area {
	return rest.Area{Conditions: map[string]rest.ConditionFinder{edge.KindRoute: findForRoutes, edge.KindTarget: rest.Each(diagnoseTarget)}}
}

func isUnchecked(t edge.Target) bool {
	return t.Status.Health == "" || t.Status.Health == balancer.Checking || t.Status.Health == "unknown"
}

func diagnoseTarget(_ context.Context, t edge.Target, _ kind.Sight) ([]hcp.Condition, error) {
	if !isUnchecked(t) {
		return nil, nil
	}
	const message = "its health check has no result"
	return []hcp.Condition{{Type: hcp.ConditionNotEvaluated, Reason: "no_result", Message: message, Since: t.UpdatedAt}}, nil
}

// findForRoutes reads the targets of each project once.
func findForRoutes(s *rest.Server, ctx context.Context) (rest.Diagnosis, error) {
	isRead, byRoute := map[hcp.ProjectID]bool{}, map[string][]edge.Target{}
	return func(r resource.Resource) ([]hcp.Condition, error) {
		route, err := kind.Decode[edge.RouteSpec, struct{}](r)
		if err != nil || route.Spec.Bucket != "" || route.Spec.RedirectTo != "" {
			return nil, err
		}
		if !isRead[r.Project] {
			f := persistence.ResourceFilter{Project: r.Project, Kind: edge.KindTarget}
			targets, err := kind.List[edge.TargetSpec, edge.TargetStatus](ctx, s.Store, f)
			if err != nil {
				return nil, err
			}
			for _, t := range targets {
				byRoute[t.Spec.Route] = append(byRoute[t.Spec.Route], t)
			}
			isRead[r.Project] = true
		}
		return diagnoseRoute(route, byRoute[r.ID]), nil
	}, nil
}

func diagnoseRoute(r edge.Route, targets []edge.Target) []hcp.Condition {
	healthy, unhealthy, unchecked := 0, 0, 0
	for _, t := range targets {
		switch {
		case t.Status.Health == balancer.Healthy:
			healthy++
		case t.Status.Health == balancer.Unhealthy:
			unhealthy++
		case isUnchecked(t):
			unchecked++
		}
	}
	found := hcp.Condition{Since: r.UpdatedAt}
	switch {
	case healthy > 0 && unhealthy == 0:
		return nil
	case healthy > 0:
		found.Type, found.Reason = "degraded", "target_unhealthy"
		found.Message = rest.Several(unhealthy, "of its targets is", "of its targets are") + " unhealthy"
	case unchecked > 0:
		found.Type, found.Reason, found.Message = hcp.ConditionNotEvaluated, "no_result", "the health checks of its targets have no result"
	default:
		found.Type, found.Reason, found.Message = "not_serving", rest.ReasonNoHealthyTarget, "it has no healthy target that takes requests"
	}
	return []hcp.Condition{found}
}
