// Package routes serves the status, secret and deliveries of subscriptions.
package routes

import (
	"context"
	"maps"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify"
)

type handlers struct {
	*rest.Server
	Notifier *notify.Service
}

// Area returns what the service adds to the API.
func Area(server *rest.Server) rest.Area {
	notifier := kind.Instance[*notify.Service](server.Services)
	s := &handlers{Server: server, Notifier: notifier}
	failing := func(_ *rest.Server, ctx context.Context) ([]v1.Attention, error) { return notifier.Attention(ctx) }
	limited := rest.Limit(subscriptions.Name,
		"subscriptions.status", "subscriptions.resume", "subscriptions.test", "subscriptions.secret", "subscriptions.rotate_secret")
	// An update could redirect the events of the whole project, which the deliveries also contain.
	maps.Copy(limited, rest.Limit("", "subscriptions.update"))
	return rest.Area{
		Amend:       limited,
		Routes:      append(s.subscriptionRoutes(subscriptions.Name), s.subscriptionRoutes(subscriptions.OperatorName)...),
		Before:      map[string]string{"subscriptions.status": "graph.get"},
		Explain:     map[string]rest.Explainer{subscriptions.Name: s.explainSubscription, subscriptions.OperatorName: s.explainSubscription},
		Conditions:  map[string]rest.ConditionFinder{subscriptions.Name: s.findConditions, subscriptions.OperatorName: s.findConditions},
		KeepsAccess: []string{subscriptions.Name},
		Checks:      []rest.Check{{Find: failing}},
	}
}

func (s *handlers) findConditions(_ *rest.Server, ctx context.Context) (rest.Diagnosis, error) {
	return func(r resource.Resource) ([]hcp.Condition, error) { return s.Notifier.Conditions(ctx, r) }, nil
}
