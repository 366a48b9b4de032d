package eventbus

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/transport"
)

const (
	pollEvery   = 5 * time.Second
	pollTimeout = 15 * time.Second
	// grace is how long a problem must last to be reported. An election takes up to 10 s.
	grace = 30 * time.Second
	// gapReportedFor is how long the status shows a gap.
	gapReportedFor = 24 * time.Hour

	// failureSubject carries the publisher's errors to all nodes, so that each can name the cause.
	failureSubject = "hcp.event_bus.failure"
	// failureValidFor exceeds the time between two attempts of a publisher that times out.
	failureValidFor = 15 * time.Second
)

// Status is the state of the event bus at the last poll.
type Status struct {
	IsUp      bool
	Lag       *Lag // nil if it is unknown
	Attention []v1.Attention
}

// Lag describes the events that the stream does not have yet.
type Lag struct {
	Events int64
	Age    time.Duration // of the oldest one
}

// Monitor polls the stream, so that the status and the metrics never wait for NATS.
type Monitor struct {
	deps Deps
	// Only poll uses these two.
	since     map[string]time.Time // by reason
	restarted time.Time

	mu             sync.Mutex
	status         *Status
	failure        v1.Attention // of the publisher, on whichever node it runs
	failureExpires time.Duration
}

// Status returns nil before the first poll, and for a nil Monitor.
func (m *Monitor) Status() *Status {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.status
}

func (m *Monitor) start() (stop func(), err error) {
	unsubscribe, err := m.deps.Bus.Subscribe(failureSubject, m.receive)
	if err != nil {
		return nil, err
	}
	stopWorker := worker.Worker{Every: pollEvery, IsDelayed: true, Step: worker.Do(m.poll)}.Start(m.deps.Node.Clock, m.deps.Node.Log)
	return func() {
		stopWorker()
		unsubscribe()
	}, nil
}

// announce tells all nodes about an error of the stream. Errors of the database have their own status.
func (m *Monitor) announce(err error) {
	if problem, ok := attentionOf(err); ok {
		payload, _ := json.Marshal(problem)
		_ = m.deps.Bus.Publish(failureSubject, payload) // A node that misses it still reports the lag.
	}
}

func (m *Monitor) receive(payload []byte) {
	var failure v1.Attention
	if json.Unmarshal(payload, &failure) == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.failure, m.failureExpires = failure, m.deps.Node.Clock.Mono()+failureValidFor
	}
}

func (m *Monitor) recentFailure() (v1.Attention, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.failure, m.failure.Reason != "" && m.deps.Node.Clock.Mono() < m.failureExpires
}

