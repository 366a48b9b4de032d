package main

import (
	"context"
	"path/filepath"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/events/eventbus"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/observability"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// configureEventBus adds the event bus to the configuration of the embedded NATS server.
func (p *plane) configureEventBus(cfg *transport.Config) {
	if !p.cfg.IsShared() { // The commands of a single node never depend on an external server.
		cfg.Events.Servers, cfg.Servers = cfg.Servers, nil
	}
	if p.cfg.Events.Disabled || p.cfg.Nats.URL != "" {
		return
	}
	// Another database or cluster member starts with an empty directory, because JetStream cannot take over the old state.
	dir := p.formats.Installation().ID
	if p.cfg.Nats.Routes != "" {
		dir += "-" + p.cfg.Node
	}
	cfg.Events.Dir = filepath.Join(p.cfg.Data, "events", dir)
	cfg.Events.Subscribers = p.subscribers
	if p.cert != nil {
		cfg.Events.TLS = p.cert.config()
	}
	if p.cfg.Dev && cfg.Listen == "" {
		cfg.Listen = "127.0.0.1:0"
	}
}

// eventsAddress is where this node's embedded server listens for subscribers. It is empty if it does not.
func (p *plane) eventsAddress() string {
	if p.cfg.Nats.Listen == "" && !p.cfg.Dev {
		return ""
	}
	return p.bus.ClientAddr()
}

// eventsURL is the embedded server's URL in the ready file.
func (p *plane) eventsURL() string {
	if address := p.eventsAddress(); address != "" {
		return "nats://" + reachable(address)
	}
	return ""
}

func (p *plane) startEventBus(_ context.Context, node outbox.Node) (stop func(), err error) {
	e := p.cfg.Events
	if e.Disabled {
		return func() {}, nil
	}
	p.eventBus, stop, err = eventbus.Start(eventbus.Deps{
		Node: node, Store: p.store, Stream: p.bus.EventStream(), Bus: p.bus, Installation: p.formats.Installation().ID,
		Limits: transport.StreamLimits{MaxAge: e.Keep, MaxBytes: int64(e.MaxMiB) << 20, Replicas: e.Replicas}, IsPaused: p.isEventBusPaused,
	})
	return stop, err
}

// isEventBusPaused keeps a restored copy away from the original's stream and consumers. An embedded server has its own.
func (p *plane) isEventBusPaused(ctx context.Context) (bool, error) {
	if p.cfg.Nats.URL == "" {
		return false, nil
	}
	return persistence.IsObserving(ctx, p.store)
}

func (p *plane) eventBusAttention() []v1.Attention {
	if status := p.eventBus.Status(); status != nil {
		if status.IsUp { // Otherwise the consumers would only repeat that the bus is down.
			return slices.Concat(status.Attention, p.consumers.Attention())
		}
		return status.Attention
	}
	return nil
}

func (p *plane) eventBusMetrics() *observability.EventBus {
	status := p.eventBus.Status()
	if status == nil {
		return nil
	}
	return &observability.EventBus{IsUp: status.IsUp, Lag: (*observability.EventBusLag)(status.Lag)}
}
