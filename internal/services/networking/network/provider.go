package network

import (
	"context"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
)

// Service is what the provider does.
const Service backend.Service = "network"

// ProviderType describes the provider for the registration of the service.
func ProviderType() backend.Type {
	return backend.Type{Service: Service, Feature: "tenant networking"}
}

// SimulatedDriver returns the driver of a provider that keeps its objects in w, and carries no traffic.
func SimulatedDriver(w *simulated.World) backend.Driver {
	return backend.Driver{Service: Service, Open: func(c backend.Config) (backend.Backend, error) {
		if _, err := SettingsOf(c.Options); err != nil {
			return nil, err
		}
		connection, err := w.Open(c, "mtu", "dns_servers", OptionDenied, OptionAllowed)
		return simulatedProvider{connection}, err
	}}
}

type simulatedProvider struct{ simulated.Connection }

// Health implements HealthReader. Every simulated check passes.
func (p simulatedProvider) Health(_ context.Context, o LoadBalancer) (map[Target]Health, error) {
	have, _ := p.Objects(p.Installation)[o.ID].(LoadBalancer)
	health := Health{State: Unchecked}
	if have.IsChecked() {
		health = Health{State: Healthy, Reason: "the network is simulated"}
	}
	found := map[Target]Health{}
	for _, l := range have.Listeners {
		for _, m := range have.Members {
			found[l.Target(m.Address)] = health
		}
	}
	return found, p.Reach()
}
