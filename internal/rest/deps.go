package rest

import (
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/vmmetrics"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// Deps is what every area can use. The fields are documented at api.Deps, from which they are copied.
type Deps struct {
	Store             persistence.Store
	Commander         Commander
	Wakes             Wakes
	Images            Images
	Consoles          Consoles
	Issuer            *auth.Issuer
	Sealer            persistence.Sealer
	Keyring           Keyring
	Clock             clock.Clock
	IDs               ident.Source
	Log               *slog.Logger
	Metrics           func(Observation)
	Version           string
	Limits            Limits
	Admission         *admission.Service
	VMMetrics         *vmmetrics.Reader
	Nodes             Nodes
	Engine            string
	EventBusAttention func() []v1.Attention
	Keep              Keep
	AuditReads        bool
	Providers         *auth.Providers
	LocalUsers        []string
	Edge              Edge
	EventConsumers    EventConsumers
	SubscriberURL     string
	Kinds             kind.Registry
	// Backends opens the providers of services, such as object storage and backup targets.
	Backends *backend.Registry
	// Services has the Shared value of each service.Instance. See kind.Instance.
	Services []any
}

// Limits is api.Limits with the defaults filled in.
type Limits struct {
	Rate, ProjectRate, StrangerRate    float64
	Burst, ProjectBurst, StrangerBurst int
	Nesting, Body, Streams, Refusals   int
	CustomEvents                       int

	Command, ProviderCall, Read, Upload time.Duration
	StreamWrite, Console, Heartbeat     time.Duration
	Reread, IdempotencyTTL              time.Duration

	Fairness Fairness
}

// NewID returns a new ID of that kind.
func NewID[T ~string](s *Server, kind hcp.IDKind) T { return T(s.IDs.New(kind)) }
