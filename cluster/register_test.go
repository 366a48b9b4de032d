package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// The time that a node hears each second is the store's of that moment, and not that of some
// renewal.
func TestANodeHearsTheTimeOfTheStore(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b")
		l.after(10 * time.Second)
		if late := time.Since(*l.heard.Load()); late < 0 || late > DefaultPolicy().Heartbeat {
			t.Errorf("what was heard last is %v late", late)
		}
	})
}

func TestAKilledNodeThatIsMissedIsEvictedWithinTwoSeconds(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		l.mustSee("a", "a", "b", "c")
		l.kill("b")
		l.nodes["a"].Doubt("b") // a caller of a's saw no responders
		took := l.until("the others take over", 2*time.Second, func() bool { return l.sees("a", "a", "c") && l.sees("c", "a", "c") })
		if took < 400*time.Millisecond {
			t.Errorf("it was evicted %s after its last renewal: a live process may be that late", took)
		}
		if l.store.why("b") != persistence.GoneEvicted {
			t.Errorf("it is gone as %s", l.store.why("b"))
		}
	})
}

func TestAKilledNodeThatNobodyMissesGoesWhenItsLeaseEnds(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		l.kill("b")
		l.until("the others take over", 3300*time.Millisecond, func() bool { return l.sees("a", "a", "c") && l.sees("c", "a", "c") })
		if l.store.why("b") != persistence.GoneExpired {
			t.Errorf("it is gone as %s", l.store.why("b"))
		}
	})
}

func TestALiveNodeIsNotEvictedHoweverOftenItIsDoubted(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		for _, n := range []string{"a", "c"} {
			l.mesh.cut("b", n, true) // its own NATS has restarted: nobody finds it
		}
		for range 150 { // for less than it takes to be deaf
			l.nodes["a"].Doubt("b")
			l.after(10 * time.Millisecond)
		}
		l.mustSee("a", "a", "b", "c")
	})
}

func TestASilentNodeIsNoDeadNode(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		l.mesh.freeze("b")
		l.store.set(func() { l.store.cut["b"] = true })
		l.nodes["a"].Doubt("b")
		l.after(1900 * time.Millisecond)
		l.mustSee("a", "a", "b", "c") // a timeout proves nothing; its lease does
		l.until("its lease ends", 1500*time.Millisecond, func() bool { return l.sees("a", "a", "c") })
	})
}

func TestANodeCutFromTheStoreAcceptsNothingAndComesBackAsAnother(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		b := l.nodes["b"]
		was := b.Self().Incarnation
		l.store.set(func() { l.store.cut["b"] = true })
		l.until("it refuses", 2100*time.Millisecond, func() bool { return b.MayAct() != nil })
		if reason := hcp.AsError(b.MayAct()).Reason; reason != "store_gate" && reason != "no_lease" {
			t.Errorf("it refuses with %s", reason)
		}
		l.until("the others take over", 2*time.Second, func() bool { return l.sees("a", "a", "c") })
		if b.MayAct() == nil {
			t.Error("it may act while another owns its share")
		}
		l.store.set(func() { l.store.cut["b"] = false })
		l.until("it is back", 3*time.Second, func() bool { return b.MayAct() == nil && l.sees("a", "a", "b", "c") })
		if now := b.Self().Incarnation; now <= was {
			t.Errorf("it came back as incarnation %d after %d", now, was)
		}
	})
}

func TestAnOutageOfTheStoreForAllMovesNobody(t *testing.T) {
	// Nine healthy members were thrown out after five outages longer than the TTL.
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		was := map[string]int64{}
		for n, r := range l.nodes {
			was[n] = r.Self().Incarnation
		}
		l.store.set(func() { l.store.down = true })
		l.after(7 * time.Second)
		for n, r := range l.nodes {
			if r.MayAct() == nil {
				t.Errorf("%s may act without the store", n)
			}
			l.mustSee(n, "a", "b", "c")
		}
		l.store.set(func() { l.store.down = false })
		l.until("all accept again", 200*time.Millisecond, func() bool {
			return l.nodes["a"].MayAct() == nil && l.nodes["b"].MayAct() == nil && l.nodes["c"].MayAct() == nil
		})
		l.after(5 * time.Second)
		for n, r := range l.nodes {
			if r.Self().Incarnation != was[n] {
				t.Errorf("%s was thrown out", n)
			}
		}
	})
}

