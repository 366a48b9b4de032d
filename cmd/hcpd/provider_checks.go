package main

import (
	"context"
	"errors"

	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
)

func (p *plane) setup() *netsetup.Service {
	return &netsetup.Service{Registry: p.backends, Syncer: p.syncer}
}

// startProviderChecks has the leader check the providers as often as clusters are probed.
func (p *plane) startProviderChecks(_ context.Context, node outbox.Node) (stop func(), err error) {
	return node.Follow(worker.Worker{Failure: "failed to check the providers", Gather: p.cfg.ProbeInterval, Every: p.cfg.ProbeInterval,
		Step: func(ctx context.Context) (more bool, err error) {
			err = p.backends.CheckAll(ctx, p.ids.New)
			freezes, readErr := p.admission.Catalog.StandingFreezes(ctx)
			if readErr != nil || freezes.Observing() != nil { // Observe mode changes nothing at a provider.
				return false, errors.Join(err, readErr)
			}
			return false, errors.Join(err, p.setup().SettleReleases(ctx))
		}}), nil
}
