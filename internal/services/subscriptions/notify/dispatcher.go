package notify

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	pollEvery       = time.Second
	checkpointEvery = time.Minute
	pruneEvery      = time.Hour
	// staleAfter is the gap between two steps after which another node may have led for long.
	staleAfter = time.Minute
)

// Follow delivers notifications whenever the node is the leader. stop cancels the attempts in progress, which the next
// leader repeats.
func (s *Service) Follow(node outbox.Node) (stop func()) {
	d := &dispatcher{s: s, node: node}
	stopSteps := node.Follow(worker.Worker{
		Failure: "failed to dispatch notifications",
		Step:    d.step,
		Gather:  20 * time.Millisecond,
		Every:   pollEvery,
	})
	return func() {
		stopSteps()
		d.reset()
	}
}

// dispatcher follows the event log for a scheduler, and does the periodic work. Only one goroutine uses it.
type dispatcher struct {
	s    *Service
	node outbox.Node

	scheduler  *scheduler // It is nil while there are no subscriptions.
	generation string
	saved      int64 // the position of the last checkpoint

	// These are on the monotonic clock.
	lastStep, nextLoad, nextCheckpoint, nextPrune time.Duration
}

func (d *dispatcher) step(ctx context.Context) (more bool, err error) {
	now := d.s.Clock.Mono()
	if now-d.lastStep > staleAfter || d.scheduler != nil && d.scheduler.isEmpty() {
		d.reset()
	}
	d.lastStep = now
	if isDue(&d.nextPrune, now, pruneEvery) {
		if err := d.s.prune(ctx); err != nil {
			return false, err
		}
	}
	if d.scheduler == nil && !isDue(&d.nextLoad, now, pollEvery/2) {
		return false, nil
	}
	if isObserving, err := persistence.IsObserving(ctx, d.s.Store); err != nil {
		return false, err
	} else if isObserving {
		d.reset()
		return false, nil
	}
	if d.scheduler == nil {
		if err := d.load(ctx); d.scheduler == nil {
			return false, err
		}
	}
	events, err := d.node.Tail.After(ctx, d.scheduler.head)
	isExpired := hcp.IsCode(err, hcp.CodeCursorExpired)
	if err != nil && !isExpired {
		return false, err
	}
	generation, err := d.s.Store.Generation(ctx)
	if err != nil {
		return false, err
	}
	if isExpired || generation != d.generation {
		d.reset()
		return true, nil
	}
	d.scheduler.advance(events)
	if d.scheduler.head != d.saved && isDue(&d.nextCheckpoint, now, checkpointEvery) {
		if err := d.s.saveCheckpoint(ctx, d.scheduler.checkpoint()); err != nil {
			return false, err
		}
		d.saved = d.scheduler.head
	}
	return len(events) == outbox.Batch, nil
}

func isDue(next *time.Duration, now, every time.Duration) bool {
	if now < *next {
		return false
	}
	*next = now + every
	return true
}

// load starts a scheduler if there are subscriptions.
func (d *dispatcher) load(ctx context.Context) (err error) {
	if d.generation, err = d.s.Store.Generation(ctx); err != nil {
		return err
	}
	// The head is read first: a subscription is then either listed, or created by an event after the head.
	head, err := d.s.Store.LastPosition(ctx)
	if err != nil {
		return err
	}
	saved, err := readCheckpoint(ctx, d.s.Store)
	if err != nil {
		return err
	}
	ids, err := d.s.log.SubscriptionIDs(ctx)
	if err != nil || len(ids) == 0 {
		return err
	}
	d.scheduler, d.saved = newScheduler(d.s, d.node.IsLeader, head), saved.value.Position
	d.nextCheckpoint = d.s.Clock.Mono() + checkpointEvery
	for _, id := range ids {
		d.scheduler.add(id, saved.value.cursor(id))
	}
	return nil
}

// reset forgets all that is in memory.
func (d *dispatcher) reset() {
	if d.scheduler != nil {
		d.scheduler.stop()
		d.scheduler, d.nextLoad = nil, 0
	}
}
