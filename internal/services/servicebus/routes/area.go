// Package routes serves the messages of queues and topics, and the orphaned ones.
package routes

import (
	"context"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/rest/kinds"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/internal/services/servicebus/broker"
)

type handlers struct {
	*rest.Server
	broker *broker.Broker
}

// Area returns what the service adds to the API.
func Area(server *rest.Server) rest.Area {
	queues, isRegistered := server.Kinds.Named(servicebus.KindQueue)
	if !isRegistered {
		return rest.Area{}
	}
	s := handlers{server, kind.Instance[*broker.Broker](server.Services)}
	area := rest.Area{
		Routes: slices.Concat(
			s.messageRoutes(), s.emptyingRoutes(), credentialRoutes(server), s.orphanRoutes(kinds.Collection{Kind: queues}),
		),
		KeepsAccess: []string{servicebus.KindSubscription},
	}
	if s.broker == nil { // Another program has embedded the API.
		for i := range area.Routes {
			area.Routes[i].Handle = func(*rest.Server, *rest.Call) (rest.Answer, error) { return rest.Answer{}, servicebus.ErrAbsent }
		}
		return area
	}
	area.Orphans, area.RestoreSteps = []rest.OrphanSource{s.orphanSource()}, restoreSteps()
	area.Explain = map[string]rest.Explainer{servicebus.KindQueue: s.explain, servicebus.KindSubscription: s.explain}
	area.Conditions = map[string]rest.ConditionFinder{
		servicebus.KindQueue:        s.conditions,
		servicebus.KindTopic:        s.conditions,
		servicebus.KindSubscription: s.webhookConditions,
	}
	area.Checks = []rest.Check{{Find: s.attention}}
	return area
}

func (s handlers) attention(_ *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	return s.broker.Attention(ctx)
}

func (s handlers) conditions(_ *rest.Server, ctx context.Context) (rest.Diagnosis, error) {
	if outage := s.broker.Outage(); outage != nil {
		return rest.ByID(outage), nil
	}
	found, err := s.broker.Conditions(ctx)
	return rest.ByID(found), err
}

func (s handlers) webhookConditions(*rest.Server, context.Context) (rest.Diagnosis, error) {
	return rest.ByID(s.broker.WebhookConditions()), nil
}

func (s handlers) explain(ctx context.Context, r resource.Resource, x *hcp.Explanation) error {
	stats, err := s.broker.Stats(ctx, r.ID, true)
	if err != nil || stats.Depth == 0 {
		return err
	}
	x.Summary = fmt.Sprintf("it has %s, of which %d are in flight and %d delayed; the oldest has waited for %s",
		rest.Several(int(stats.Depth), "message", "messages"), stats.InFlight, stats.Delayed,
		clock.Coarse(time.Duration(stats.AgeSeconds)*time.Second))
	if c := s.broker.WebhookConditions()[r.ID]; c.Reason == "withheld" {
		x.MayDo = append(x.MayDo, c.Message)
	} else if stats.LastFailure != "" {
		x.Summary += ", and the last call has failed: " + stats.LastFailure
		x.MayDo = append(x.MayDo, "repair the webhook or change the url; HCP keeps retrying")
	}
	return nil
}
