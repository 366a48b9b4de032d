package backend

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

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
	Seed    func(context.Context) ([]byte, error)                      // see Config
	HasData func(ctx context.Context, providerID string) (bool, error) // see Config

	mu   sync.Mutex
	open map[Service]*connection
}

// connection belongs to one registration.
type connection struct {
	Backend
	provider Provider
	version  int64 // of the provider's record

	// These are about the outage that this version of the record reports.
	isBack    bool          // This node has reached the provider since.
	nextTrial time.Duration // on the monotonic clock
}

// During an outage, one call in trialInterval waits for a check, which has trialTimeout.
const (
	trialInterval = time.Second
	trialTimeout  = 3 * time.Second
)

// ReasonNoProvider is the reason of the FEATURE_NOT_SUPPORTED for a service without a provider.
const ReasonNoProvider = "no_provider"

// Find returns the provider of a service, and the version of its record.
func Find(ctx context.Context, store persistence.Catalogue, s Service) (p Provider, version int64, err error) {
	records, err := store.ListRecords(ctx, persistence.RecordProvider, string(s))
	if err != nil {
		return p, 0, err
	}
	if len(records) == 0 {
		name := cmp.Or(s.Type().Feature, s.word())
		return p, 0, hcp.Errorf(hcp.CodeFeatureNotSupported, ReasonNoProvider, "%s is not set up in this cloud", name).
			WithHint("ask the operator to register a provider with hcpctl provider add")
	}
	err = json.Unmarshal(records[0].Body, &p)
	return p, records[0].Version, err
}

// Use returns the back end of a service. It fails at once while the provider is known to be unreachable.
func (r *Registry) Use(ctx context.Context, s Service) (Backend, error) {
	p, version, err := Find(ctx, r.Store, s)
	if err != nil {
		if hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
			r.Disconnect(s)
		}
		return nil, err
	}
	c, err := r.connect(ctx, p, version)
	if err != nil {
		return nil, err
	}
	if p.Health.IsOutage && !r.isBack(ctx, c) {
		return nil, hcp.Errorf(hcp.CodeProviderUnavailable, "provider_down", "the %s provider is unreachable", s.word()).
			WithCause(errors.New(p.Health.Cause))
	}
	return c.Backend, nil
}

func (s Service) word() string { return strings.NewReplacer("dns", "DNS", "-", " ").Replace(string(s)) }

// isBack lets a node go on before the leader's next check, and also if only the leader cannot reach the provider.
func (r *Registry) isBack(ctx context.Context, c *connection) bool {
	r.mu.Lock()
	isBack, isDue := c.isBack, !c.isBack && r.Clock.Mono() >= c.nextTrial
	if isDue {
		c.nextTrial = r.Clock.Mono() + trialTimeout + trialInterval
	}
	r.mu.Unlock()
	if !isDue {
		return isBack
	}
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	_, _, err := c.Check(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	c.isBack, c.nextTrial = !isOutage(err), r.Clock.Mono()+trialInterval
	return c.isBack
}

// connect returns the connection to a provider, which is opened again whenever its settings have changed.
func (r *Registry) connect(ctx context.Context, p Provider, version int64) (*connection, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.open[p.Service]
	if old != nil && old.provider.ID == p.ID && old.version >= version {
		return old, nil
	}
	c := &connection{provider: p, version: version}
	if old != nil && old.provider.ConnectsLike(p) {
		c.Backend, r.open[p.Service] = old.Backend, c
		return c, nil
	}
	credentials, err := r.Credentials(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	if c.Backend, err = r.Open(ctx, p, credentials); err != nil {
		return nil, hcp.Errorf(hcp.CodeProviderUnavailable, "provider_misconfigured", "the provider's registration cannot be used").WithCause(err)
	}
	if r.open == nil {
		r.open = map[Service]*connection{}
	}
	if r.open[p.Service] = c; old != nil {
		_ = old.Close() // Its calls fail, and are retried on the new connection.
	}
	return c, nil
}

// ConnectsLike reports whether two versions of a registration have the same settings.
func (p Provider) ConnectsLike(q Provider) bool {
	return p.ID == q.ID && p.Endpoint == q.Endpoint && maps.Equal(p.Options, q.Options) && p.CredentialsAt.Equal(q.CredentialsAt)
}

// Disconnect closes the connection to a service's provider, which has been removed.
func (r *Registry) Disconnect(s Service) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.open[s]; c != nil {
		_ = c.Close() // Nothing needs it any more.
		delete(r.open, s)
	}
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

func (r *Registry) driver(name string) (Driver, error) {
	driver, isKnown := r.Drivers[name]
	if !isKnown {
		return driver, hcp.InvalidField("/driver", "unknown_driver", "the driver must be one of "+strings.Join(slices.Sorted(maps.Keys(r.Drivers)), ", "))
	}
	return driver, nil
}

// Open returns a new connection, which the caller closes.
func (r *Registry) Open(ctx context.Context, p Provider, credentials map[string]hcp.Secret) (Backend, error) {
	driver, err := r.driver(p.Driver)
	if err != nil {
		return nil, err
	}
	installation, _, err := persistence.ReadInstallation(ctx, r.Store)
	if err != nil {
		return nil, err
	}
	c := Config{Endpoint: p.Endpoint, Options: p.Options, Credentials: credentials, Installation: installation.ID}
	c.Clock, c.Seed, c.MayRun = r.Clock, r.Seed, r.mayRun
	if r.HasData != nil {
		c.HasData = func(ctx context.Context) (bool, error) { return r.HasData(ctx, p.ID) }
	}
	return driver.Open(c)
}

func (r *Registry) mayRun(ctx context.Context, vm string) bool {
	known, err := r.Store.GetVM(ctx, "", vm)
	if err != nil {
		return !hcp.IsCode(err, hcp.CodeNotFound)
	}
	power := known.View().Power
	return known.VM.Holding && power != hcp.PowerStopped && power != hcp.PowerSuspended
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
