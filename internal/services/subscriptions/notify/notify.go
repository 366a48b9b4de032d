// Package notify delivers events to subscriptions, and keeps their delivery logs. It knows no HTTP, and leaves the
// protocols to package send.
//
// A subscription is a cursor in the event log with at most one pending delivery. Start reading at Service.turn, which
// makes one attempt, and then at dispatcher, which decides whose turn it is.
package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/internal/events/eventcatalog"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
	"github.com/lotuscloud/hcp/persistence"
)

// Deps is what a Service needs. Senders, Kinds, PerHour and Attempted are optional, and only Follow needs Jitter.
type Deps struct {
	Store   persistence.Store
	Senders send.Senders
	Kinds   kind.Registry // They add types of events.
	// OperatorWebhook, if set, replaces the sender of webhooks for operator subscriptions.
	OperatorWebhook send.Sender
	// Key returns the key from which secrets are derived. It is the same on every node.
	Key func(context.Context) ([]byte, error)
	// PerHour is how many notifications a project may send on a channel. A channel that is absent has no limit.
	PerHour map[send.Channel]int
	Clock   clock.Clock
	IDs     ident.Source
	Jitter  func(time.Duration) time.Duration
	Log     *slog.Logger
	// Attempted is told the outcome of each attempt, for the metrics.
	Attempted func(channel, result string, took time.Duration)
}

// Service is safe for concurrent use.
type Service struct {
	Deps
	log    persistence.Deliveries
	events map[string]eventcatalog.Catalog // what each kind can select
	key    atomic.Pointer[[]byte]
	// readers has a place for each turn that is reading the store, so that a wave of turns cannot delay requests.
	readers chan struct{}

	mu     sync.Mutex
	manual map[hcp.ProjectID]int // tests and redeliveries in progress
}

// New returns a Service. It does not use its dependencies yet.
func New(deps Deps) *Service {
	log, _ := deps.Store.(persistence.Deliveries) // A store without it has no subscriptions either.
	events := map[string]eventcatalog.Catalog{}
	for _, name := range []string{subscriptions.Name, subscriptions.OperatorName} {
		events[name] = subscriptions.Selectable(name, deps.Kinds.Events())
	}
	return &Service{Deps: deps, log: log, events: events, readers: make(chan struct{}, 4), manual: map[hcp.ProjectID]int{}}
}

// Check is the admission.Check of subscriptions. It accepts an unchanged target, so that a subscription can
// still be disabled after the operator has changed the settings.
func (s *Service) Check(current, next resource.Resource) error {
	sub, err := s.decode(next)
	if err != nil {
		return err
	}
	if err := sub.CheckTypes(s.events[sub.Kind]); err != nil {
		return err
	}
	if old, err := s.decode(current); err == nil && old.Target == sub.Target {
		return nil
	}
	return s.sender(sub).Check(sub.Target)
}

func (s *Service) sender(sub *subscription) send.Sender {
	if sub.isOperators() && sub.channel() == send.ChannelWebhook && s.OperatorWebhook != nil {
		return s.OperatorWebhook
	}
	if sender := s.Senders[sub.channel()]; sender != nil {
		return sender
	}
	return unavailable{}
}

// unavailable is the sender of a channel that this node does not have.
type unavailable struct{}

const notAvailable = "the channel is not available"

func (unavailable) Check(string) error {
	return hcp.InvalidField("/channel", "channel_unavailable", notAvailable)
}

func (unavailable) Send(context.Context, send.Message) send.Result {
	return send.Result{Failure: notAvailable}
}

// subscription is a decoded resource. Only Service.withState fills in its state.
type subscription struct {
	resource.Meta
	subscriptions.Spec
	subscriptions.Status
	types []hcp.EventType
	state record[state]
	// isWithheld holds the deliveries back as a suspension does, but the owner cannot end it. It is read with the state.
	isWithheld bool
}

func (s *Service) decode(r resource.Resource) (*subscription, error) {
	sub := &subscription{Meta: r.Meta}
	err := cmp.Or(json.Unmarshal(r.Spec, &sub.Spec), json.Unmarshal(r.Status, &sub.Status))
	sub.types = sub.Types(s.events[r.Kind])
	return sub, err
}

func (s *Service) withState(ctx context.Context, r resource.Resource) (*subscription, error) {
	sub, err := s.decode(r)
	if err != nil {
		return sub, err
	}
	if sub.state, err = readRecord[state](ctx, s.Store, persistence.RecordSubscriptionState, r.ID); err != nil {
		return sub, err
	}
	access, err := selfservice.ReadWithheld(ctx, s.Store)
	sub.isWithheld = access.HasResource(r.ID)
	return sub, err
}

func (sub *subscription) channel() send.Channel { return send.Channel(sub.Channel) }

// record is a stored value. Its version is 0 if it has never been written.
type record[T any] struct {
	persistence.Record
	value T
}

func readRecord[T any](ctx context.Context, store persistence.Catalogue, kind persistence.RecordKind, id string) (r record[T], err error) {
	if r.Record, err = store.GetRecord(ctx, kind, id); hcp.IsCode(err, hcp.CodeNotFound) {
		return record[T]{Record: persistence.Record{Kind: kind, ID: id}}, nil
	} else if err == nil {
		err = json.Unmarshal(r.Body, &r.value)
	}
	return r, err
}

// change writes the value, unless somebody else has changed the record since it was read.
func (r record[T]) change() []persistence.RecordChange {
	r.Body, _ = json.Marshal(r.value) // Strings, numbers and times always encode.
	return []persistence.RecordChange{{Record: r.Record}}
}

func isConflict(err error) bool {
	refusal, isRefused := persistence.RefusalOf(err)
	return isRefused && refusal.Kind == persistence.RefusedVersion
}
