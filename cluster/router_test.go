package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/transport"
)

func TestANodeThatComesMovesOnlyItsShare(t *testing.T) {
	three := []string{"a", "b", "c"}
	four := append(three[:3:3], "d")
	count := map[string]int{}
	const n = 4000
	for i := range n {
		id := hcp.ClusterID(fmt.Sprintf("cl_%d", i))
		before, after := Owner(id, three), Owner(id, four)
		count[after]++
		if before != after && after != "d" {
			t.Fatalf("%s moved from %s to %s", id, before, after)
		}
	}
	for node, c := range count {
		if c < n/4*8/10 || c > n/4*12/10 {
			t.Errorf("%s owns %d of %d", node, c, n)
		}
	}
	if Owner("cl", nil) != "" || Owner("cl", []string{"b", "a"}) != Owner("cl", []string{"a", "b"}) {
		t.Error("the owner depends on the order, or is somebody where nobody is")
	}
}

// answers makes a node of the lab answer commands with its own name.
func (l *lab) answers(name string, handle func(hcp.Command, func(hcp.Answer))) *Router {
	l.t.Helper()
	r := l.nodes[name]
	bus := &wire{mesh: l.mesh, node: name}
	if handle == nil {
		handle = func(_ hcp.Command, reply func(hcp.Answer)) {
			body, _ := json.Marshal(name)
			reply(hcp.Answer{Status: 202, Body: body})
		}
	}
	s, err := Serve(bus, r, clock.Real(), handle)
	if err != nil {
		l.t.Fatal(err)
	}
	r.stops = append(r.stops, s.Stop)
	return NewRouter(RouterDeps{Bus: bus, Members: r, Local: s.Take, Clock: clock.Real(),
		Jitter: func(d time.Duration) time.Duration { return d }, Log: slog.New(slog.DiscardHandler)})
}

// owned is a cluster that the node owns among the three.
func owned(t *testing.T, node string) hcp.ClusterID {
	t.Helper()
	for i := range 1000 {
		if id := hcp.ClusterID(fmt.Sprintf("cl_%d", i)); Owner(id, []string{"a", "b", "c"}) == node {
			return id
		}
	}
	t.Fatal("nothing is owned by " + node)
	return ""
}

func (l *lab) asks(r *Router, id hcp.ClusterID) (by string, took time.Duration) {
	l.t.Helper()
	began := time.Now()
	a, err := r.Do(context.Background(), hcp.Command{Cluster: id})
	if err != nil {
		l.t.Fatal(err)
	}
	if err := json.Unmarshal(a.Body, &by); err != nil {
		l.t.Fatalf("%+v: %v", a, err)
	}
	return by, time.Since(began)
}

// asking asks in the background.
func (l *lab) asking(r *Router, id hcp.ClusterID) func() (by string, took time.Duration) {
	type reply struct {
		by   string
		took time.Duration
	}
	c := make(chan reply, 1)
	go func() {
		by, took := l.asks(r, id)
		c <- reply{by, took}
	}()
	return func() (string, time.Duration) { got := <-c; return got.by, got.took }
}

func TestACommandOfAKilledOwnerIsAnsweredByTheNextWithinTwoSeconds(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		a := l.answers("a", nil)
		l.answers("c", nil)
		l.answers("b", nil)
		id := owned(t, "b")
		if by, _ := l.asks(a, id); by != "b" {
			t.Errorf("answered by %s", by)
		}
		l.kill("b")
		if by, took := l.asks(a, id); by == "b" || took > 2*time.Second {
			t.Errorf("answered by %s after %s", by, took)
		}
	})
}

func TestARequestUnderWayToANodeThatDiesIsAskedAnew(t *testing.T) {
	// A request that had reached the owner waited for its whole deadline when the owner died.
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		a := l.answers("a", nil)
		l.answers("c", nil)
		l.answers("b", func(hcp.Command, func(hcp.Answer)) {}) // it has the request and says nothing
		answered := l.asking(a, owned(t, "b"))
		l.after(100 * time.Millisecond)
		l.kill("b")
		if by, took := answered(); by == "b" || took > 2500*time.Millisecond {
			t.Errorf("answered by %s after %s", by, took)
		}
	})
}

func TestAFrozenOwnersCommandIsAnsweredByTheNext(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		a := l.answers("a", nil)
		l.answers("c", nil)
		l.answers("b", nil)
		l.mesh.freeze("b")
		l.store.set(func() { l.store.cut["b"] = true })
		if by, took := l.asks(a, owned(t, "b")); by == "b" || took > 3500*time.Millisecond {
			t.Errorf("answered by %s after %s", by, took)
		}
	})
}

func TestARestartedOwnerIsAskedAnew(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		a := l.answers("a", nil)
		l.answers("b", func(hcp.Command, func(hcp.Answer)) {})
		answered := l.asking(a, owned(t, "b"))
		l.after(50 * time.Millisecond)
		l.kill("b")
		l.startAll("b")
		l.answers("b", nil)
		if by, took := answered(); took > 4*time.Second {
			t.Errorf("answered by %s after %s", by, took)
		}
	})
}

