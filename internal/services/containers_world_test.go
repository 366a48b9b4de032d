package services_test

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/containers/bus"
	"github.com/lotuscloud/hcp/internal/services/containers/telemetry"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/servicebus/broker"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// appWorld has the subnet db in a zone of simulated gateways, and a real service bus.
type appWorld struct {
	*playedWorld
	node   containers.Node
	tidier *containers.Tidier
	bus    *broker.Broker
	clock  *laterClock
}

// laterClock is ahead of that of the jobs.
type laterClock struct {
	clock.Clock
	by time.Duration
}

func (c *laterClock) Now() time.Time { return c.Clock.Now().Add(c.by) }

func withContainers(w *kindtest.World) {
	withSimulatedServices(w)
	kindtest.WithShared(containers.Node{Sealer: w.Sealer(), Telemetry: telemetry.New(w.Store, ident.Random())})(w)
}

func newAppWorld(t *testing.T) *appWorld {
	t.Parallel()
	submitters := make(chan resource.Submitter, 1)
	kinds := append(services.All(), probeKind(submitters))
	w := &appWorld{playedWorld: &playedWorld{World: kindtest.NewWorld(t, kinds, withContainers), t: t, play: func() {}}}
	w.kind, _ = kinds.Named(containers.KindService)
	ticks, stop := clock.Real().NewTicker(100 * time.Millisecond)
	t.Cleanup(stop)
	w.ticks, w.clock = ticks, &laterClock{Clock: clock.Real()}
	w.run("", "probe create one", body{})
	submitter, isObserving := <-submitters, func(context.Context) (bool, error) { return false, nil }
	w.bus = broker.New(broker.Deps{
		Store: w.Store, Clock: w.clock, IDs: ident.Random(), Log: slog.New(slog.DiscardHandler), Capacity: 1 << 30, IsObserving: isObserving,
	})
	w.node = containers.Node{
		Store:       w.Store,
		Sealer:      w.Sealer(),
		Clock:       w.clock,
		NewID:       ident.Random().New,
		Telemetry:   telemetry.New(w.Store, ident.Random()),
		Submitter:   func() resource.Submitter { return submitter },
		Queues:      func() containers.Queues { return bus.Queues{Broker: w.bus} },
		IsObserving: isObserving,
	}
	w.tidier = &containers.Tidier{Node: w.node}
	t.Cleanup(func() {
		w.must(w.bus.Close())
		w.must(w.node.Telemetry.DB.Close())
	})
	w.run("", "vpc create prod", body{"cidr": "10.0.0.0/16"})
	w.run("", "subnet create db", body{"vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	return w
}

func (w *appWorld) orders() containers.Service {
	s, _ := kind.Decode[containers.ServiceSpec, containers.Status](w.owner())
	return s
}

// inForce returns the documents' entry for a resource.
func (w *appWorld) inForce(r resource.Resource) workload.App {
	var status containers.Status
	w.must(json.Unmarshal(r.Status, &status))
	hub := servicevms.NewHub(w.Store, w.Sealer(), clock.Real())
	config, err := servicevms.Role[workload.Config]{}.Config(w.t.Context(), hub, status.Environment)
	w.must(err)
	return config.Apps[r.ID]
}

// expectServing compares the status and the documents.
func (w *appWorld) expectServing(want string, percents map[int]int) {
	w.t.Helper()
	revisions := w.inForce(w.owner()).Revisions
	for _, r := range revisions {
		if r.Percent != percents[r.Number] || r.IsCandidate || r.Digest == "" {
			w.t.Errorf("the gateways have %+v, want %v", r, percents)
		}
	}
	if got := w.orders().Status.Serving; got != want || len(revisions) != len(percents) {
		w.t.Errorf("it serves %q with %d revisions, want %q", got, len(revisions), want)
	}
}

func (w *appWorld) count(kindName string) (n int) {
	for _, r := range w.Settle() {
		if r.Kind == kindName {
			n++
		}
	}
	return n
}

// tidyAfter steps the tidier at intervals, so that it sees the time pass.
func (w *appWorld) tidyAfter(d time.Duration) {
	const interval = 10 * time.Minute
	for end := w.clock.by + d; ; w.clock.by += interval {
		_, err := w.tidier.Step(w.t.Context())
		if w.must(err); w.clock.by >= end {
			return
		}
	}
}

// call sends a call as a gateway of a group.
func (w *appWorld) call(group, name string, in, out any) error {
	text, err := json.Marshal(in)
	w.must(err)
	answer, err := w.node.Calls()[name](w.t.Context(), group, text)
	if err == nil {
		text, _ = json.Marshal(answer)
		w.must(json.Unmarshal(text, out))
	}
	return err
}

func (w *appWorld) expectCode(what string, err error, code hcp.Code) {
	w.t.Helper()
	if !hcp.IsCode(err, code) {
		w.t.Errorf("%s: got %v, want %s", what, err, code)
	}
}
