package main

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/worker"
)

// startWorkers starts what follows the event log. It runs before the API starts, which may use the workers.
func (p *plane) startWorkers(ctx context.Context) error {
	node := outbox.Node{Tail: outbox.NewTail(p.store), Clock: p.clock, Log: p.log, IsLeader: p.isFirst, WaitEvents: p.wakes.WaitEvents}
	for _, start := range []func(context.Context, outbox.Node) (stop func(), err error){
		p.startEventBus,
		p.startEventConsumers,
	} {
		stop, err := start(ctx, node)
		if err != nil {
			return err
		}
		p.workers = append(p.workers, stop)
	}
	checkProviders := service.OnLeader(p.cfg.ProbeInterval, "failed to check the providers", p.checkBackends)
	for _, start := range slices.Concat([]service.StartWorker{checkProviders, p.startSync}, p.services.Workers) {
		p.workers = append(p.workers, start(node))
	}
	p.workers = append(p.workers, p.startSelfBackup())
	return nil
}

func (p *plane) checkBackends(ctx context.Context) (more bool, err error) {
	return false, p.backends.CheckAll(ctx, p.ids.New)
}

// startSync keeps the providers in line with the store.
func (p *plane) startSync(node outbox.Node) (stop func()) {
	return p.syncer.Follow(node, netsync.Config{
		DriftInterval: p.cfg.DriftInterval,
		ProbeInterval: p.cfg.ProbeInterval,
		RemoveOrphans: p.cfg.RemoveOrphans,
		NewID:         p.ids.New,
		Publish:       p.node.PublishEvents,
		Metrics:       p.observer,
	})
}

func (p *plane) stopWorkers() {
	for _, stop := range slices.Backward(p.workers) {
		stop()
	}
	p.workers = nil
}

// startHealthSurvey needs the API, whose areas know the conditions that are not stored.
func (p *plane) startHealthSurvey() (stop func()) {
	step := func(ctx context.Context) (more bool, _ error) {
		hasChanges, err := p.api.SurveyHealth(ctx)
		if hasChanges {
			p.node.PublishEvents()
		}
		return false, err
	}
	return worker.Worker{
		Step: step, Failure: "failed to survey the health of the resources",
		Every: 5 * time.Second, Timeout: 2 * time.Minute, IsDelayed: true, IsLeader: p.isFirst,
	}.Start(p.clock, p.log)
}
