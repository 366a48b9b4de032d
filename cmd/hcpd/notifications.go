package main

import (
	"context"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
)

func (p *plane) openNotifier() error {
	senders, err := newSenders(p.cfg.Notify, p.clock)
	if err != nil {
		return err
	}
	p.notifier = notify.New(notify.Deps{Store: p.store, Senders: senders, Key: auth.WebhookKey(p.store, p.sealer),
		PerHour: map[send.Channel]int{send.ChannelEmail: p.cfg.Notify.EmailPerHour, send.ChannelSMS: p.cfg.Notify.SMSPerHour},
		Clock:   p.clock, IDs: p.ids, Jitter: jitter, Log: p.log, Attempted: p.observer.NotificationAttempted})
	return nil
}

func (p *plane) admissionChecks() map[string]admission.Check {
	return map[string]admission.Check{subscriptions.Name: p.notifier.CheckTarget}
}

func (p *plane) startNotifications(_ context.Context, node outbox.Node) (stop func(), err error) {
	return p.notifier.Follow(node), nil
}
