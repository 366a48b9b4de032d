// Package service is the contract between hcpd and the server package of a service. See docs/how-to/add-a-service.md.
package service

import (
	"context"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/vmmetrics"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/platform/metric"
	"github.com/lotuscloud/hcp/internal/platform/observability"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// Service is what a service adds to hcpd, besides its kinds and routes.
type Service struct {
	// CheckSettings validates the settings and the files that they name, and connects to nothing. It may be nil.
	CheckSettings func(config.Config) error
	// Open builds the service for one node. It starts nothing and connects to nothing.
	Open func(Deps) (Instance, error)
	// Facades are the optional listeners for the protocols of other products.
	Facades []Facade
	// Annexes are the service's own databases that belong in HCP's backups.
	Annexes []annex.Schema
	// Revocations declare the service's records and kinds whose revocations must outlast a restore of the store.
	Revocations []revocation.Source
}

// Deps is what a node gives its services.
type Deps struct {
	Config    config.Config
	Version   string // of the program
	Kinds     kind.Registry
	Store     persistence.Store
	Sealer    persistence.Sealer
	Clock     clock.Clock
	IDs       ident.Source
	Jitter    func(time.Duration) time.Duration
	Log       *slog.Logger
	Observer  *observability.Observer
	Providers *backend.Registry
	Syncer    *netsync.Syncer
	VMMetrics *vmmetrics.Reader
	// Bus reaches the other nodes. It may lose messages, so it suits only hints.
	Bus transport.Bus

	// Open must not call the following, because admission and the actors are built from its result.

	Admission func() *admission.Service
	// PublishEvents is called after a commit with events.
	PublishEvents func()
	// Shared returns the Shared value of each Instance.
	Shared func() []any
}

// IsObserving reports whether HCP is in observe mode, in which a worker must change nothing at a provider.
func (d Deps) IsObserving(ctx context.Context) (bool, error) {
	freezes, err := d.Admission().Catalog.StandingFreezes(ctx)
	return freezes.Observing() != nil, err
}

// Instance is a service on one node. Every field is optional.
type Instance struct {
	Drivers map[string]backend.Driver  // by the name that operators use
	Guards  map[string]admission.Guard // by kind
	Checks  map[string]admission.Check // by kind
	// CreateGuards are by kind too. Guards see every request but a create.
	CreateGuards map[string]admission.Guard
	// Synced derives the objects of the service's provider, for kind.Synced steps and drift repair.
	Synced netsync.Model
	// Workers start after the actors and before the API.
	Workers []StartWorker
	// Shared is a value that the service's routes and steps find with kind.Instance.
	Shared any
	// ApplyFirewall is called by the actors. Only one service can have it.
	ApplyFirewall drivers.ApplyFirewall
	// Keyring wraps the passphrases of encrypted volumes for the actors. Only one service can have it.
	Keyring drivers.Keyring
	// OldestUnread returns the time of the oldest event that the service still needs if that is before limit, and else limit.
	OldestUnread func(ctx context.Context, store persistence.Store, limit time.Time) (time.Time, error)
	// Measure reads the gauges of the service when the metrics are scraped.
	Measure func(context.Context) ([]metric.Sample, error)
	// DevRecords returns the sample records that hcpd --dev still lacks. The simulated providers exist by then.
	DevRecords func(context.Context) ([]persistence.Record, error)
	// Close is called after the workers and the API have stopped, and before the store closes.
	Close func() error
}

// StartWorker starts background work, normally with node.Follow.
type StartWorker func(node outbox.Node) (stop func())

// OnLeader runs a step on the leader at an interval. failure is the log message for its errors.
func OnLeader(every time.Duration, failure string, step worker.Step) StartWorker {
	return func(node outbox.Node) func() {
		return node.Follow(worker.Worker{Failure: failure, Gather: every, Every: every, Step: step})
	}
}
