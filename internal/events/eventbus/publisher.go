// Package eventbus publishes the event log to NATS JetStream. Start reading at Start.
package eventbus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// Log is the part of the store that the event bus reads.
type Log interface {
	outbox.Log
	FirstPosition(ctx context.Context) (int64, error)
	LastPosition(ctx context.Context) (int64, error)
	ListMembers(ctx context.Context) ([]persistence.Member, error)
}

// Stream is a transport.EventStream.
type Stream interface {
	State(ctx context.Context) (transport.StreamState, error)
	Create(ctx context.Context, firstSeq uint64, l transport.StreamLimits, metadata map[string]string) error
	Update(ctx context.Context, state transport.StreamState, l transport.StreamLimits, metadata map[string]string) error
	Message(ctx context.Context, seq uint64) ([]byte, error)
	Append(ctx context.Context, lastSeq uint64, messages []transport.StreamMessage) error
	IsClustered() bool
	ServerName(node string) string
	CheckServer() error
	RestartServer()
}

// Deps are what the event bus needs.
type Deps struct {
	Node         outbox.Node
	Store        Log
	Stream       Stream
	Bus          transport.Bus
	Installation string
	// Limits are the configured ones. If Replicas is 0, a cluster has three.
	Limits transport.StreamLimits
	// IsPaused reports whether the stream must be left alone, because another copy of the store may be using it. It may be nil.
	IsPaused func(context.Context) (bool, error)
}

const (
	gather     = 100 * time.Millisecond
	retryEvery = 2 * time.Second
	// recheckEvery is how often an idle publisher would notice a stream that has lost messages.
	recheckEvery = 10 * time.Second
)

// Start publishes events while this node is the leader, and monitors the stream on every node.
func Start(d Deps) (m *Monitor, stop func(), err error) {
	m = &Monitor{deps: d}
	stopMonitor, err := m.start()
	if err != nil {
		return nil, nil, err
	}
	p := &publisher{Deps: d}
	stopPublisher := d.Node.Follow(worker.Worker{Failure: "failed to publish events to the event bus", Gather: gather, Every: retryEvery,
		Step: func(ctx context.Context) (bool, error) {
			more, err := p.step(ctx)
			m.announce(err)
			return more, err
		}})
	return m, func() { stopPublisher(); stopMonitor() }, nil
}

// publisher keeps no durable state: JetStream can lose acknowledged messages, so only the stream knows where to resume.
type publisher struct {
	Deps
	cursor  cursor
	maxSize int           // of a message
	expires time.Duration // when the cursor must be read again, on the monotonic clock
}

// step publishes one batch.
func (p *publisher) step(ctx context.Context) (more bool, err error) {
	if err := p.checkPaused(ctx); err != nil {
		return false, err
	}
	now := p.Node.Clock.Mono()
	isCached := p.expires != 0 && now < p.expires
	if !isCached {
		if err := p.resume(ctx); err != nil {
			return false, err
		}
		p.expires = now + recheckEvery
	}
	if more, err = p.publish(ctx); err != nil {
		p.expires = 0
		if isCached { // Another leader or a restart of NATS may have moved the end of the stream.
			return true, nil
		}
	}
	return more, err
}

func (d Deps) checkPaused(ctx context.Context) error {
	if d.IsPaused == nil {
		return nil
	}
	if isPaused, err := d.IsPaused(ctx); !isPaused {
		return err
	}
	return hcp.Errorf(hcp.CodeUnavailable, "event_bus_paused", "no events are published to an external NATS server in observe mode").
		WithHint("they follow when observe mode ends; if this is a test restore, set events.disabled first")
}

func (p *publisher) publish(ctx context.Context) (more bool, err error) {
	events, err := p.Node.Tail.After(ctx, p.cursor.Position)
	if err != nil || len(events) == 0 {
		return false, err
	}
	generation, err := p.Store.Generation(ctx)
	if err != nil {
		return false, err
	}
	if generation != p.cursor.Generation {
		return false, errors.New("the database was restored")
	}
	messages := make([]transport.StreamMessage, len(events))
	for i, e := range events {
		if messages[i], err = message(e, p.maxSize); err != nil {
			return false, err
		}
		if messages[i].IsTruncated {
			p.Node.Log.Warn("an event exceeds the maximum message size of the event bus and is published without its details", "event", e.ID)
		}
	}
	if err := p.Stream.Append(ctx, p.cursor.Seq, messages); err != nil {
		return false, err
	}
	p.cursor = p.cursor.at(p.cursor.Seq + uint64(len(events)))
	return len(events) == outbox.Batch, nil
}

// event reads the event at a position, which must exist.
func (d Deps) event(ctx context.Context, pos int64) (hcp.Event, error) {
	events, _, err := d.Store.EventsAfter(ctx, persistence.EventFilter{}, pos-1, 1)
	if err != nil {
		return hcp.Event{}, err
	}
	if len(events) == 0 {
		return hcp.Event{}, fmt.Errorf("the event log has no position %d", pos)
	}
	return events[0], nil
}
