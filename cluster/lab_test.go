package cluster

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// lab is several nodes in one bubble of time: a register whose clock is the
// bubble's, and a mesh of wires that can be cut. The real store and the real NATS
// keep no such time; they have suites of their own, and the chaos tests.
type lab struct {
	t     *testing.T
	store *rows
	mesh  *mesh
	nodes map[string]*Register
	heard atomic.Pointer[time.Time] // the store's time, as a node was told last
}

func inLab(t *testing.T, f func(l *lab)) {
	synctest.Test(t, func(t *testing.T) {
		l := &lab{t: t, store: &rows{all: map[string]*leased{}, cut: map[string]bool{}}, mesh: &mesh{served: map[string][]server{}, cuts: map[[2]string]bool{}},
			nodes: map[string]*Register{}}
		f(l)
		for _, name := range slices.Sorted(maps.Keys(l.nodes)) {
			l.stop(name)
		}
	})
}

// start joins a node, or returns why not.
func (l *lab) start(name string) error {
	l.t.Helper()
	r, err := NewRegister(RegisterDeps{Store: &seat{rows: l.store, node: name}, Bus: &wire{mesh: l.mesh, node: name}, Clock: clock.Real(),
		Jitter: func(d time.Duration) time.Duration { return d }, Log: slog.New(slog.DiscardHandler), Node: name, Policy: DefaultPolicy(),
		HearTime: func(store time.Time) time.Duration { l.heard.Store(&store); return 0 }})
	if err != nil {
		l.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := r.Join(ctx); err != nil {
		r.kill()
		return err
	}
	l.nodes[name] = r
	return nil
}

func (l *lab) startAll(names ...string) {
	l.t.Helper()
	for _, n := range names {
		if err := l.start(n); err != nil {
			l.t.Fatal(err)
		}
	}
	l.after(100 * time.Millisecond)
}

func (l *lab) stop(name string) {
	l.store.set(func() { l.store.cut, l.store.down = map[string]bool{}, false })
	if err := l.nodes[name].Leave(context.Background()); err != nil {
		l.t.Errorf("%s cannot leave: %v", name, err)
	}
	delete(l.nodes, name)
}

// kill ends a node as a signal does: nothing is said.
func (l *lab) kill(name string) {
	l.nodes[name].kill()
	delete(l.nodes, name)
}

func (r *Register) kill() {
	r.end()
	r.running.Wait()
	for _, stop := range r.stops {
		stop()
	}
}

func (l *lab) after(d time.Duration) { time.Sleep(d); synctest.Wait() }

// until waits for a level and tells how long it took.
func (l *lab) until(what string, bound time.Duration, ok func() bool) time.Duration {
	l.t.Helper()
	began := time.Now()
	for !ok() {
		if time.Since(began) > bound {
			l.t.Fatalf("%s: not within %s", what, bound)
		}
		l.after(10 * time.Millisecond)
	}
	return time.Since(began)
}

func (l *lab) sees(name string, want ...string) bool {
	return slices.Equal(l.nodes[name].Nodes(), want)
}

func (l *lab) mustSee(name string, want ...string) {
	l.t.Helper()
	if !l.sees(name, want...) {
		l.t.Errorf("%s sees %v, want %v", name, l.nodes[name].Nodes(), want)
	}
}

// rows is the register in memory.
type rows struct {
	mu   sync.Mutex
	all  map[string]*leased
	last int64
	cut  map[string]bool // nodes whose calls hang; "" is everybody's
	down bool            // calls fail at once
	late int             // how many more joins are committed, but time out
}

type leased struct {
	persistence.Member
	renewed, until time.Time
}

// seat is one node's way to the register.
type seat struct {
	*rows
	node string
}

func (s *seat) reach(ctx context.Context) error {
	s.mu.Lock()
	cut, down := s.cut[s.node], s.down
	s.mu.Unlock()
	if cut {
		<-ctx.Done()
		return ctx.Err()
	}
	if down {
		return errors.New("connection refused")
	}
	return nil
}

func (s *seat) Join(ctx context.Context, j persistence.Joining) (int64, error) {
	if err := s.reach(ctx); err != nil {
		return 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.all[j.Node]; old != nil && !old.Gone && old.Incarnation != j.Replaces {
		return 0, &persistence.Refusal{Kind: persistence.RefusedName}
	}
	s.last++
	now := time.Now()
	s.all[j.Node] = &leased{persistence.Member{Node: j.Node, Incarnation: s.last, Gen: 1, Hears: true}, now, now.Add(j.TTL)}
	if s.late > 0 {
		s.late--
		return 0, context.DeadlineExceeded
	}
	return s.last, nil
}

func (s *seat) Renew(ctx context.Context, node string, incarnation int64, hears bool, ttl time.Duration) error {
	if err := s.reach(ctx); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.all[node]
	if m == nil || m.Gone || m.Incarnation != incarnation {
		return &persistence.Refusal{Kind: persistence.RefusedFenced}
	}
	m.Gen++
	m.Hears, m.renewed, m.until = hears, time.Now(), time.Now().Add(ttl)
	return nil
}

func (s *seat) MarkGone(ctx context.Context, g persistence.Gone) (bool, error) {
	if err := s.reach(ctx); err != nil {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.all[g.Node]
	if m == nil || m.Gone || m.Incarnation != g.Incarnation || g.Gen != 0 && m.Gen != g.Gen ||
		g.Why == persistence.GoneExpired && !m.until.Before(time.Now()) {
		return false, nil
	}
	m.Gone, m.Why = true, g.Why
	return true, nil
}

func (s *seat) ListMembers(ctx context.Context) ([]persistence.Member, error) {
	if err := s.reach(ctx); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []persistence.Member
	for _, name := range slices.Sorted(maps.Keys(s.all)) {
		m := s.all[name].Member
		m.RenewedAt = s.all[name].renewed
		m.SinceRenewal, m.LeaseLeft = time.Since(s.all[name].renewed), time.Until(s.all[name].until)
		out = append(out, m)
	}
	return out, nil
}

func (s *seat) PurgeMembers(context.Context, time.Duration) (int64, error) { return 0, nil }

func (r *rows) set(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

// why a node's row is gone; "" while it counts.
func (r *rows) why(node string) persistence.GoneReason {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all[node].Why
}

// mesh is NATS servers, one in each node, each pair joined by a wire.
type mesh struct {
	mu     sync.Mutex
	served map[string][]server
	cuts   map[[2]string]bool
	frozen string // a node that takes requests and says nothing
}

type server struct {
	node   string
	handle func([]byte, func([]byte))
}

func (m *mesh) cut(a, b string, is bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cuts[[2]string{a, b}], m.cuts[[2]string{b, a}] = is, is
}

func (m *mesh) freeze(node string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.frozen = node
}

func (m *mesh) isFrozen(node string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.frozen == node
}

func (m *mesh) reached(from, subject string) (out []server) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.served[subject] {
		if !m.cuts[[2]string{from, s.node}] {
			out = append(out, s)
		}
	}
	return out
}

// wire is one node's place in the mesh.
type wire struct {
	mesh *mesh
	node string
}

var _ transport.Bus = (*wire)(nil)

func (w *wire) Request(ctx context.Context, subject string, payload []byte) ([]byte, error) {
	all := w.mesh.reached(w.node, subject)
	if len(all) == 0 {
		return nil, transport.ErrNoResponders
	}
	answer := make(chan []byte, 1)
	if !w.mesh.isFrozen(all[0].node) {
		all[0].handle(payload, func(b []byte) { answer <- b })
	}
	select {
	case b := <-answer:
		return b, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (w *wire) Serve(subject string, handle func([]byte, func([]byte))) (func(), error) {
	w.mesh.mu.Lock()
	defer w.mesh.mu.Unlock()
	w.mesh.served[subject] = append(w.mesh.served[subject], server{w.node, handle})
	return func() {
		w.mesh.mu.Lock()
		defer w.mesh.mu.Unlock()
		w.mesh.served[subject] = slices.DeleteFunc(w.mesh.served[subject], func(s server) bool { return s.node == w.node })
	}, nil
}

func (w *wire) Publish(subject string, payload []byte) error {
	for _, s := range w.mesh.reached(w.node, "sub:"+subject) {
		s.handle(payload, nil)
	}
	return nil
}

func (w *wire) Subscribe(subject string, handle func([]byte)) (func(), error) {
	return w.Serve("sub:"+subject, func(b []byte, _ func([]byte)) { handle(b) })
}

func (w *wire) Flush(context.Context) error { return nil }
func (w *wire) IsEmbedded() bool            { return !strings.HasPrefix(w.node, "client-") }
func (w *wire) Close()                      {}
