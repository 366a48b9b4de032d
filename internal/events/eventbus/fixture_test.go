package eventbus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
	"github.com/lotuscloud/hcp/transport/transporttest"
)

// memoryLog is an event log whose IDs are the generation and the position, such as a1.
type memoryLog struct {
	generation string
	events     []hcp.Event
	purged     int64
}

func (l *memoryLog) Generation(context.Context) (string, error)   { return l.generation, nil }
func (l *memoryLog) FirstPosition(context.Context) (int64, error) { return l.purged + 1, nil }
func (l *memoryLog) LastPosition(context.Context) (int64, error)  { return int64(len(l.events)), nil }

func (l *memoryLog) ListMembers(context.Context) ([]persistence.Member, error) {
	return []persistence.Member{{Node: "n"}, {Node: "gone"}}, nil
}

func (l *memoryLog) EventsAfter(_ context.Context, _ persistence.EventFilter, pos int64, limit int) ([]hcp.Event, int64, error) {
	if pos < l.purged {
		return nil, pos, hcp.Errorf(hcp.CodeCursorExpired, "cursor_expired", "purged")
	}
	rest := l.events[min(int(pos), len(l.events)):]
	return slices.Clone(rest[:min(limit, len(rest))]), pos, nil
}

type manualClock struct {
	clock.Clock
	elapsed time.Duration
}

func (c *manualClock) Mono() time.Duration { return c.elapsed }
func (c *manualClock) Now() time.Time {
	return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(c.elapsed)
}

// fixture is one node with a real NATS server.
type fixture struct {
	*publisher
	t       *testing.T
	log     *memoryLog
	clock   *manualClock
	conn    *transport.Conn
	monitor *Monitor
}

func newFixture(t *testing.T, cfg transport.Config) *fixture {
	f := &fixture{t: t, log: &memoryLog{generation: "a"}, clock: &manualClock{}}
	f.open(cfg)
	t.Cleanup(func() { f.conn.Close() })
	return f
}

func embedded(dir string) transport.Config {
	return transport.Config{Node: "n", User: "hcp", Password: "secret", Events: transport.EventsConfig{Dir: dir}}
}

func external(t *testing.T, config string) (*fixture, *transporttest.External) {
	server := transporttest.StartExternal(t, config)
	return newFixture(t, transport.Config{Servers: []string{"nats://hcp:hcp@" + server.Address}}), server
}

// open starts the node.
func (f *fixture) open(cfg transport.Config) {
	var err error
	log := slog.New(slog.DiscardHandler)
	f.conn, err = transport.Open(f.t.Context(), cfg, log)
	f.check(err)
	deps := Deps{Node: outbox.Node{Tail: outbox.NewTail(f.log), Clock: f.clock, Log: log}, Store: f.log, Stream: f.conn.EventStream(),
		Bus: f.conn, Installation: "ours", Limits: transport.StreamLimits{MaxAge: time.Hour, MaxBytes: 1 << 30}}
	f.publisher, f.monitor = &publisher{Deps: deps}, &Monitor{deps: deps}
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) add(n int) {
	for range n {
		pos := len(f.log.events) + 1
		f.log.events = append(f.log.events, hcp.Event{ID: hcp.EventID(fmt.Sprint(f.log.generation, pos)), Pos: int64(pos),
			Type: hcp.EventVMStarted, Subject: hcp.LRNOfVM("eu", "prj_1", "vm_1"), Org: "org_1", Project: "prj_1", Time: f.clock.Now()})
	}
}

func (f *fixture) restore(generation string, events int) {
	f.log.generation, f.log.events = generation, f.log.events[:events]
}

func drain(ctx context.Context, p *publisher) (err error) {
	for more := true; more && err == nil; {
		more, err = p.step(ctx)
	}
	return err
}

// catchUp publishes as the worker does once its cursor is due to be checked.
func (f *fixture) catchUp() {
	f.t.Helper()
	f.clock.elapsed += recheckEvery
	f.check(drain(f.t.Context(), f.publisher))
}

func (f *fixture) state() transport.StreamState {
	f.t.Helper()
	state, err := f.Stream.State(f.t.Context())
	f.check(err)
	return state
}

func ids(generation string, from, to int) (list []string) {
	for pos := from; pos <= to; pos++ {
		list = append(list, fmt.Sprint(generation, pos))
	}
	return list
}

func (f *fixture) wantStream(runs ...[]string) {
	f.t.Helper()
	var got []string
	state := f.state()
	for seq := state.FirstSeq; seq <= state.LastSeq; seq++ {
		m, err := f.published(f.t.Context(), seq)
		if !errors.Is(err, transport.ErrNotInStream) {
			f.check(err)
			got = append(got, string(m.ID))
		}
	}
	if want := slices.Concat(runs...); !slices.Equal(got, want) {
		f.t.Fatalf("the stream has %v, want %v", got, want)
	}
}

// lastingProblems polls before and after the grace period, and returns the reported text.
func (f *fixture) lastingProblems() (text string) {
	f.monitor.poll(f.t.Context())
	f.clock.elapsed += grace
	f.monitor.poll(f.t.Context())
	for _, a := range f.monitor.Status().Attention {
		text += fmt.Sprintf("%s: %s; %s\n", a.Reason, a.Message, a.Hint)
	}
	return text
}
