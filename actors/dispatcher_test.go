package actors

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestDispatcherReusesWorkersAndNeverQueues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // It fails if a worker outlives close.
		var d dispatcher
		defer d.close()
		for _, mailboxes := range []int{3 * maxIdleWorkers, maxIdleWorkers} {
			var running atomic.Int64
			release := make(chan struct{})
			for range mailboxes {
				d.Schedule(func() { running.Add(1); <-release })
			}
			synctest.Wait()
			if int(running.Load()) != mailboxes || len(d.idle) != 0 {
				t.Errorf("%d of %d mailboxes run beside %d idle workers", running.Load(), mailboxes, len(d.idle))
			}
			close(release)
			synctest.Wait()
			if len(d.idle) != maxIdleWorkers {
				t.Errorf("%d workers are kept", len(d.idle))
			}
		}
	})
}
