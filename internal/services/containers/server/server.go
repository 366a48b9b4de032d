// Package server is the part of container services and functions that runs in hcpd.
package server

import (
	"time"

	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/containers/bus"
	"github.com/lotuscloud/hcp/internal/services/containers/telemetry"
	"github.com/lotuscloud/hcp/internal/services/servicebus/broker"
)

// Service returns what the service adds to hcpd.
func Service() service.Service { return service.Service{Open: open} }

func open(d service.Deps) (service.Instance, error) {
	n := containers.Node{
		Store:          d.Store,
		Sealer:         d.Sealer,
		Clock:          d.Clock,
		NewID:          d.IDs.New,
		Telemetry:      telemetry.New(d.Store, d.IDs),
		RegistryMirror: containers.RegistryMirror().Of(d.Config),
		Submitter:      func() resource.Submitter { return d.Admission() },
		Queues:         func() containers.Queues { return bus.Queues{Broker: kind.Instance[*broker.Broker](d.Shared())} },
		IsObserving:    d.IsObserving,
	}
	feeder := &containers.Feeder{Node: n, Events: d.Kinds.Events()}
	feed := func(node outbox.Node) func() {
		return node.Follow(worker.Worker{Failure: "failed to trigger functions", Gather: time.Second, Every: 5 * time.Second, Step: feeder.Step})
	}
	tidier := &containers.Tidier{Node: n}
	return service.Instance{
		Shared:  n,
		Guards:  map[string]admission.Guard{containers.KindEnvironment: n.GuardEnvironment, containers.KindSource: n.GuardSource},
		Checks:  map[string]admission.Check{containers.KindFunction: containers.CheckEventTypes(d.Kinds.Events())},
		Workers: []service.StartWorker{feed, service.OnLeader(time.Minute, "failed to delete unused containers' resources", tidier.Step)},
		Close:   n.Telemetry.DB.Close,
	}, nil
}
