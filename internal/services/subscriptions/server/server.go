// Package server is the part of the notification service that runs in hcpd.
package server

import (
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/platform/egress"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{CheckSettings: checkSettings, Open: open} }

func checkSettings(cfg config.Config) error {
	_, err := newSenders(cfg.Notify, clock.Real(), "")
	return err
}

func open(d service.Deps) (service.Instance, error) {
	settings := d.Config.Notify
	senders, err := newSenders(settings, d.Clock, d.Version)
	if err != nil {
		return service.Instance{}, err
	}
	notifier := notify.New(notify.Deps{
		Store:     d.Store,
		Senders:   senders,
		Key:       auth.WebhookKey(d.Store, d.Sealer),
		PerHour:   map[send.Channel]int{send.ChannelEmail: settings.EmailPerHour, send.ChannelSMS: settings.SMSPerHour},
		Clock:     d.Clock,
		IDs:       d.IDs,
		Jitter:    d.Jitter,
		Log:       d.Log,
		Attempted: d.Observer.NotificationAttempted,
	})
	return service.Instance{
		Checks:  map[string]admission.Check{subscriptions.Name: notifier.CheckTarget},
		Workers: []service.StartWorker{notifier.Follow},
		Shared:  notifier,
	}, nil
}

// newSenders returns the senders of notifications. It validates their settings, and connects to nothing.
func newSenders(n config.Notify, clk clock.Clock, version string) (send.Senders, error) {
	return send.New(send.Config{
		Now:     clk.Now,
		Version: version,
		CAFile:  n.CAFile,
		Guard:   egress.Guard{Allowed: n.Networks()},
		Email: send.EmailConfig{
			Server:       n.EmailServer,
			TLS:          n.EmailTLS,
			From:         n.EmailFrom,
			User:         n.EmailUser,
			PasswordFile: n.EmailPasswordFile,
			Domains:      n.Domains(),
		},
		SMS: send.SMSConfig{URL: n.SMSURL, Body: n.SMSBody, HeadersFile: n.SMSHeadersFile, Prefixes: n.Prefixes()},
	})
}
