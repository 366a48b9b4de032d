package node

import (
	"net/http"
	"path"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
)

// skipping is the real clock, which a test can set forward. Tests reach a deadline this way
// because a short step timeout would also expire the other steps on a busy machine.
type skipping struct {
	clock.Clock
	skipped atomic.Int64
	// trigger is the operation whose next request skips past the step's deadline.
	trigger atomic.Pointer[stepExpiry]
}

type stepExpiry struct {
	op    simapi.Op
	after time.Duration
}

func (c *skipping) Now() time.Time { return c.Clock.Now().Add(time.Duration(c.skipped.Load())) }

func (c *skipping) skip(d time.Duration) { c.skipped.Add(int64(d)) }

// watch wraps the simulator, so that the clock moves when the triggering request has arrived.
func (c *skipping) watch(sim http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if e := c.trigger.Load(); e != nil && path.Base(r.URL.Path) == string(e.op) && c.trigger.CompareAndSwap(e, nil) {
			c.skip(e.after)
		}
		sim.ServeHTTP(w, r)
	})
}

// hangPastDeadline makes the next n calls of op hang (0: all of them), and lets the step's
// deadline pass when the first one reaches the simulator. The node is restarted with a short
// call timeout; any other call that exceeds it is retried.
//
// A sweep that is running when the clock moves appears slow, which postpones the next one by a
// minute. A test that needs another sweep must request it or restart the node.
func (b *bundle) hangPastDeadline(op simapi.Op, n int) {
	b.t.Helper()
	b.callTimeout = 3 * time.Second
	b.restart()
	b.must(b.sim.Hang(b.t.Context(), op, n))
	b.clock.trigger.Store(&stepExpiry{op, b.jobs.StepTimeout})
}
