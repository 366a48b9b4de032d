package backuptarget

import "github.com/lotuscloud/hcp/internal/providers/backend"

// Service is what the provider does.
const Service backend.Service = "backup"

// ProviderType describes the provider for the registration of the service.
func ProviderType() backend.Type {
	return backend.Type{Service: Service, Feature: "the backup service", AllowsMany: true}
}
