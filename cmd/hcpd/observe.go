package main

import (
	"context"
	"io"
	"os"
	"time"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/internal/platform/observability"
	"github.com/lotuscloud/hcp/internal/services"
)

// openObserver makes what counts and traces. Traces go nowhere unless the configuration or
// the standard OTEL_ variables name a place.
func (p *plane) openObserver(ctx context.Context) (err error) {
	p.tracer, err = observability.OpenTracer(ctx, observability.TraceConfig{
		File: p.cfg.TraceFile, Node: p.cfg.Node, Version: programVersion(), Getenv: os.Getenv, Log: p.log,
	})
	if err != nil {
		return err
	}
	p.observer = observability.NewObserver(programVersion(), p.tracer, services.Metrics()...)
	for _, k := range p.kinds {
		p.observer.InitJobKinds(k.JobKinds())
	}
	return nil
}

// checkTracing reports the problems in the OTEL_ variables that a start would report. It sends nothing.
func checkTracing(cfg config.Config, stderr io.Writer) error {
	if cfg.LogFormat, cfg.LogLevel = "text", "warn"; cfg.TraceFile != "" {
		cfg.TraceFile = os.DevNull
	}
	p := &plane{cfg: cfg, log: logger(cfg, stderr)}
	if err := p.openObserver(context.Background()); err != nil {
		return err
	}
	return p.tracer.Close(context.Background())
}

// closeTracer exports what is left. That a collector is away keeps no node from stopping.
func (p *plane) closeTracer(ctx context.Context) {
	if err := p.tracer.Close(ctx); err != nil {
		p.log.Warn("failed to export the remaining traces at shutdown", "err", err)
	}
}

// sources are what the metrics read when somebody asks for them.
func (p *plane) sources(admin *admin, stderr io.Writer) observability.Sources {
	return observability.Sources{
		Store: p.store, Clock: p.clock,
		Actors: func() map[string]observability.Actors {
			vms, clusters := p.node.Counts()
			return map[string]observability.Actors{"vm": counts(vms), "cluster": counts(clusters), "resource": counts(p.node.ResourceCounts())}
		},
		Governed: func() map[hcp.ClusterID]observability.Governor {
			out := map[hcp.ClusterID]observability.Governor{}
			for id, f := range p.node.Governed() {
				out[id] = observability.Governor(f)
			}
			return out
		},
		Consoles:        p.api.OpenConsoles,
		Members:         func() int { return len(p.members.Nodes()) },
		Checks:          admin.checkResults,
		EventBus:        p.eventBusMetrics,
		Status:          p.status,
		DroppedLogLines: func() int64 { return droppedLogLines(stderr) },
		Certificate: func() time.Time {
			if p.cert == nil {
				return time.Time{}
			}
			return p.cert.until()
		},
	}
}

func counts(c actors.Counts) observability.Actors { return observability.Actors(c) }
