package main

import (
	"context"
	"net/netip"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// devNetwork adds the simulated providers of --dev, and an IP pool of documentation addresses (RFC 5737).
func (p *plane) devNetwork(ctx context.Context) error {
	for _, s := range []backend.Service{backend.Network, backend.DNS, backend.ObjectStorage, backend.Backup} {
		if err := p.devProvider(ctx, s); err != nil {
			return err
		}
	}
	provider, _, err := backend.Find(ctx, p.store, backend.Network)
	if err != nil || !provider.IsSimulated() {
		return err
	}
	if pools, err := p.setup().Pools(ctx); err != nil || len(pools) > 0 {
		return err
	}
	pool := network.Pool{ID: hcp.NetworkID(p.ids.New(hcp.KindIPPool)), Name: "public", CIDR: netip.MustParsePrefix("203.0.113.0/24"),
		Gateway: netip.MustParseAddr("203.0.113.1"), Range: "203.0.113.10-203.0.113.250", CreatedAt: p.clock.Now()}
	r, err := record(persistence.RecordIPPool, string(pool.ID), pool.Name, "", pool)
	if err == nil {
		_, err = p.put(ctx, r)
	}
	return err
}

// devProvider registers the simulated provider of a service, unless the service has one.
func (p *plane) devProvider(ctx context.Context, s backend.Service) error {
	if _, _, err := backend.Find(ctx, p.store, s); !hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return err
	}
	name := "sim-" + string(s)
	provider := backend.Provider{ID: p.ids.New(hcp.KindProvider), Name: name, Service: s, Driver: name, CreatedAt: p.clock.Now()}
	if s == backend.ObjectStorage {
		provider.Endpoint = "https://s3.invalid"
	}
	provider.Health = backend.Health{State: backend.Healthy, Since: provider.CreatedAt, Version: "simulated"}
	r, err := record(persistence.RecordProvider, provider.ID, name, string(s), provider)
	if err == nil {
		_, err = p.put(ctx, r)
	}
	return err
}
