package containers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

func observeApp(ctx context.Context, a app, see kind.Sight) (found kind.Finding, _ error) {
	a.status.Replicas = 0
	e, err := kind.Get[none, none](ctx, see.Store, a.Project, KindEnvironment, a.status.Environment)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		servicevms.Note(&found, servicevms.ConditionNotServing, reasonNoEnvironment, "it has no container environment; run redeploy")
		return found, nil
	}
	view, lookErr := servicevms.Look(ctx, see.Store, a.status.Environment, see.Now)
	public, publicErr := publicURL(ctx, see.Store, a)
	if err := cmp.Or(err, lookErr, publicErr); err != nil {
		return found, err
	}
	a.status.PublicURL = public
	if view.Leader().Name == "" {
		servicevms.Note(&found, servicevms.ConditionNotServing, "gateways_down", "no gateway of its container environment reports that it serves")
	}
	for _, c := range e.Conditions {
		servicevms.Note(&found, "environment_degraded", c.Type, "container environment "+e.Name+": "+c.Message)
	}
	if reported := statusOf(view.Leader()); view.Leader().Name != "" {
		observeRevisions(a, reported, &found)
	}
	if err := observePublic(ctx, a, see, &found); err != nil {
		return found, err
	}
	return found, observeTriggers(ctx, a, see, &found)
}

func observeRevisions(a app, reported workload.Status, found *kind.Finding) {
	h := &a.status.Private
	a.status.Serving = split(reported.Apps[a.ID].Split).String()
	for _, number := range slices.Sorted(maps.Keys(h.Split)) {
		s, isReported := reported.Revisions[h.revision(number).key()]
		a.status.Replicas += s.Ready
		switch who := fmt.Sprintf("revision %d: ", number); {
		case s.Problem.Reason != "":
			servicevms.Note(found, "replicas_failing", reasonOf(s.Problem), who+servicevms.Printable(s.Problem.Message))
			if s.Ready == 0 {
				servicevms.Note(found, servicevms.ConditionNotServing, "no_replica", who+"no replica is ready, so its requests fail")
			}
		case !isReported && a.Activity == "":
			servicevms.Note(found, "replicas_unknown", "not_reported", who+"the active gateway does not run it")
		}
	}
	if cause := reported.Stalled[a.ID]; cause != "" {
		servicevms.Note(found, "triggers_stalled", "receive_failed", "it gets no messages from its triggers: "+servicevms.Printable(cause))
	}
	if newest := h.newest(); newest != nil && newest.Failure != "" && !newest.IsProven {
		message := fmt.Sprintf("revision %d gets no requests: %s", newest.Number, newest.Failure)
		servicevms.Note(found, "deployment_failed", "revision_failed", message)
	}
	if h.isRolledBack() {
		servicevms.Note(found, "rolled_back", "rollback", "the requests go to revision "+h.Split.String()+", while its settings ask for "+
			h.Asked.String()+"; the next deployment or change of traffic ends that")
	}
}

// observePublic repeats what is wrong with the route's target or its load balancer.
func observePublic(ctx context.Context, a app, see kind.Sight, found *kind.Finding) error {
	for _, part := range publicParts(a) {
		seen, err := see.Part(ctx, part.Slot)
		if err != nil {
			return err
		}
		if seen.Exists() {
			for _, c := range seen.Resource.Conditions {
				conditionType := "public_url_degraded"
				if c.Health() == hcp.HealthFailing {
					conditionType = "public_url_failing"
				}
				servicevms.Note(found, conditionType, c.Reason, "its "+part.Kind+" reports: "+c.Message)
			}
		}
	}
	if a.loadBalancer == "" {
		return nil
	}
	b, err := kind.Get[none, none](ctx, see.Store, a.Project, edge.KindLoadBalancer, a.loadBalancer)
	for _, c := range b.Conditions {
		if c.Type == servicevms.ConditionNotServing {
			servicevms.Note(found, "public_url_failing", c.Reason, "its load balancer reports: "+c.Message)
		}
	}
	return err
}
