package notify

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// world is a dispatcher on a real store, with a clock and a receiver that the test controls.
type world struct {
	t         *testing.T
	store     *watchedStore
	clock     *fakeClock
	receiver  *receiver
	admission *admission.Service
	p, q      hcp.ProjectID
	*Service
	d *dispatcher
}

type fakeClock struct {
	clock.Clock
	elapsed atomic.Int64
}

func (c *fakeClock) Mono() time.Duration { return time.Duration(c.elapsed.Load()) }
func (c *fakeClock) Now() time.Time      { return time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).Add(c.Mono()) }

// watchedStore counts what the dispatcher does.
type watchedStore struct {
	*sqlite.Store
	eventReads, turns, commits, restores atomic.Int64
	isReadOnly                           atomic.Bool
}

func (s *watchedStore) EventsAfter(ctx context.Context, f persistence.EventFilter, pos int64, limit int) ([]hcp.Event, int64, error) {
	s.eventReads.Add(1)
	return s.Store.EventsAfter(ctx, f, pos, limit)
}

func (s *watchedStore) LoadResource(ctx context.Context, id string) (persistence.ResourceState, error) {
	s.turns.Add(1)
	return s.Store.LoadResource(ctx, id)
}

func (s *watchedStore) Commit(ctx context.Context, c persistence.Commit) error {
	if s.commits.Add(1); s.isReadOnly.Load() {
		return persistence.ErrClosed
	}
	return s.Store.Commit(ctx, c)
}

func (s *watchedStore) Generation(context.Context) (string, error) {
	return time.Duration(s.restores.Load()).String(), nil
}

// receiver is the sender of every channel. It accepts whatever goes to a target that has no response.
type receiver struct {
	mu        sync.Mutex
	messages  []send.Message
	responses map[string]func(context.Context, send.Message) send.Result
}

func (*receiver) Check(target string) error {
	if target == "forbidden" {
		return hcp.InvalidField("/target", "forbidden_address", "forbidden")
	}
	return nil
}

func (r *receiver) Send(ctx context.Context, m send.Message) send.Result {
	r.mu.Lock()
	r.messages = append(r.messages, m)
	respond := r.responses[m.Target]
	r.mu.Unlock()
	if respond == nil {
		return send.Result{Status: 200}
	}
	return respond(ctx, m)
}

func (r *receiver) on(target string, respond func(context.Context, send.Message) send.Result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.responses[target] = respond
}

func (r *receiver) responds(target string, result send.Result) {
	r.on(target, func(context.Context, send.Message) send.Result { return result })
}

// take returns the messages since it was last called.
func (r *receiver) take() (all []send.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all, r.messages = r.messages, nil
	return all
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	ids := ident.Random()
	w := &world{t: t, clock: &fakeClock{Clock: clock.Real()}, p: hcp.ProjectID(ids.New(hcp.KindProject)), q: hcp.ProjectID(ids.New(hcp.KindProject)),
		receiver: &receiver{responses: map[string]func(context.Context, send.Message) send.Result{}}}
	w.store = &watchedStore{Store: must(sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Path(t), Now: w.clock.Now, NoSync: true}))}
	t.Cleanup(func() { _ = w.store.Close() })
	installation := hcp.Installation{Formats: map[hcp.Format]time.Time{}}
	for _, f := range services.All().Formats() {
		installation.Formats[f] = w.clock.Now()
	}
	put := func(kind persistence.RecordKind, id string, value any) {
		w.commit(persistence.Commit{Records: record[any]{persistence.Record{Kind: kind, ID: id}, value}.change()})
	}
	put(persistence.RecordInstallation, "installation", installation)
	for name, id := range map[string]hcp.ProjectID{"p": w.p, "q": w.q} {
		put(persistence.RecordProject, string(id), hcp.Project{ID: id, Org: hcp.OrgID(ids.New(hcp.KindOrg)), Name: name})
	}
	w.d = w.newDispatcher()
	w.Service = w.d.s
	w.admission = must(admission.New(admission.Deps{Store: w.store.Store, Kinds: services.All(), Clock: w.clock, IDs: ids, Log: w.Log,
		Checks: map[string]admission.Check{subscriptions.Name: w.Check}}))
	return w
}

