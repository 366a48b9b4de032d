package main

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// devServices adds the simulated providers of --dev, and the sample records of the services.
func (p *plane) devServices(ctx context.Context) error {
	for _, name := range slices.Sorted(maps.Keys(p.services.Drivers)) {
		if s := p.services.Drivers[name].Service; name == "sim-"+string(s) {
			if err := p.devProvider(ctx, s); err != nil {
				return err
			}
		}
	}
	for _, missing := range p.services.DevRecords {
		records, err := missing(ctx)
		if err != nil {
			return err
		}
		for _, r := range records {
			if _, err := p.put(ctx, r); err != nil {
				return err
			}
		}
	}
	return nil
}

// devProvider registers the simulated provider of a service, unless the service has one.
func (p *plane) devProvider(ctx context.Context, s backend.Service) error {
	if _, _, err := backend.Find(ctx, p.store, s); !hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return err
	}
	name := "sim-" + string(s)
	provider := backend.Provider{ID: p.ids.New(hcp.KindProvider), Name: name, Service: s, Driver: name, CreatedAt: p.clock.Now()}
	provider.Endpoint = p.services.Drivers[name].DevEndpoint
	provider.Health = backend.Health{State: backend.Healthy, Since: provider.CreatedAt, Version: "simulated"}
	r, err := record(persistence.RecordProvider, provider.ID, name, string(s), provider)
	if err == nil {
		_, err = p.put(ctx, r)
	}
	return err
}
