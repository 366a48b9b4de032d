package main

import (
	"cmp"
	"context"
	"net/netip"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/internal/events/eventconsumer"
	"github.com/lotuscloud/hcp/internal/events/outbox"
)

func (p *plane) startEventConsumers(context.Context, outbox.Node) (stop func(), err error) {
	if p.cfg.Events.Disabled {
		return func() {}, nil
	}
	p.consumers = &eventconsumer.Syncer{Store: p.store, Bus: p.bus, Clock: p.clock, Log: p.log, IsPaused: p.isEventBusPaused}
	return p.consumers.Start()
}

// eventConsumers is nil if the event bus is disabled.
func (p *plane) eventConsumers() api.EventConsumers {
	if p.consumers == nil {
		return nil
	}
	return p.consumers
}

func (p *plane) subscribers(ctx context.Context) (map[string][]byte, error) {
	return eventconsumer.PasswordHashes(ctx, p.store)
}

// subscriberURL is where a new event consumer is told to connect. It may be empty.
func (p *plane) subscriberURL() string {
	if p.cfg.Events.Disabled {
		return ""
	}
	return cmp.Or(p.cfg.SubscriberURL, listenerURL(p.eventsAddress(), p.cert != nil))
}

// listenerURL is empty for a wildcard address, because the alternative is the host name, which tenants must not see.
func listenerURL(address string, hasTLS bool) string {
	switch listener, err := netip.ParseAddrPort(address); {
	case err != nil || listener.Addr().IsUnspecified():
		return ""
	case hasTLS:
		return "tls://" + address
	}
	return "nats://" + address
}
