package background_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/background"
)

// worker counts the runs of work that lasts until it is released or cancelled, and then takes a second to end.
type worker struct {
	started, running chan struct{}
	release          chan struct{}
}

func newWorker() worker {
	return worker{make(chan struct{}, 9), make(chan struct{}, 9), make(chan struct{})}
}

func (w worker) work(ctx context.Context, progress func(int)) (string, error) {
	w.started <- struct{}{}
	w.running <- struct{}{}
	progress(40)
	select {
	case <-w.release:
	case <-ctx.Done():
	}
	time.Sleep(time.Second)
	<-w.running
	return "result", ctx.Err()
}

func (w worker) want(t *testing.T, started, running int) {
	t.Helper()
	if synctest.Wait(); len(w.started) != started || len(w.running) != running {
		t.Fatalf("%d started and %d run, want %d and %d", len(w.started), len(w.running), started, running)
	}
}

func TestAPolledTaskRunsOnceAndOthersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks, w := background.New(clock.Real(), 1), newWorker()
		tasks.Poll("a", "a", "1", w.work)
		for range 5 {
			time.Sleep(background.Lease / 2)
			if a, b := tasks.Poll("a", "a", "1", w.work), tasks.Poll("b", "b", "1", w.work); a != (background.State{Percent: 40}) || b != (background.State{}) {
				t.Fatalf("the tasks are at %+v and %+v", a, b)
			}
		}
		w.want(t, 1, 1)
		close(w.release)
		time.Sleep(3 * time.Second)
		if got := tasks.Poll("b", "b", "1", w.work); !got.IsOver || got.Result != "result" || got.Err != nil {
			t.Errorf("the task is at %+v", got)
		}
		w.want(t, 2, 0)
	})
}

func TestATaskEndsBeforeTheNextAttemptAndWithoutPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks, w := background.New(clock.Real(), 2), newWorker()
		tasks.Poll("a", "a", "1", w.work)
		w.want(t, 1, 1)
		if tasks.Poll("a", "a", "2", w.work); tasks.Stop("a") {
			t.Error("a task that is still ending counts as stopped")
		}
		w.want(t, 1, 1)
		time.Sleep(2 * time.Second)
		tasks.Poll("a", "a", "2", w.work)
		w.want(t, 2, 1)
		time.Sleep(background.Lease + 2*time.Second)
		w.want(t, 2, 0)

		// A step that was only held up starts over, and does not get the cancellation as its result.
		if got := tasks.Poll("a", "a", "2", w.work); got.IsOver {
			t.Errorf("the task is at %+v", got)
		}
		w.want(t, 3, 1)
		tasks.Stop("a")
		time.Sleep(2 * time.Second)
	})
}

func TestAGroupTakesOnlyOneSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks, w := background.New(clock.Real(), 2), newWorker()
		for _, owner := range []string{"a", "b", "c"} {
			tasks.Poll("busy", owner, "1", w.work)
		}
		w.want(t, 1, 1)
		tasks.Poll("other", "d", "1", w.work)
		w.want(t, 2, 2)
		close(w.release)
		time.Sleep(4 * time.Second)
		w.want(t, 4, 0)
	})
}
