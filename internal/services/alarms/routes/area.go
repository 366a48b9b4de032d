// Package routes explains alarms, and tells tenants and operators if they are not being evaluated.
package routes

import (
	"context"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/alarms"
	"github.com/lotuscloud/hcp/internal/services/alarms/evaluator"
)

const (
	reasonStalled = "alarms_stalled"
	stalled       = "HCP has not evaluated the alarms lately, so their phases may be outdated"
)

// Area returns what the service adds to the API.
func Area(s *rest.Server) rest.Area {
	explain := func(ctx context.Context, r resource.Resource, x *hcp.Explanation) (err error) {
		x.Summary, err = summary(ctx, s, r)
		return err
	}
	return rest.Area{
		Explain:          map[string]rest.Explainer{alarms.Name: explain},
		Conditions:       map[string]rest.ConditionFinder{alarms.Name: findCondition},
		ReportsOwnHealth: []string{alarms.Name},
		Checks:           []rest.Check{{Find: findAttention}},
	}
}

func stalledSince(ctx context.Context, s *rest.Server) (time.Time, error) {
	if e := kind.Instance[*evaluator.Evaluator](s.Services); e != nil {
		return e.StalledSince(ctx)
	}
	return time.Time{}, nil
}

func summary(ctx context.Context, s *rest.Server, r resource.Resource) (string, error) {
	if since, err := stalledSince(ctx, s); err != nil || !since.IsZero() {
		return stalled, err
	}
	a, err := kind.Decode[alarms.Spec, alarms.Status](r)
	if until := a.Status.SilencedUntil; until != "" {
		return a.Status.Message + "; the alarm is silenced until " + until, err
	}
	return a.Status.Message, err
}

func findCondition(s *rest.Server, ctx context.Context) (rest.Diagnosis, error) {
	since, err := stalledSince(ctx, s)
	if since.IsZero() && err == nil {
		return rest.Each(diagnose)(s, ctx)
	}
	ofAll := hcp.Condition{Type: kind.ConditionUnobserved, Reason: reasonStalled, Message: stalled, Since: since}
	return rest.ByID(map[string]hcp.Condition{"": ofAll}), err
}

func diagnose(_ context.Context, a alarms.Alarm, _ kind.Sight) ([]hcp.Condition, error) {
	found := hcp.Condition{Type: hcp.ConditionNotEvaluated, Reason: a.Phase, Message: a.Status.Message}
	switch a.Phase {
	case alarms.OK:
		return nil, nil
	case alarms.Firing:
		found.Type = alarms.Firing
	}
	if found.Since, _ = time.Parse(time.RFC3339, a.Status.Since); found.Since.IsZero() { // It has never been evaluated.
		found.Since = a.CreatedAt
	}
	return []hcp.Condition{found}, nil
}

func findAttention(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	since, err := stalledSince(ctx, s)
	if since.IsZero() {
		return nil, err
	}
	return []v1.Attention{{
		Severity: v1.HealthWarning,
		Reason:   reasonStalled,
		Subject:  "alarms",
		Message:  stalled,
		Hint:     `this ends a few minutes after a start; otherwise look for "failed to evaluate alarms" in the log of the first node by name`,
		Since:    &since,
	}}, nil
}
