package eventconsumer

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

const (
	// syncEvery bounds how long a lost hint or a missing durable consumer goes unnoticed.
	syncEvery = 5 * time.Second
	// reportAfter lets a restart or an election pass without a warning in the status.
	reportAfter = 30 * time.Second
	// requestTimeout is how long an API request waits for the bus.
	requestTimeout = 2 * time.Second
)

// Syncer makes the event bus match the consumers in the store. Every node runs one, because each has its own
// connections to close. Their changes to the bus are idempotent.
type Syncer struct {
	Store persistence.Store
	Bus   *transport.Conn
	Clock clock.Clock
	Log   *slog.Logger
	// IsPaused reports whether the bus must be left alone, because another copy of the store may be using it. It may be nil.
	IsPaused func(context.Context) (bool, error)

	wasUsed atomic.Bool             // This process has seen a consumer, so there may be one to delete.
	failure atomic.Pointer[failure] // nil if the last periodic sync succeeded
}

type failure struct {
	since time.Time
	last  error
}

// Start syncs periodically and on every hint from another node.
func (s *Syncer) Start() (stop func(), err error) {
	hints := make(chan struct{}, 1)
	unsubscribe, err := s.Bus.Subscribe(transport.SubjectConsumers, func([]byte) {
		select {
		case hints <- struct{}{}:
		default:
		}
	})
	if err != nil {
		return nil, err
	}
	stopWorker := worker.Worker{Every: syncEvery, Wake: hints, Step: worker.Do(s.syncAndReport)}.Start(s.Clock, s.Log)
	return func() {
		unsubscribe()
		stopWorker()
	}, nil
}

func (s *Syncer) syncAndReport(ctx context.Context) {
	round, cancel := context.WithTimeout(ctx, syncEvery)
	defer cancel()
	if err := s.sync(round); ctx.Err() == nil { // A timeout is reported, but a stop is not.
		s.report(err)
	}
}

// Changed applies a committed change before its request returns, and tells the other nodes. If the bus is down,
// a later sync applies it.
func (s *Syncer) Changed(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	_ = s.Bus.Publish(transport.SubjectConsumers, nil)
	_ = s.sync(ctx)
}

// Backlog returns a consumer's backlog, or nil if the bus does not report it.
func (s *Syncer) Backlog(ctx context.Context, id string) *v1.EventBacklog {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	backlog, err := s.Bus.ConsumerBacklog(ctx, id)
	if err != nil {
		return nil
	}
	return new(v1.EventBacklog(backlog))
}

// Attention reports a sync that keeps failing.
func (s *Syncer) Attention() []v1.Attention {
	f := s.failure.Load()
	if f == nil || s.Clock.Now().Sub(f.since) < reportAfter {
		return nil
	}
	return []v1.Attention{{Severity: v1.HealthWarning, Reason: "event_consumers_out_of_sync", Subject: "event bus", Since: &f.since,
		Message: "event consumers cannot be created on the bus or deleted from it: " + f.last.Error(),
		Hint:    "check the NATS account's consumer limit, and that HCP's user may publish to $JS.API.CONSUMER.>"}}
}

func (s *Syncer) report(err error) {
	faultlog.Warn(s.Log, err, "failed to sync the event consumers")
	switch before := s.failure.Load(); {
	case err == nil:
		s.failure.Store(nil)
	case before == nil:
		s.failure.Store(&failure{s.Clock.Now(), err})
	default:
		s.failure.Store(&failure{before.since, err})
	}
}

func (s *Syncer) sync(ctx context.Context) error {
	if err := s.Bus.ReloadSubscribers(ctx); err != nil {
		return err
	}
	sets, err := list(ctx, s.Store, "")
	if err != nil {
		return err
	}
	if len(sets) == 0 && !s.wasUsed.Load() { // Nobody needs the bus, and an external server may not have one.
		return nil
	}
	s.wasUsed.Store(true)
	if s.IsPaused != nil {
		if isPaused, err := s.IsPaused(ctx); isPaused || err != nil {
			return err
		}
	}
	// A consumer is committed before its durable consumer is created. A name that is on the bus first and then
	// absent from the store has therefore been deleted.
	onBus, err := s.Bus.ConsumerNames(ctx)
	if err != nil {
		return err
	}
	if sets, err = list(ctx, s.Store, ""); err != nil {
		return err
	}
	return s.apply(ctx, sets, onBus)
}

// apply deletes the orphaned durable consumers and creates the missing ones. It returns the first error. Consumers
// that HCP did not name belong to the operator of an external server.
func (s *Syncer) apply(ctx context.Context, sets []Set, onBus map[string]bool) (err error) {
	var missing []transport.Consumer
	for _, set := range sets {
		for _, c := range set.Consumers {
			if !onBus[c.ID] {
				missing = append(missing, set.durable(c))
			}
			delete(onBus, c.ID)
		}
	}
	for name := range onBus {
		if isID(name) {
			err = cmp.Or(err, s.Bus.DeleteConsumer(ctx, name))
		}
	}
	for _, durable := range missing {
		err = cmp.Or(err, s.Bus.CreateConsumer(ctx, durable))
	}
	return err
}

func (s Set) durable(c Consumer) transport.Consumer {
	durable := transport.Consumer{Name: c.ID, Project: s.Project, Types: c.Types}
	if c.Start == v1.StartNew {
		durable.Since = c.CreatedAt
	}
	return durable
}
