package main

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/vmmetrics"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/services/metering"
)

// startMeter also runs a disabled meter, which closes the open intervals and then does nothing.
func (p *plane) startMeter(_ context.Context, node outbox.Node) (stop func(), err error) {
	store, ok := p.store.(metering.Store)
	if !ok {
		return nil, fmt.Errorf("the store %T cannot record usage", p.store)
	}
	cfg := p.cfg.Metering
	meter := metering.New(metering.Config{Store: store, Tail: node.Tail, Clock: p.clock, Log: p.log, NewID: p.ids.New,
		Publish: p.node.PublishEvents, Traffic: p.readTraffic, Period: cfg.Period, Keep: cfg.Keep, Disabled: cfg.Disabled})
	return node.Follow(meter.Worker()), nil
}

func (p *plane) readTraffic(ctx context.Context, after hcp.ClusterID, yield func(metering.Reading)) (hcp.ClusterID, error) {
	return p.vmMetrics.Totals(ctx, after, func(t vmmetrics.Total) {
		yield(metering.Reading{VM: t.VM, Run: t.Run, At: t.At,
			Totals: map[hcp.Meter]int64{hcp.MeterNetworkReceivedBytes: t.ReceivedBytes, hcp.MeterNetworkSentBytes: t.SentBytes}})
	})
}
