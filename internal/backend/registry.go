package backend

import (
	"context"
	"encoding/json"
	"errors"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// Registry keeps one node's connections to the registered providers.
type Registry struct {
	Store   persistence.Store
	Sealer  persistence.Sealer
	Clock   clock.Clock
	Drivers map[string]Driver

	mu   sync.Mutex
	open map[Service]connection
}

// connection belongs to one version of a registration.
type connection struct {
	Backend
	id      string
	version int64
}

// ReasonNoProvider is the reason of the FEATURE_NOT_SUPPORTED for a service without a provider.
const ReasonNoProvider = "no_provider"

// Find returns the provider of a service, and the version of its record.
func Find(ctx context.Context, store persistence.Catalogue, s Service) (p Provider, version int64, err error) {
	records, err := store.ListRecords(ctx, persistence.RecordProvider, string(s))
	if err != nil {
		return p, 0, err
	}
	if len(records) == 0 {
		name := map[Service]string{Network: "tenant networking", DNS: "the DNS service"}[s]
		return p, 0, hcp.Errorf(hcp.CodeFeatureNotSupported, ReasonNoProvider, "%s is not set up in this cloud", name).
			WithHint("ask the operator to register a provider with hcpctl provider add")
	}
	err = json.Unmarshal(records[0].Body, &p)
	return p, records[0].Version, err
}

// Use returns the back end of a service, which is opened again whenever its registration has changed.
func (r *Registry) Use(ctx context.Context, s Service) (Backend, error) {
	p, version, err := Find(ctx, r.Store, s)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.open[s]
	if old.id == p.ID && old.version >= version {
		return old.Backend, nil
	}
	credentials, err := r.Credentials(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	b, err := r.Open(ctx, p, credentials)
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeProviderUnavailable, "provider_misconfigured", "the provider's registration cannot be used").WithCause(err)
	}
	if r.open == nil {
		r.open = map[Service]connection{}
	}
	if r.open[s] = (connection{b, p.ID, version}); old.Backend != nil {
		_ = old.Close() // Its calls fail, and are retried on the new connection.
	}
	return b, nil
}

// Credentials decrypts the credentials of a provider, which may have none.
func (r *Registry) Credentials(ctx context.Context, id string) (credentials map[string]hcp.Secret, err error) {
	sealed, err := r.Store.Secret(ctx, CredentialContext(id))
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	plain, err := r.Sealer.Open(sealed, CredentialContext(id))
	if err == nil {
		err = json.Unmarshal(plain, &credentials)
	}
	return credentials, err
}

// Open returns a new connection, which the caller closes.
func (r *Registry) Open(ctx context.Context, p Provider, credentials map[string]hcp.Secret) (Backend, error) {
	driver, isKnown := r.Drivers[p.Driver]
	if !isKnown {
		return nil, hcp.InvalidField("/driver", "unknown_driver", "there is no such driver")
	}
	installation, _, err := persistence.ReadInstallation(ctx, r.Store)
	if err != nil {
		return nil, err
	}
	return driver.Open(Config{Endpoint: p.Endpoint, Options: p.Options, Credentials: credentials, Installation: installation.ID, Clock: r.Clock})
}

// Close closes all connections.
func (r *Registry) Close() (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.open {
		err = errors.Join(err, c.Close())
	}
	r.open = nil
	return err
}
