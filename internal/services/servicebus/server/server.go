// Package server is the part of the service bus that runs in hcpd beside its routes.
package server

import (
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/internal/services/servicebus/awsapi"
	"github.com/lotuscloud/hcp/internal/services/servicebus/broker"
	"github.com/lotuscloud/hcp/internal/services/servicebus/messages"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
	notifications "github.com/lotuscloud/hcp/internal/services/subscriptions/settings"
)

// Service returns what the service adds to hcpd.
func Service() service.Service {
	listener := service.Facade{Address: servicebus.Listen(), Handler: awsapi.Serve, TooLarge: awsapi.TooLarge}
	return service.Service{Open: open, Facades: []service.Facade{listener}, Annexes: []annex.Schema{messages.Schema()}}
}

func open(d service.Deps) (service.Instance, error) {
	targets := notifications.Senders(d.Config)
	senders, err := send.New(send.Config{Now: d.Clock.Now, Version: d.Version, CAFile: targets.CAFile, Guard: targets.Guard})
	if err != nil {
		return service.Instance{}, err
	}
	deps := broker.Deps{
		Store:       d.Store,
		Clock:       d.Clock,
		IDs:         d.IDs,
		Log:         d.Log,
		Capacity:    int64(servicebus.CapacityMiB().Of(d.Config)) << 20,
		Webhook:     senders[send.ChannelWebhook],
		WebhookKey:  auth.WebhookKey(d.Store, d.Sealer),
		IsObserving: d.IsObserving,
	}
	if d.Config.IsShared() {
		deps.Peers = d.Bus
	}
	b := broker.New(deps)
	return service.Instance{
		Shared:  b,
		Guards:  map[string]admission.Guard{servicebus.KindQueue: b.Guard, servicebus.KindSubscription: b.Guard},
		Checks:  map[string]admission.Check{servicebus.KindSubscription: b.CheckTarget},
		Workers: []service.StartWorker{b.Listen, b.Upkeep, b.CallWebhooks},
		Measure: b.Measure,
		Close:   b.Close,
	}, nil
}
