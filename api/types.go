package api

import (
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/rest"
)

// Commander brings a command to the owner of its cluster and returns what the
// owner said. An error means that the owner did not answer; a refusal is
// Answer.Fault.
type Commander rest.Commander

// Wakes are hints that there may be something new. A hint may come late, twice or
// not at all: whoever waits also re-reads. woken is level-triggered.
type Wakes rest.Wakes

// Images keeps image files and brings them to clusters.
type Images rest.Images

// Consoles reaches the consoles of machines, wherever their cluster is governed.
type Consoles rest.Consoles

// Nodes tells who owns what. Membership and the owner's hash are the cluster's;
// the API only shows them.
type Nodes rest.Nodes

// Keyring changes the key that the store's data keys are wrapped with; id names the
// one that does afterwards. Both may be repeated.
type Keyring rest.Keyring

// EventConsumers applies the stored event consumers to the event bus.
type EventConsumers rest.EventConsumers

// Observation is one finished request, for metrics.
type Observation rest.Observation

// Edge is what stands between callers and this node.
type Edge rest.Edge

// Fairness sets how callers share one node; see docs/operators/limits.md. Zero fields have defaults.
type Fairness rest.Fairness

// Keep is how long history is kept; 0: for ever.
type Keep rest.Keep

// MaxUserData is the largest user data of a VM, in bytes.
const MaxUserData = admission.MaxUserData

// toRest returns functions that call those which d has then.
func (d *Deps) toRest() rest.Deps {
	eventBusAttention := func() []v1.Attention {
		if d.EventBusAttention == nil {
			return nil
		}
		return d.EventBusAttention()
	}
	return rest.Deps{
		Store:             d.Store,
		Commander:         d.Commander,
		Wakes:             d.Wakes,
		Images:            d.Images,
		Consoles:          d.Consoles,
		Issuer:            d.Issuer,
		Sealer:            d.Sealer,
		Keyring:           d.Keyring,
		Clock:             d.Clock,
		IDs:               d.IDs,
		Log:               d.Log,
		Version:           d.Version,
		Admission:         d.Admission,
		VMMetrics:         d.VMMetrics,
		Nodes:             d.Nodes,
		Engine:            d.Engine,
		AuditReads:        d.AuditReads,
		EventBusAttention: eventBusAttention,
		Providers:         d.Providers,
		LocalUsers:        d.LocalUsers,
		EventConsumers:    d.EventConsumers,
		SubscriberURL:     d.SubscriberURL,
		Kinds:             d.Kinds,
		Metrics:           func(o rest.Observation) { d.Metrics(Observation(o)) },
		Limits:            d.Limits.toRest(),
		Keep:              rest.Keep(d.Keep),
		Edge:              rest.Edge(d.Edge),
		Services:          d.Services,
		Backends:          d.Setup.Registry,
	}
}

func (l Limits) toRest() rest.Limits {
	return rest.Limits{
		Rate:           l.Rate,
		ProjectRate:    l.ProjectRate,
		StrangerRate:   l.StrangerRate,
		Burst:          l.Burst,
		ProjectBurst:   l.ProjectBurst,
		StrangerBurst:  l.StrangerBurst,
		Nesting:        l.Nesting,
		CustomEvents:   l.CustomEvents,
		Body:           l.Body,
		Streams:        l.Streams,
		Refusals:       l.Refusals,
		Command:        l.Command,
		ProviderCall:   l.ProviderCall,
		Read:           l.Read,
		Upload:         l.Upload,
		StreamWrite:    l.StreamWrite,
		Console:        l.Console,
		Heartbeat:      l.Heartbeat,
		Reread:         l.Reread,
		IdempotencyTTL: l.IdempotencyTTL,
		Fairness:       rest.Fairness(l.Fairness),
	}
}
