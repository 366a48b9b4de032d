package secrets_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
	"github.com/lotuscloud/hcp/persistence/secrets"
)

// moving is a store whose data keys change, and the clock of its nodes.
type moving struct {
	t    *testing.T
	ring *fault.Store
	path string
	now  time.Time
}

// Now and the rest of a clock: a Mover that is stepped by hand asks for the time alone.
type steppedClock struct {
	clock.Clock
	m *moving
}

func (c steppedClock) Now() time.Time { return c.m.now }

type movingNode struct {
	*secrets.Envelope
	mover *secrets.Mover
}

func newMoving(t *testing.T) *moving {
	m := &moving{t: t, ring: ring(t), path: filepath.Join(t.TempDir(), "key"), now: time.Date(2026, 12, 17, 8, 0, 0, 0, time.UTC)}
	open(t, m.path, true)
	return m
}

// node starts one, or starts it again. The first one seals anew.
func (m *moving) node(name string, isFirst bool) *movingNode {
	m.t.Helper()
	e := envelope(m.t, m.ring, open(m.t, m.path, false))
	join := persistence.Joining{Node: name}
	members, err := m.ring.ListMembers(m.t.Context())
	must(m.t, err)
	for _, other := range members {
		if other.Node == name {
			join.Replaces = other.Incarnation
		}
	}
	self := persistence.Holder{Node: name}
	self.Incarnation, err = m.ring.Join(m.t.Context(), join)
	must(m.t, err)
	return &movingNode{e, secrets.NewMover(secrets.MoverDeps{Keys: e, Store: m.ring, Clock: steppedClock{m: m}, Log: slog.New(slog.DiscardHandler),
		Self: func() persistence.Holder { return self }, IsMine: func() bool { return isFirst }})}
}

func (m *moving) put(e *secrets.Envelope, name string) {
	m.t.Helper()
	sealed, err := e.Seal([]byte("hunter2"), name)
	must(m.t, err)
	must(m.t, m.ring.Commit(m.t.Context(), persistence.Commit{Secrets: []persistence.SecretChange{{Name: name, Sealed: sealed}}}))
}

// read opens all that is stored, as it stands there.
func (m *moving) read(nodes ...*movingNode) (secretsRead int) {
	m.t.Helper()
	all, err := m.ring.ListSealed(m.t.Context(), persistence.SealedValue{}, 1000)
	must(m.t, err)
	for _, n := range nodes {
		for _, v := range all {
			if v.ID == secrets.DataKeys {
				continue
			}
			if plain, err := n.Open(v.Sealed, v.Context); err != nil || string(plain) != "hunter2" {
				m.t.Fatalf("%s: %q, %v", v.ID, plain, err)
			}
			secretsRead++
		}
	}
	return secretsRead
}

func (m *moving) phase(n *movingNode) persistence.KeyMove {
	m.t.Helper()
	move, err := n.DataKeys(m.t.Context())
	must(m.t, err)
	return move
}

func TestNewDataKeysReachEveryNodeBeforeAnythingIsSealedWithThem(t *testing.T) {
	m := newMoving(t)
	a, b := m.node("a", true), m.node("b", false)
	for i := range 250 { // more than a page
		m.put(a.Envelope, fmt.Sprintf("cluster/%d", i))
	}
	held, err := b.Seal([]byte("hunter2"), "in memory")
	must(t, err)
	before := m.phase(a).Key
	began, err := a.ChangeDataKeys(t.Context(), m.now)
	if err != nil || began.Key == before || began.Phase != persistence.KeysSpread {
		t.Fatalf("it begins with %+v after %s, %v", began, before, err)
	}
	if again, err := b.ChangeDataKeys(t.Context(), m.now); err != nil || again.Key != began.Key {
		t.Errorf("asked again it begins another one: %+v, %v", again, err)
	}
	for range 3 {
		must(t, a.mover.Step(t.Context()))
	}
	members, err := m.ring.ListMembers(t.Context())
	must(t, err)
	if move := m.phase(a); move.Phase != persistence.KeysSpread || !slices.Equal(move.Waits(members), []string{"b"}) {
		t.Fatalf("it did not wait for b: %+v", move)
	}
	m.put(a.Envelope, "cluster/late")

	must(t, b.mover.Step(t.Context()))
	must(t, a.mover.Step(t.Context())) // all seal with the new key from now on
	m.put(b.Envelope, "cluster/later") // b does not know that yet
	must(t, a.mover.Step(t.Context()))
	m.read(a, b)
	if move := m.phase(a); move.Phase != persistence.KeysReseal || move.Resealed != 252 {
		t.Fatalf("after the first pass: %+v", move)
	}
	m.put(b.Envelope, "cluster/last")
	must(t, b.mover.Step(t.Context()))
	for range 10 {
		m.now = m.now.Add(2 * time.Minute)
		must(t, a.mover.Step(t.Context()))
		m.read(a, b)
	}
	if move := m.phase(b); move.Phase != persistence.KeysRest || move.Key != began.Key || move.HeldBy != "" {
		t.Fatalf("at the end: %+v", move)
	}
	// What an actor has held in memory all the time it still reads, and writes anew.
	if plain, err := b.Open(b.Renew(held, "in memory"), "in memory"); err != nil || string(plain) != "hunter2" {
		t.Errorf("%q, %v", plain, err)
	}
	c := m.node("c", false)
	if n := m.read(c); n != 253 {
		t.Errorf("a node that starts now reads %d", n)
	}
	if _, err := c.Open(held, "in memory"); err == nil {
		t.Error("the old key was not dropped")
	}
}

