package worker_test

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/worker"
)

// AR3: the one loop of all background work. Each case counts the steps after the start, after a wake, and after a tick.
func TestWhenAWorkerRuns(t *testing.T) {
	for name, c := range map[string]struct {
		worker worker.Worker
		err    error
		want   [3]int64
	}{
		"on every node": {want: [3]int64{1, 2, 3}},
		"delayed":       {worker: worker.Worker{IsDelayed: true}, want: [3]int64{0, 1, 2}},
		"gathering":     {worker: worker.Worker{Gather: 40 * time.Second}, want: [3]int64{1, 1, 2}},
		"failing":       {worker: worker.Worker{Failure: "failed"}, err: errors.New("down"), want: [3]int64{1, 1, 2}},
		"on the leader": {worker: worker.Worker{IsLeader: func() bool { return true }}, want: [3]int64{1, 2, 3}},
		"on a follower": {worker: worker.Worker{IsLeader: func() bool { return false }}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var steps atomic.Int64
				w, wake := c.worker, make(chan struct{}, 1)
				w.Every, w.Wake = time.Minute, wake
				w.Step = func(context.Context) (bool, error) {
					steps.Add(1)
					return false, c.err
				}
				defer w.Start(clock.Real(), slog.New(slog.DiscardHandler))()
				for i, event := range []func(){func() {}, func() { wake <- struct{}{} }, func() { time.Sleep(time.Minute) }} {
					event()
					synctest.Wait()
					if got := steps.Load(); got != c.want[i] {
						t.Errorf("%d steps after event %d, want %d", got, i, c.want[i])
					}
				}
			})
		})
	}
}

func TestStopCancelsTheStepAndWaitsForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hasEnded bool
		stop := worker.Worker{Every: time.Minute, Step: worker.Do(func(ctx context.Context) {
			<-ctx.Done()
			hasEnded = true
		})}.Start(clock.Real(), nil)
		synctest.Wait()
		stop()
		if !hasEnded {
			t.Error("stop returned before the step")
		}
		stop()
	})
}
