package fairqueue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

var (
	alice = Caller{Org: "a", Project: "a1", Principal: "alice"}
	bob   = Caller{Org: "b", Project: "b1", Principal: "bob"}
)

func newQueue(share, perOrg, total, backlog int) *Queue {
	return NewQueue(QueueConfig{Share: share, PerOrg: perOrg, Total: total, Backlog: NewPool(backlog, 10), MaxWait: 5 * time.Second, Clock: clock.Real()})
}

type attempt struct {
	release func()
	err     error
}

// try returns once the request runs, waits or is refused.
func try(ctx context.Context, q *Queue, c Caller) *attempt {
	a := &attempt{}
	go func() { a.release, a.err = q.Acquire(ctx, c) }()
	synctest.Wait()
	return a
}

// CP11: a tenant's filtered lists took every reader of the store.
func TestEachScopeLeavesSlotsToTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(1, 2, 3, 100)
		for _, step := range []struct {
			caller Caller
			runs   bool
		}{
			{alice, true},
			{Caller{Org: "c", Project: "c1", Principal: "alice"}, false},
			{Caller{Org: "a", Project: "a1", Principal: "colleague"}, false},
			{Caller{Org: "a", Project: "a2", Principal: "second"}, true},
			{Caller{Org: "a", Project: "a3", Principal: "third"}, false},
			{bob, true},
			{Caller{Org: "d", Project: "d1", Principal: "dave"}, false},
			{Caller{Principal: "alice", IsOperator: true}, true},
		} {
			if a := try(t.Context(), q, step.caller); a.err != nil || (a.release != nil) != step.runs {
				t.Errorf("%+v: runs is %v, want %v; error %v", step.caller, a.release != nil, step.runs, a.err)
			}
		}
	})
}

// CP11: an organization gets one turn per round, however many projects and principals it uses.
func TestWaitingRequestsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(1, 1, 1, 100)
		first := try(t.Context(), q, alice)
		callers := []Caller{alice, alice, {Org: "a", Project: "a1", Principal: "carol"}, {Org: "a", Project: "a2", Principal: "dave"}, bob, bob}
		var order []string
		for _, c := range callers {
			go func() {
				release, _ := q.Acquire(t.Context(), c)
				order = append(order, c.Principal)
				release()
			}()
			synctest.Wait()
		}
		first.release()
		synctest.Wait()
		if want := []string{"bob", "dave", "bob", "carol", "alice", "alice"}; !slices.Equal(order, want) {
			t.Errorf("the order is %v, want %v", order, want)
		}
		if len(q.usage)+len(q.waiting) != 0 {
			t.Errorf("an empty queue keeps %v and %v", q.usage, q.waiting)
		}
	})
}

func TestAFullBacklogRefusesOnlyItsHeavyUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(1, 1, 1, 20)
		ctx, cancel := context.WithCancel(t.Context())
		for range 19 {
			if a := try(ctx, q, alice); a.err != nil {
				t.Fatal(a.err)
			}
		}
		if a := try(ctx, q, alice); scopeOf(a.err) != Principal {
			t.Errorf("past the backlog: %v", a.err)
		}
		other := try(ctx, q, bob)
		if other.err != nil {
			t.Errorf("another tenant: %v", other.err)
		}
		cancel()
		synctest.Wait()
		if !errors.Is(other.err, context.Canceled) || len(q.waiting) != 0 || q.cfg.Backlog.used != 0 {
			t.Errorf("after cancelling: %v, with %d callers waiting", other.err, len(q.waiting))
		}
	})
}

func TestOnlyAMovingQueueRefusesAfterMaxWait(t *testing.T) {
	for isMoving, want := range map[bool]error{true: &LimitError{Principal}, false: context.DeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			q := newQueue(1, 1, 1, 100)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			first, _, last := try(ctx, q, alice), try(ctx, q, alice), try(ctx, q, alice)
			if isMoving {
				first.release()
			}
			<-ctx.Done()
			synctest.Wait()
			if fmt.Sprint(last.err) != want.Error() {
				t.Errorf("moving: %v; got %v, want %v", isMoving, last.err, want)
			}
		})
	}
}
