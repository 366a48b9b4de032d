package main

import (
	"context"

	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/events/outbox"
)

func (p *plane) startNetSync(_ context.Context, node outbox.Node) (stop func(), err error) {
	return p.syncer.Follow(node, netsync.Config{DriftInterval: p.cfg.DriftInterval, ProbeInterval: p.cfg.ProbeInterval, RemoveOrphans: p.cfg.RemoveOrphans,
		NewID: p.ids.New, Publish: p.node.PublishEvents, Metrics: p.observer}), nil
}
