package network

import (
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
		return w.Open(c, "mtu", "dns_servers")
	}}
}
