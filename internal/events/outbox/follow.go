package outbox

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/worker"
)

// Node is what the workers of one node share.
type Node struct {
	Tail  *Tail
	Clock clock.Clock
	Log   *slog.Logger
	// IsLeader reports whether this node runs the workers. Two nodes can briefly both believe so, so a worker must
	// fence its writes.
	IsLeader func() bool
	// WaitEvents returns a channel with a hint whenever events may have been published, and a function to release it.
	WaitEvents func() (<-chan struct{}, func())
}

// stepTimeout bounds one step.
const stepTimeout = 30 * time.Second

// Follow runs a worker whenever this node is the leader, and wakes it for new events. stop cancels the current step and
// waits for it.
func (n Node) Follow(w worker.Worker) (stop func()) {
	hints, release := n.WaitEvents()
	w.IsLeader, w.Wake, w.Timeout = n.IsLeader, hints, cmp.Or(w.Timeout, stepTimeout)
	stopWorker := w.Start(n.Clock, n.Log)
	return func() {
		stopWorker()
		release()
	}
}