func TestACutLinkIsGoneRound(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		a := l.answers("a", nil)
		l.answers("c", nil)
		l.answers("b", nil)
		l.mesh.cut("a", "b", true)
		if by, took := l.asks(a, owned(t, "b")); by != "b" || took > 100*time.Millisecond {
			t.Errorf("answered by %s after %s", by, took)
		}
	})
}

func TestANodesOwnShareNeedsNoBus(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		a := l.answers("a", nil)
		l.mesh.cut("a", "a", true)
		l.mesh.cut("a", "b", true)
		l.mesh.cut("a", "c", true)
		if by, _ := l.asks(a, owned(t, "a")); by != "a" {
			t.Errorf("answered by %s", by)
		}
	})
}

func TestACommandIsTakenOnlyWithALeaseAndOwnership(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		a := l.nodes["a"]
		handled := 0
		s, err := Serve(&wire{mesh: l.mesh, node: "a"}, a, clock.Real(), func(_ hcp.Command, reply func(hcp.Answer)) { handled++; reply(hcp.Answer{Status: 202}) })
		if err != nil {
			t.Fatal(err)
		}
		take := func(id hcp.ClusterID) (got hcp.Answer) {
			body, _ := json.Marshal(hcp.Command{Cluster: id})
			s.Take(envelope(time.Second, body), func(b []byte) { _ = json.Unmarshal(b, &got) })
			return got
		}
		if got := take(owned(t, "a")); got.Status != 202 {
			t.Errorf("its own: %+v", got.Fault)
		}
		refused := func(what string, id hcp.ClusterID) {
			t.Helper()
			if got := take(id); got.Fault == nil || got.Fault.Reason != hcp.ReasonMoved {
				t.Errorf("%s: %+v", what, got)
			}
		}
		refused("another's", owned(t, "b"))
		l.store.set(func() { l.store.down = true })
		l.after(1100 * time.Millisecond)
		refused("without the store", owned(t, "a"))
		l.store.set(func() { l.store.down = false })
		l.after(200 * time.Millisecond)
		s.Stop()
		refused("stopping", owned(t, "a"))
		if handled != 1 {
			t.Errorf("%d were handled", handled)
		}
		var got hcp.Answer
		s.Take([]byte("x"), func(b []byte) { _ = json.Unmarshal(b, &got) })
		if got.Fault == nil {
			t.Error("rubbish was taken")
		}
	})
}

// bare is a membership without a register.
type bare struct{ self, node string }

func (f bare) Self() Node               { return Node{Name: f.self, Incarnation: 1} }
func (f bare) Nodes() []string          { return []string{f.node} }
func (f bare) Incarnation(string) int64 { return 1 }
func (f bare) MayAct() error            { return nil }
func (f bare) Changed() <-chan struct{} { return nil }
func (f bare) Doubt(string)             {}

func realRouter(t *testing.T, m Membership) (*Router, *Service) {
	t.Helper()
	bus, err := transport.OpenEmbedded(slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(bus.Close)
	asked := 0
	s, err := Serve(bus, m, clock.Real(), func(_ hcp.Command, reply func(hcp.Answer)) {
		if asked++; asked < 3 {
			reply(moved("elsewhere", nil))
			return
		}
		reply(hcp.Answer{Status: 202})
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	return NewRouter(RouterDeps{Bus: bus, Members: m, Local: s.Take, Clock: clock.Real(),
		Jitter: func(d time.Duration) time.Duration { return d }, Log: slog.New(slog.DiscardHandler)}), s
}

func TestAMovedOwnerIsAskedAgainWithinTheDeadline(t *testing.T) {
	r, _ := realRouter(t, bare{"n1", "n1"})
	if a, err := r.Do(t.Context(), hcp.Command{Cluster: "cl"}); err != nil || a.Status != 202 {
		t.Errorf("%+v %v", a, err)
	}
}

func TestNobodyHomeIsUnavailableWithinTheDeadline(t *testing.T) {
	r, _ := realRouter(t, bare{"n1", "n2"})
	clk := clock.Real()
	_, err := r.Do(t.Context(), hcp.Command{Cluster: "cl", Deadline: clk.Now().Add(200 * time.Millisecond)})
	if !hcp.IsCode(err, hcp.CodeUnavailable) || hcp.AsError(err).RetryAfter == 0 {
		t.Errorf("got %v", err)
	}
	inLab(t, func(l *lab) { // on a fake clock, the call ends with its deadline and not with the default
		l.startAll("a", "b", "c")
		a := l.answers("a", nil)
		began := time.Now()
		_, err := a.Do(l.t.Context(), hcp.Command{Cluster: owned(l.t, "b"), Deadline: clk.Now().Add(200 * time.Millisecond)})
		if took := time.Since(began); !hcp.IsCode(err, hcp.CodeUnavailable) || took > 200*time.Millisecond {
			l.t.Errorf("got %v after %s", err, took)
		}
	})
}