func (m *Monitor) poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	found, now := m.inspect(ctx), m.deps.Node.Clock.Now()
	status, since := Status{IsUp: found.IsUp, Lag: found.Lag}, map[string]time.Time{}
	for _, a := range found.Attention {
		if a.Since == nil {
			began := cmp.Or(m.since[a.Reason], now)
			if since[a.Reason], a.Since = began, &began; now.Sub(began) < grace {
				continue
			}
		}
		status.Attention = append(status.Attention, a)
		if a.Reason == transport.ReasonEventBusUnavailable && now.Sub(m.restarted) >= grace {
			m.restarted = now
			m.deps.Stream.RestartServer()
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.status, m.since = &status, since
}

// inspect returns the current state, including problems that have only just begun.
func (m *Monitor) inspect(ctx context.Context) (s Status) {
	serverErr := m.deps.Stream.CheckServer()
	state, err := m.deps.Stream.State(ctx)
	var meta metadata
	if err == nil {
		meta, err = m.deps.metadataOf(state)
	}
	if err == nil && meta.Installation != "" {
		s.Lag = m.lag(ctx, meta.Origin.at(state.LastSeq))
	}
	failure, hasFailed := m.recentFailure()
	switch isUnused := errors.Is(err, transport.ErrNotInStream) || err == nil && meta.Installation == ""; {
	case err != nil && !isUnused:
		failure, _ = attentionOf(cmp.Or(serverErr, err))
	case hasFailed && (s.Lag == nil || s.Lag.Events > 0):
	case isUnused:
		failure = warning(transport.ReasonEventBusUnavailable, "no node has begun to publish to stream "+transport.EventStreamName, checkLeader)
	default:
		m.nameNodes(ctx, state.OfflineReplicas)
		s.IsUp, s.Attention = true, m.problems(state, meta, s.Lag, serverErr)
		return s
	}
	s.Attention = []v1.Attention{failure}
	return s
}

// nameNodes replaces the opaque names of embedded servers with the names of their nodes.
func (m *Monitor) nameNodes(ctx context.Context, servers []string) {
	if len(servers) == 0 {
		return
	}
	members, _ := m.deps.Store.ListMembers(ctx) // Without the database, the servers keep their names.
	for _, member := range members {
		if i := slices.Index(servers, m.deps.Stream.ServerName(member.Node)); i >= 0 {
			servers[i] = member.Node
		}
	}
}

const checkLeader = "the first active node by name publishes; check its log, and that it runs this release without events.disabled"

// problems are those of a stream that works.
func (m *Monitor) problems(state transport.StreamState, meta metadata, lag *Lag, serverErr error) (list []v1.Attention) {
	if lag != nil && lag.Age >= grace {
		list = append(list, warning("event_bus_lagging",
			fmt.Sprintf("the event bus is %d events and %s behind", lag.Events, lag.Age.Round(time.Second)), checkLeader))
	}
	const degraded = "event_bus_degraded"
	switch stopped, isStopped := attentionOf(serverErr); {
	case isStopped:
		list = append(list, warning(degraded, stopped.Message, stopped.Hint))
	case len(state.OfflineReplicas) > 0:
		list = append(list, warning(degraded, "replicas of the event stream are offline: "+strings.Join(state.OfflineReplicas, ", "),
			"start these nodes or NATS servers; if one is running, check its disk and restart it"))
	case meta.Applied != limits(m.deps.wantedLimits()):
		list = append(list, warning(degraded,
			fmt.Sprintf("the events.* settings are not applied to the event stream, which has %d replicas", state.Limits.Replicas),
			"check that all NATS servers are running and have enough storage, and that all nodes have the same release and settings"))
	}
	if g := meta.Gap; g.To > 0 && m.deps.Node.Clock.Now().Sub(g.Time) < gapReportedFor {
		a := warning("event_bus_gap", fmt.Sprintf("events %d to %d were purged from the database before they reached the event bus", g.From, g.To),
			"tell subscribers to resynchronize from the API, and set history.keep longer than any outage; this warning ends after a day")
		a.Since = &g.Time
		list = append(list, a)
	}
	return list
}

// lag returns nil if the database cannot be read, or if the publisher has not yet noticed a restore.
func (m *Monitor) lag(ctx context.Context, end cursor) *Lag {
	log, err := m.deps.bounds(ctx)
	if err != nil || log.generation != end.Generation {
		return nil
	}
	lag := &Lag{Events: max(log.last-end.Position, 0)}
	if next := max(end.Position+1, log.first); next <= log.last {
		e, err := m.deps.event(ctx, next)
		if err != nil {
			return nil
		}
		if !e.Time.IsZero() {
			lag.Age = max(m.deps.Node.Clock.Now().Sub(e.Time), 0)
		}
	}
	return lag
}

// attentionOf converts an error of the stream.
func attentionOf(err error) (v1.Attention, bool) {
	e, ok := errors.AsType[*hcp.Error](err)
	if !ok || !strings.HasPrefix(e.Reason, "event_bus_") {
		return v1.Attention{}, false
	}
	message := e.Message
	if e.Err != nil {
		message += ": " + e.Err.Error()
	}
	return warning(e.Reason, message, e.Hint), true
}

// warning is the severity of all problems, because VMs are not affected and events wait in the database.
func warning(reason, message, hint string) v1.Attention {
	return v1.Attention{Severity: v1.HealthWarning, Reason: reason, Message: message, Hint: hint}
}
