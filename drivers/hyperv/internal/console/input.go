package console

import (
	"context"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/internal/rfbserver"
)

const (
	// maxQueuedEvents has room for a pasted text. When the queue is full, the client waits.
	maxQueuedEvents = 8192
	// batchPause spaces the keys of two batches as the script spaces those within one.
	batchPause = 20 * time.Millisecond
	// maxAttempts bounds how often input that was not sent is tried.
	maxAttempts = 6
)

// forward sends the events in order until ctx ends or input may have been lost. It never repeats input
// that may have arrived. It does not continue without it either, because a command with a gap in it could
// do something else than the user typed.
func (s *screen) forward(ctx context.Context, d *devices, events <-chan rfbserver.Event) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case e := <-events:
			d.add(e)
		}
		for len(events) > 0 && !d.full() {
			d.add(<-events)
		}
		if len(d.steps) == 0 {
			continue
		}
		switch err := s.send(ctx, d.steps); {
		case err == nil:
			d.sent()
		case errors.Is(err, ErrDeclined):
			for len(events) > 0 {
				<-events
			}
			d.releaseAll() // The releases start the next batch.
		default:
			return err
		}
		select {
		case s.gotInput <- struct{}{}:
		default:
		}
		s.hub.pause(ctx, batchPause, nil)
	}
}

// send delivers one batch, and follows the VM if it has moved.
func (s *screen) send(ctx context.Context, steps []Step) error {
	for attempt := 1; ; attempt++ {
		err := s.inputGate.do(ctx, func(context.Context) error {
			vm := *s.vm.Load()
			return s.hub.gate(vm.Host(), true).do(ctx, func(ctx context.Context) error { return vm.Send(ctx, steps) })
		})
		if !errors.Is(err, ErrNotSent) || attempt == maxAttempts || s.ctx.Err() != nil {
			return err
		}
		s.hub.pause(ctx, minPause<<(attempt-1), nil)
		if err := s.relocate(ctx); hcp.IsCode(err, hcp.CodeConflict) {
			return err
		}
	}
}
