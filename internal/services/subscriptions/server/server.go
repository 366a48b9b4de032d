// Package server is the part of the notification service that runs in hcpd.
package server

import (
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/platform/observability"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/settings"
)

// Service returns what the service adds to hcpd.
func Service() service.Service {
	return service.Service{CheckSettings: checkSettings, Open: open, Revocations: subscriptions.Revocations()}
}

func checkSettings(cfg config.Config) error {
	_, err := newSenders(settings.Senders(cfg), clock.Real(), "")
	return err
}

func open(d service.Deps) (service.Instance, error) {
	senders, err := newSenders(settings.Senders(d.Config), d.Clock, d.Version)
	if err != nil {
		return service.Instance{}, err
	}
	ofOperators, err := newSenders(settings.OperatorSenders(d.Config), d.Clock, d.Version)
	if err != nil {
		return service.Instance{}, err
	}
	notifier := notify.New(notify.Deps{
		Store:     d.Store,
		Kinds:     d.Kinds,
		Senders:   senders,
		Key:       auth.WebhookKey(d.Store, d.Sealer),
		PerHour:   settings.PerHour(d.Config),
		Clock:     d.Clock,
		IDs:       d.IDs,
		Jitter:    d.Jitter,
		Log:       d.Log,
		Attempted: countAttempts(d.Observer),

		OperatorWebhook: ofOperators[send.ChannelWebhook],
	})
	return service.Instance{
		Checks:  map[string]admission.Check{subscriptions.Name: notifier.Check, subscriptions.OperatorName: notifier.Check},
		Workers: []service.StartWorker{notifier.Follow},
		Shared:  notifier,
	}, nil
}

// countAttempts initializes the series, and returns the function that records an attempt.
func countAttempts(o *observability.Observer) func(channel, result string, took time.Duration) {
	for _, channel := range []string{"webhook", "email", "sms"} {
		for _, result := range []string{"succeeded", "failed", "error"} {
			o.Add(subscriptions.Attempts, 0, channel, result)
		}
	}
	return func(channel, result string, took time.Duration) {
		o.Add(subscriptions.Attempts, 1, channel, result)
		o.Observe(subscriptions.AttemptDuration, took, channel)
	}
}

// newSenders returns the senders of notifications. It validates their settings, and connects to nothing.
func newSenders(c send.Config, clk clock.Clock, version string) (send.Senders, error) {
	c.Now, c.Version = clk.Now, version
	return send.New(c)
}