func TestADeafNodeTurnsUnreadyThenStepsAsideThenComesBack(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		l.mesh.cut("a", "b", true)
		l.mesh.cut("a", "c", true)
		a := l.nodes["a"]
		l.until("the smaller side is unready", 3*time.Second, func() bool { return a.Ready() != nil })
		if a.MayAct() != nil {
			t.Error("it stopped before it stepped aside")
		}
		took := l.until("the larger side takes over", 5*time.Second, func() bool { return l.sees("b", "b", "c") && l.sees("c", "b", "c") })
		if l.store.why("a") != persistence.GoneDeaf {
			t.Errorf("after %s it is gone as %q", took, l.store.why("a"))
		}
		l.until("it does not act", 1100*time.Millisecond, func() bool { return a.MayAct() != nil })
		l.after(20 * time.Second)
		l.mustSee("b", "b", "c") // it does not come back while it hears nobody
		l.mesh.cut("a", "b", false)
		l.until("it is back", 2*time.Second, func() bool { return a.Ready() == nil && l.sees("b", "a", "b", "c") })
	})
}

func TestWhenNobodyHearsAnybodyAllStay(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		for _, p := range [][2]string{{"a", "b"}, {"a", "c"}, {"b", "c"}} {
			l.mesh.cut(p[0], p[1], true)
		}
		l.after(20 * time.Second)
		for n := range l.nodes {
			l.mustSee(n, "a", "b", "c")
		}
	})
}

func TestOneCutLinkOfThreeMovesNobody(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b", "c")
		l.mesh.cut("a", "b", true)
		for range 200 {
			l.nodes["a"].Doubt("b")
			l.after(100 * time.Millisecond)
		}
		for n, r := range l.nodes {
			l.mustSee(n, "a", "b", "c")
			if err := r.Ready(); err != nil {
				t.Errorf("%s: %v", n, err)
			}
		}
	})
}

func TestANameIsOneProcess(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b")
		if err := l.start("a"); !hcp.IsCode(err, hcp.CodeConflict) {
			t.Fatalf("a second process named a: %v", err)
		}
		l.mustSee("b", "a", "b")
		was := l.nodes["a"].Self().Incarnation
		l.kill("a")
		began := time.Now()
		l.startAll("a") // it restarts at once, before anybody has missed it
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("a restarted process waited %s for its own row", took)
		}
		if l.nodes["a"].Self().Incarnation <= was {
			t.Error("it came back as the one it was")
		}
		l.until("the other knows it as new", 500*time.Millisecond, func() bool {
			return l.nodes["b"].Incarnation("a") == l.nodes["a"].Self().Incarnation
		})
	})
}

func TestANodeStartsOnASlowStore(t *testing.T) {
	inLab(t, func(l *lab) {
		l.store.set(func() { l.store.late = joinTries })
		if err := l.start("a"); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v, want the last timeout", err)
		}
		l.store.set(func() { l.store.late = 2 })
		l.startAll("a")
		l.mustSee("a", "a")
	})
}

func TestANodeThatLeavesIsGoneAtOnce(t *testing.T) {
	inLab(t, func(l *lab) {
		l.startAll("a", "b")
		l.stop("a")
		l.until("the other owns all", 100*time.Millisecond, func() bool { return l.sees("b", "b") })
		if l.store.why("a") != persistence.GoneLeft {
			t.Errorf("it is gone as %q", l.store.why("a"))
		}
	})
}
