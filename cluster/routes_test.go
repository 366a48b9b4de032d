package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/transport"
	"github.com/lotuscloud/hcp/transport/transporttest"
)

// routed is three nodes over real NATS servers whose routes can be cut, and a real
// store that they share.
type routed struct {
	t       *testing.T
	mesh    *transporttest.Mesh
	names   []string
	regs    []*Register
	routers []*Router
}

func newRouted(t *testing.T) *routed {
	t.Helper()
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: filepath.Join(t.TempDir(), "hcp.db"), NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	r := &routed{t: t, mesh: transporttest.Start(t, 3), names: []string{"a", "b", "c"}}
	for i, name := range r.names {
		reg, err := NewRegister(RegisterDeps{Store: store, Bus: r.mesh.Conns[i], Clock: clock.Real(), Node: name, Log: slog.New(slog.DiscardHandler),
			Jitter: func(d time.Duration) time.Duration { return d }, Policy: DefaultPolicy()})
		if err != nil {
			t.Fatal(err)
		}
		s, err := Serve(r.mesh.Conns[i], reg, clock.Real(), func(_ hcp.Command, reply func(hcp.Answer)) {
			body, _ := json.Marshal(name)
			reply(hcp.Answer{Status: 202, Body: body})
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := reg.Join(t.Context()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			if err := reg.Leave(ctx); err != nil {
				t.Errorf("%s leaves: %v", name, err)
			}
		})
		r.regs = append(r.regs, reg)
		r.routers = append(r.routers, NewRouter(RouterDeps{Bus: r.mesh.Conns[i], Members: reg, Local: s.Take, Clock: clock.Real(),
			Jitter: func(d time.Duration) time.Duration { return d }, Log: slog.New(slog.DiscardHandler)}))
	}
	r.within("all see all", time.Minute, func() bool { return r.sees(0, "a", "b", "c") && r.sees(1, "a", "b", "c") && r.sees(2, "a", "b", "c") })
	return r
}

func (r *routed) sees(i int, want ...string) bool { return slices.Equal(r.regs[i].Nodes(), want) }

func (r *routed) within(what string, bound time.Duration, ok func() bool) {
	r.t.Helper()
	ticks := time.NewTicker(20 * time.Millisecond)
	defer ticks.Stop()
	for began := time.Now(); !ok(); <-ticks.C {
		if time.Since(began) > bound {
			r.t.Fatalf("%s: not within %s", what, bound)
		}
	}
}

// ask has node i ask the owner of a cluster.
func (r *routed) ask(i int, id hcp.ClusterID) (by string, err error) {
	a, err := r.routers[i].Do(context.Background(), hcp.Command{Cluster: id, Deadline: time.Now().Add(time.Minute)})
	if err == nil {
		err = json.Unmarshal(a.Body, &by)
	}
	return by, err
}

// directRequests counts the commands sent straight to node b, and those that found no responders.
type directRequests struct {
	transport.Bus
	sent, refused atomic.Int64
}

func (d *directRequests) Request(ctx context.Context, subject string, payload []byte) ([]byte, error) {
	if subject != transport.SubjectNode("b", transport.KindCommand) {
		return d.Bus.Request(ctx, subject, payload)
	}
	d.sent.Add(1)
	answer, err := d.Bus.Request(ctx, subject, payload)
	if errors.Is(err, transport.ErrNoResponders) {
		d.refused.Add(1)
	}
	return answer, err
}

func TestACutRouteOfThreeIsGoneRoundAndMovesNobody(t *testing.T) {
	if testing.Short() {
		t.Skip("NATS takes seconds to notice a cut")
	}
	r := newRouted(t)
	id := owned(t, "b")
	r.mesh.Cut(0, 1)
	began := time.Now()
	by, err := r.ask(0, id)
	if err != nil || by != "b" {
		t.Errorf("the owner over the cut route: %q %v", by, err)
	}
	testenv.CheckSpeed(t, "the first command over the cut route", time.Since(began), 6*time.Second)
	direct := &directRequests{Bus: r.mesh.Conns[0]}
	deps := r.routers[0].deps
	deps.Bus = direct
	r.routers[0] = NewRouter(deps)
	began = time.Now()
	for range 20 {
		if by, err := r.ask(0, id); err != nil || by != "b" {
			t.Fatalf("%q %v", by, err)
		}
	}
	testenv.CheckSpeed(t, "relaying 20 commands", time.Since(began), 2*time.Second)
	if sent, refused := direct.sent.Load(), direct.refused.Load(); sent < 20 || refused != sent {
		t.Errorf("%d of %d direct requests found no responders; the others waited on the cut route", refused, sent)
	}
	for i := range r.regs {
		if !r.sees(i, "a", "b", "c") || r.regs[i].Ready() != nil {
			t.Errorf("%s sees %v, %v", r.names[i], r.regs[i].Nodes(), r.regs[i].Ready())
		}
	}
}

func TestANodeCutFromBothOthersStepsAsideAndComesBack(t *testing.T) {
	if testing.Short() {
		t.Skip("NATS takes seconds to notice a cut")
	}
	r := newRouted(t)
	was := r.regs[0].Self().Incarnation
	r.mesh.Cut(0, 1)
	r.mesh.Cut(0, 2)
	r.within("the smaller side is unready", time.Minute, func() bool { return r.regs[0].Ready() != nil })
	r.within("the larger side takes over", time.Minute, func() bool { return r.sees(1, "b", "c") && r.sees(2, "b", "c") })
	if by, err := r.ask(1, owned(t, "a")); err != nil || by == "a" {
		t.Errorf("what a owned is answered by %q, %v", by, err)
	}
	if r.regs[0].MayAct() == nil {
		r.within("it does not act", time.Minute, func() bool { return r.regs[0].MayAct() != nil })
	}
	r.mesh.Heal(0, 1)
	r.mesh.Heal(0, 2)
	r.within("it is back", time.Minute, func() bool { return r.regs[0].Ready() == nil && r.sees(1, "a", "b", "c") })
	if r.regs[0].Self().Incarnation <= was {
		t.Error("it came back as the one it was")
	}
}