func (w *world) newDispatcher() *dispatcher {
	s := New(Deps{Store: w.store, Senders: send.Senders{send.ChannelWebhook: w.receiver, send.ChannelEmail: w.receiver},
		Key: func(context.Context) ([]byte, error) { return []byte("key"), nil }, PerHour: map[send.Channel]int{send.ChannelEmail: 3},
		Clock: w.clock, IDs: ident.Random(), Jitter: func(d time.Duration) time.Duration { return d }, Log: slog.New(slog.DiscardHandler)})
	d := &dispatcher{s: s, node: outbox.Node{Tail: outbox.NewTail(w.store), IsLeader: func() bool { return true }}}
	w.t.Cleanup(d.reset)
	return d
}

func (w *world) restart() {
	w.d.reset()
	w.d = w.newDispatcher()
}

func (w *world) commit(c persistence.Commit) {
	w.t.Helper()
	if err := w.store.Store.Commit(w.t.Context(), c); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) submit(project hcp.ProjectID, verb, target, body string) (hcp.Answer, error) {
	return w.admission.Submit(w.t.Context(), resource.Request{Call: hcp.Call{Actor: "alice"}, Project: project, Kind: subscriptions.Name,
		Verb: verb, Target: target, Body: json.RawMessage(body)})
}

// subscribe creates a subscription of project p to vm.*, whose target is its name.
func (w *world) subscribe(name, more string) {
	must(w.submit(w.p, resource.Create, "", `{"name":"`+name+`","target":"`+name+`","event_types":["vm.*"]`+more+`}`))
}

func (w *world) update(name, body string) { must(w.submit(w.p, resource.Update, name, body)) }

func (w *world) get(name string) resource.Resource {
	return must(w.admission.Find(w.t.Context(), w.p, subscriptions.Name, name)).Resource
}

func (w *world) event(project hcp.ProjectID, typ hcp.EventType, subject string, labels map[string]string) {
	w.commit(persistence.Commit{Events: []hcp.Event{{ID: hcp.EventID(w.IDs.New(hcp.KindEvent)), Type: typ, Subject: subject,
		Time: w.clock.Now(), Project: project, Data: hcp.EventData{}.WithLabels(labels)}}})
}

// emit writes an event of project p for each subject.
func (w *world) emit(subjects ...string) {
	for _, subject := range subjects {
		w.event(w.p, hcp.EventVMStarted, subject, nil)
	}
}

// step publishes the events and starts the turns that are due.
func (w *world) step(d *dispatcher) {
	must(w.store.Publish(w.t.Context(), 10000))
	for d.nextLoad = 0; must(d.step(w.t.Context())); {
	}
}

// after moves the clock, and lets the dispatcher do all that is due.
func (w *world) after(d time.Duration) {
	w.clock.elapsed.Add(int64(d))
	if w.step(w.d); w.d.scheduler != nil {
		w.d.scheduler.turns.Wait()
	}
}

// sends checks the subjects of all that is sent once the clock has moved, and returns the messages.
func (w *world) sends(d time.Duration, want ...string) []send.Message {
	w.t.Helper()
	w.after(d)
	messages := w.receiver.take()
	var got []string
	for _, m := range messages {
		got = append(got, m.Event.Subject)
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("at %s, sent %v, want %v", w.clock.Mono(), got, want)
	}
	return messages
}

func (w *world) hasStatus(name string, state v1.SubscriptionState, backlog int) v1.SubscriptionStatus {
	w.t.Helper()
	status := must(w.Status(w.t.Context(), w.get(name)))
	if status.State != state || status.Backlog != backlog {
		w.t.Fatalf("the status is %+v, want %s with a backlog of %d", status, state, backlog)
	}
	return status
}

func (w *world) deliveries(id string, state v1.DeliveryState) []v1.Delivery {
	return must(w.Deliveries(w.t.Context(), id, state, persistence.Page{Limit: persistence.MaxLimit}))
}

func (w *world) resume(name string) {
	r := w.get(name)
	_, change, err := w.Resume(w.t.Context(), r)
	w.commit(persistence.Commit{Records: must(change, err)})
	w.event(w.p, hcp.EventResourceUpdated, r.LRN(), nil)
}
