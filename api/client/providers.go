package client

import (
	"context"
	"net/http"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// ListProviders lists the network, DNS and object storage providers.
func (o *Ops) ListProviders(ctx context.Context) (v1.Page[v1.Provider], error) {
	return get[v1.Page[v1.Provider]](ctx, o.c, ops+"/providers", nil)
}

// GetProvider returns a provider, given its name, ID or LRN.
func (o *Ops) GetProvider(ctx context.Context, provider string) (v1.Provider, error) {
	return get[v1.Provider](ctx, o.c, providerPath(provider), nil)
}

// AddProvider checks a provider and registers it.
func (o *Ops) AddProvider(ctx context.Context, in v1.AddProvider, opts ...CallOption) (v1.Provider, error) {
	return mutate[v1.Provider](ctx, o.c, http.MethodPost, ops+"/providers", in, opts)
}

// UpdateProvider checks a provider's new settings and saves them.
func (o *Ops) UpdateProvider(ctx context.Context, provider string, in v1.UpdateProvider, opts ...CallOption) (v1.Provider, error) {
	return mutate[v1.Provider](ctx, o.c, http.MethodPatch, providerPath(provider), in, opts)
}

// SetProviderCredentials replaces all credentials of a provider.
func (o *Ops) SetProviderCredentials(ctx context.Context, provider string, in v1.SetProviderCredentials, opts ...CallOption) (v1.Provider, error) {
	return mutate[v1.Provider](ctx, o.c, http.MethodPost, providerPath(provider)+"/credentials", in, opts)
}

// CheckProvider checks a provider now. A failed check is reported in its health, and is no error.
func (o *Ops) CheckProvider(ctx context.Context, provider string, opts ...CallOption) (v1.Provider, error) {
	return mutate[v1.Provider](ctx, o.c, http.MethodPost, providerPath(provider)+"/check", nil, opts)
}

// RepairProvider starts a comparison of a provider with the database. GetProvider shows when the repair has finished.
func (o *Ops) RepairProvider(ctx context.Context, provider string, opts ...CallOption) (v1.Provider, error) {
	return mutate[v1.Provider](ctx, o.c, http.MethodPost, providerPath(provider)+"/repair", nil, opts)
}

// DeleteProvider unregisters a provider that no resource needs, or a simulated one.
func (o *Ops) DeleteProvider(ctx context.Context, provider string, opts ...CallOption) error {
	return remove(ctx, o.c, providerPath(provider), opts)
}

func providerPath(provider string) string { return ops + "/providers/" + escape(provider) }
