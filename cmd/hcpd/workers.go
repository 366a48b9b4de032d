package main

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/internal/events/outbox"
)

// startWorkers starts what follows the event log. It runs before the API starts, which may use the workers.
func (p *plane) startWorkers(ctx context.Context) error {
	node := outbox.Node{Tail: outbox.NewTail(p.store), Clock: p.clock, Log: p.log, IsLeader: p.isFirst, WaitEvents: p.wakes.WaitEvents}
	for _, start := range []func(context.Context, outbox.Node) (stop func(), err error){
		p.startEventBus,
		p.startEventConsumers,
		p.startMeter,
		p.startProviderChecks,
		p.startNotifications,
		p.startNetSync,
		p.startBackupSchedules,
		p.startBackupKeeper,
	} {
		stop, err := start(ctx, node)
		if err != nil {
			return err
		}
		p.workers = append(p.workers, stop)
	}
	return nil
}

func (p *plane) stopWorkers() {
	for _, stop := range slices.Backward(p.workers) {
		stop()
	}
	p.workers = nil
}
