// Package servicebus has the kinds queue, topic and topic-subscription. They have no jobs, and their messages bypass the store
// of the control plane. Package messages stores those, and package broker applies the kinds' settings to them.
package servicebus

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// The names of the kinds.
const (
	KindQueue        = "queue"
	KindTopic        = "topic"
	KindSubscription = "topic-subscription"
)

// The actions of the routes that move messages.
const (
	ActionSend    = "queue.send"
	ActionReceive = "queue.receive"
	ActionPeek    = "queue.peek"
	ActionPurge   = "queue.purge"
	ActionRedrive = "queue.redrive"
	ActionPublish = "topic.publish"
)

const service = "servicebus"

// quotaMiB counts the space that a project has reserved for messages.
const quotaMiB hcp.Resource = "queue_mib"

// Kinds returns the kinds of the service, each after those that it refers to.
func Kinds() kind.Registry { return kind.Registry{QueueKind(), TopicKind(), SubscriptionKind()} }

// Backend is what the reads and metrics of the kinds need of the broker. They find it with kind.Instance.
type Backend interface {
	// Stats leaves Available, InFlight and Delayed zero unless isDetailed, because those must be counted.
	Stats(ctx context.Context, id string, isDetailed bool) (Stats, error)
	// Sample returns recent Stats without details and without waiting. Its time is zero if there are none.
	Sample(id string) (Stats, time.Time)
	WebhookSecret(ctx context.Context, id string) (string, error)
}

// Stats describes the messages of a queue, or those that wait for a webhook.
type Stats struct {
	Depth       int64  `json:"depth" doc:"The number of all messages"`
	Available   int64  `json:"available" doc:"Those that are neither delayed nor in flight. Some may wait for earlier ones of their group"`
	InFlight    int64  `json:"in_flight" doc:"Those that have been received, and whose visibility timeout has not ended"`
	Delayed     int64  `json:"delayed" doc:"Those whose delay has not ended"`
	SizeBytes   int64  `json:"size_bytes" doc:"What they count toward max_size_mib"`
	AgeSeconds  int64  `json:"age_seconds" doc:"How long the oldest has been here. Once it has been received, its delay does not count"`
	Expired     int64  `json:"expired" doc:"How many have been deleted because their retention had ended"`
	LastFailure string `json:"last_failure,omitempty" doc:"Why the last call of a webhook has failed, if it has"`
}

// ErrAbsent is the error of an API that has no Backend.
var ErrAbsent = hcp.Errorf(hcp.CodeFeatureNotSupported, "no_service_bus", "this server does not run the service bus")

func backendOf(s kind.Sight) (Backend, error) {
	if b := kind.Instance[Backend](s.Services); b != nil {
		return b, nil
	}
	return nil, ErrAbsent
}

func readStats[S, T any](ctx context.Context, o kind.Object[S, T], s kind.Sight) (Stats, error) {
	b, err := backendOf(s)
	if err != nil {
		return Stats{}, err
	}
	return b.Stats(ctx, o.ID, true)
}

func alarmMetrics() []kind.Metric {
	metric := func(name string, value func(Stats) int64) kind.Metric {
		return kind.Metric{Name: name, Sample: func(_ context.Context, r resource.Meta, s kind.Sight) ([]kind.Sample, error) {
			b, err := backendOf(s)
			if err != nil {
				return nil, err
			}
			stats, at := b.Sample(r.ID)
			return []kind.Sample{{Value: float64(value(stats)), At: at}}, nil
		}}
	}
	return []kind.Metric{
		metric("depth", func(s Stats) int64 { return s.Depth }),
		metric("age_seconds", func(s Stats) int64 { return s.AgeSeconds }),
		metric("size_bytes", func(s Stats) int64 { return s.SizeBytes }),
	}
}

func invalid(pointer, reason, message, hint string) error {
	return hcp.AsError(hcp.InvalidField(pointer, reason, message)).WithHint(hint)
}