// Whatever a process dies of in the middle, the next one goes on and nothing is lost.
func TestAChangeOfTheDataKeysThatIsKilledGoesOn(t *testing.T) {
	dies := errors.New("the process dies here")
	for _, method := range []string{"FindRingKey", "ReplaceRingKey", "ListSealed", "ReplaceSealed"} {
		for _, when := range []fault.When{fault.Before, fault.After} {
			t.Run(fmt.Sprint(method, when), func(t *testing.T) {
				m := newMoving(t)
				a := m.node("a", true)
				for i := range 5 {
					m.put(a.Envelope, fmt.Sprintf("cluster/%d", i))
				}
				began, err := a.ChangeDataKeys(t.Context(), m.now)
				must(t, err)
				deaths := 0
				for steps := 0; m.phase(a).Phase != persistence.KeysRest; steps++ {
					if steps == 100 {
						t.Fatalf("it does not end: %+v", m.phase(a))
					}
					if steps%8 < 4 { // else it never lives long enough to end
						m.ring.Add(fault.Rule{Method: method, Nth: 1 + steps%4, When: when, Err: dies})
					}
					err := a.mover.Step(t.Context())
					m.ring.Clear()
					if err != nil && !errors.Is(err, dies) {
						t.Fatal(err)
					}
					if err != nil {
						deaths++
						a = m.node("a", true)
					}
					m.read(a)
					m.now = m.now.Add(6 * time.Minute)
				}
				if deaths == 0 || m.phase(a).Key != began.Key || m.read(m.node("b", false)) != 5 {
					t.Errorf("%d deaths, then %+v", deaths, m.phase(a))
				}
			})
		}
	}
}

// Data keys that were wrapped for one key file alone shut out the nodes that did not
// have it yet.
func TestDataKeysDoNotChangeWhileTheKeyThatWrapsThemDoes(t *testing.T) {
	m := newMoving(t)
	a := m.node("a", true)
	m.put(a.Envelope, "cluster/a")
	_, err := a.Rotate(t.Context())
	must(t, err)
	if _, err := a.ChangeDataKeys(t.Context(), m.now); hcp.AsError(err).Reason != "key_moving" || hcp.AsError(err).Hint == "" {
		t.Fatalf("got %v", err)
	}
	_, err = a.Forget(t.Context())
	must(t, err)
	_, err = a.ChangeDataKeys(context.Background(), m.now)
	must(t, err)
	_, err = a.Rotate(t.Context())
	must(t, err)
	if err := a.mover.Step(t.Context()); hcp.AsError(err).Reason != "key_moving" || m.phase(a).HeldBy == "" {
		t.Fatalf("it went on: %v, %+v", err, m.phase(a))
	}
	_, err = a.Forget(t.Context())
	must(t, err)
	must(t, a.mover.Step(t.Context()))
	if move := m.phase(a); move.Phase != persistence.KeysReseal || move.HeldBy != "" {
		t.Errorf("then it does not: %+v", move)
	}
	m.read(a)
}
