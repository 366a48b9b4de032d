//go:build linux

package gateway

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/services/containers/fleet"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

const (
	shipEvery, metricsEvery = 500 * time.Millisecond, 10 * time.Second
	// An app's lines wait for hcpd up to this size. It is the most that one call has, so that its JSON stays within the limit.
	maxBufferedBytes = 128 << 10
	// lineOverhead stands for the fields of a line besides its text.
	lineOverhead = 20
)

// shipper buffers the log lines of all apps.
type shipper struct {
	mu      sync.Mutex
	buffers map[string]*buffer // by the ID of the app
}

type buffer struct {
	lines          []workload.Line
	bytes, dropped int
}

// add drops the oldest lines of an app that logs too fast.
func (s *shipper) add(appID string, line workload.Line) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buffers == nil {
		s.buffers = map[string]*buffer{}
	}
	if s.buffers[appID] == nil {
		s.buffers[appID] = &buffer{}
	}
	b := s.buffers[appID]
	b.lines, b.bytes = append(b.lines, line), b.bytes+len(line.Text)+lineOverhead
	for b.bytes > maxBufferedBytes || len(b.lines) >= workload.KeptLines { // The notice of a drop needs one line.
		b.bytes -= len(b.lines[0].Text) + lineOverhead
		b.lines = b.lines[1:]
		b.dropped++
	}
}

// take empties the buffers.
func (s *shipper) take() map[string][]workload.Line {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string][]workload.Line{}
	for id, b := range s.buffers {
		if b.dropped > 0 {
			all[id] = []workload.Line{{Time: b.lines[0].Time, Text: fmt.Sprint(b.dropped, " lines were dropped, because HCP could not keep up")}}
		}
		all[id] = append(all[id], b.lines...)
	}
	s.buffers = nil
	return all
}

// ship sends each app's lines as they come, and all metrics at an interval. While hcpd is down, new lines stay in the buffers.
func (r *role) ship(ctx context.Context) {
	var unsent map[string][]workload.Line
	for measuredAt := -metricsEvery; ctx.Err() == nil; fleet.Pause(ctx, r.clk, shipEvery, nil) {
		if len(unsent) == 0 {
			unsent = r.shipper.take()
		}
		for id, lines := range unsent {
			if r.call(ctx, workload.CallTelemetry, map[string]workload.Telemetry{id: {Lines: lines}}, nil) != nil {
				break
			}
			delete(unsent, id)
		}
		if inForce := r.inForce.Load(); inForce != nil && len(inForce.apps) > 0 && r.isActive.Load() && r.clk.Mono()-measuredAt >= metricsEvery {
			all := map[string]workload.Telemetry{}
			for id, app := range inForce.apps {
				all[id] = workload.Telemetry{Metrics: app.Activator.Metrics()}
			}
			_ = r.call(ctx, workload.CallTelemetry, all, nil) // Old metrics show as unknown.
			measuredAt = r.clk.Mono()
		}
	}
}
