package api

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/vmmetrics"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/netsetup"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify"
	"github.com/lotuscloud/hcp/persistence"
)

// Deps is all that the API stands on. Every field must be set but Nodes and
// Engine; of Limits, zero fields have defaults.
type Deps struct {
	Store     persistence.Store
	Commander Commander
	Wakes     Wakes
	Images    Images
	Consoles  Consoles
	Issuer    *auth.Issuer
	Sealer    persistence.Sealer // of user data and provider credentials
	Keyring   Keyring            // nil: the key cannot be changed while hcpd runs
	Clock     clock.Clock
	IDs       ident.Source
	Log       *slog.Logger
	Metrics   func(Observation)
	Version   string // of the program
	Limits    Limits
	// Admission is shared with the rest of the process; nil: New builds one from these fields.
	Admission *admission.Service
	// VMMetrics reads the samples of VMs; nil: none are collected.
	VMMetrics *vmmetrics.Reader
	// Notifier serves the deliveries of subscriptions; nil: New builds one that cannot send.
	Notifier *notify.Service
	// Setup manages network and DNS providers; nil: New builds one that has no drivers.
	Setup *netsetup.Service
	// Nodes is asked for `system status` and `system nodes`; nil: no owner is shown.
	Nodes Nodes
	// Engine of the store, "sqlite" or "postgresql": other nodes can share the second.
	// Empty reads as sqlite.
	Engine string
	// EventBusAttention returns the problems of the event bus without waiting. It may be nil.
	EventBusAttention func() []v1.Attention
	// Keep is told by `system store`.
	Keep Keep
	// AuditReads gives every successful read of an authenticated caller an audit record.
	AuditReads bool
	// Providers verify the tokens of identity providers; nil: there are none. Neither
	// they nor an Edge need be set.
	Providers *auth.Providers
	Edge      Edge
	// LocalUsers are the users for whom the program has the Issuer make tokens. They can have roles although no identity
	// provider knows them. If it is nil, the program may make tokens for any subject.
	LocalUsers []string
	// EventConsumers may be nil, in which case consumers are only stored. SubscriberURL is where they connect.
	EventConsumers EventConsumers
	SubscriberURL  string
	// Kinds are the kinds of resources that the server serves; nil means those of this release.
	Kinds kind.Registry
	// Services are what the services of hcpd share with their routes. It may be nil.
	Services []any
}

// withDefaultServices fills in Kinds, Notifier and Setup, and adds the last two and a syncer to Services.
func (d Deps) withDefaultServices() Deps {
	if d.Kinds == nil {
		d.Kinds = services.All()
	}
	d.Notifier = cmp.Or(d.Notifier, kind.Instance[*notify.Service](d.Services))
	if d.Notifier == nil {
		d.Notifier = notify.New(notify.Deps{Store: d.Store, Key: auth.WebhookKey(d.Store, d.Sealer), Clock: d.Clock, IDs: d.IDs, Log: d.Log})
	}
	d.Setup = cmp.Or(d.Setup, kind.Instance[*netsetup.Service](d.Services))
	registry := &backend.Registry{Store: d.Store, Sealer: d.Sealer, Clock: d.Clock}
	syncer := cmp.Or(kind.Instance[*netsync.Syncer](d.Services),
		&netsync.Syncer{Store: d.Store, Providers: registry, Models: []netsync.Model{networking.Synced()}})
	if d.Setup == nil {
		d.Setup = &netsetup.Service{Registry: registry, Syncer: syncer}
	}
	d.Services = append([]any{d.Notifier, d.Setup, syncer}, d.Services...)
	return d
}

// Limits bound what one caller can take.
type Limits struct {
	ProjectRate    float64       // calls a second of all callers of a project; 10000
	ProjectBurst   int           // 20000
	StrangerRate   float64       // calls a second and address without a good token; 50
	StrangerBurst  int           // 1000
	Nesting        int           // levels of a JSON body; 32
	Body           int           // bytes of a JSON body; 1 MiB
	Command        time.Duration // how long a command may take to be accepted; 10 s
	ProviderCall   time.Duration // Added to Command for requests that wait for a hypervisor; 0
	Read           time.Duration // how long a request may take to arrive, but for an upload; 1 min
	Upload         time.Duration // how long an image upload may take; 2 h
	Rate           float64       // calls a second and principal; 5000
	Burst          int           // 10000
	Streams        int           // event streams of one node; 1000
	StreamWrite    time.Duration // how long a stream's reader may stall; 15 s
	Console        time.Duration // how long a console may be open; 4 h
	Heartbeat      time.Duration // between comments on a quiet stream; 10 s
	Reread         time.Duration // of whoever waits, when no hint comes; 2 s
	IdempotencyTTL time.Duration // of keys whose job is final; 24 h
	Refusals       int           // audit rows a minute and source of calls without a valid token; the rest is one row; 60
	Fairness       Fairness
	CustomEvents   int // custom events per hour and project; 3600
}

func (l Limits) withDefaults() Limits {
	or := func(d *time.Duration, def time.Duration) {
		if *d == 0 {
			*d = def
		}
	}
	or(&l.Command, 10*time.Second)
	or(&l.Read, time.Minute)
	or(&l.Upload, 2*time.Hour)
	or(&l.StreamWrite, 15*time.Second)
	or(&l.Console, 4*time.Hour)
	or(&l.Heartbeat, 10*time.Second)
	or(&l.Reread, 2*time.Second)
	or(&l.IdempotencyTTL, 24*time.Hour)
	if l.ProjectRate == 0 {
		l.ProjectRate = 10000
	}
	if l.ProjectBurst == 0 {
		l.ProjectBurst = 20000
	}
	if l.StrangerRate == 0 {
		l.StrangerRate = 50
	}
	if l.StrangerBurst == 0 {
		l.StrangerBurst = 1000
	}
	if l.CustomEvents == 0 {
		l.CustomEvents = 3600
	}
	if l.Nesting == 0 {
		l.Nesting = 32
	}
	if l.Refusals == 0 {
		l.Refusals = 60
	}
	if l.Body == 0 {
		l.Body = 1 << 20
	}
	if l.Rate == 0 {
		l.Rate = 5000
	}
	if l.Burst == 0 {
		l.Burst = 10000
	}
	if l.Streams == 0 {
		l.Streams = 1000
	}
	l.Fairness = Fairness(rest.Fairness(l.Fairness).WithDefaults())
	return l
}

func (d Deps) check() error {
	var errs []error
	need := func(has bool, field string) {
		if !has {
			errs = append(errs, fmt.Errorf("api: Deps.%s is not set", field))
		}
	}
	need(d.Store != nil, "Store")
	need(d.Commander != nil, "Commander")
	need(d.Wakes != nil, "Wakes")
	need(d.Images != nil, "Images")
	need(d.Consoles != nil, "Consoles")
	need(d.Issuer != nil, "Issuer")
	need(d.Sealer != nil, "Sealer")
	need(d.Clock != nil, "Clock")
	need(d.IDs != nil, "IDs")
	need(d.Log != nil, "Log")
	need(d.Metrics != nil, "Metrics")
	need(d.Version != "", "Version")
	return errors.Join(errs...)
}
