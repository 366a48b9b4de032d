package objectstore

import "github.com/lotuscloud/hcp/internal/providers/backend"

// Service is what the provider does.
const Service backend.Service = "object-storage"

// ProviderType describes the provider for the registration of the service.
func ProviderType() backend.Type {
	return backend.Type{Service: Service, Feature: "object storage"}
}
