package agent

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const (
	observeTimeout = 5 * time.Second
	steadySkips    = 2
)

// observe alone renews the virtual IPs, so they expire if the role hangs.
func (a *agent) observe(ctx context.Context) {
	a.mu.Lock()
	role, before := a.role, a.observed
	a.mu.Unlock()

	// Reading these first keeps a new generation from being reported with the status of the one before.
	applied, hasTried := a.store.get().applied(), a.hasTried.Load()
	if a.skips > 0 && applied == before.Applied {
		a.skips--
		return
	}
	a.skips = 0
	var seen Observation
	if role != nil {
		limited, cancel := context.WithTimeout(ctx, observeTimeout)
		defer cancel()
		seen = role.Observe(limited)
	}
	if ctx.Err() != nil {
		return
	}
	if hasTried || len(seen.VirtualIPs) > 0 {
		err := a.System.Hold(seen.VirtualIPs)
		a.failures.record(holding, err)
		seen.IsReady = seen.IsReady && err == nil
	}
	if seen.IsSteady {
		a.skips = steadySkips
	}
	seen.Applied = applied
	seen.Conditions = slices.Concat(seen.Conditions, a.failures.conditions())

	a.mu.Lock()
	a.observed = seen.Report
	a.mu.Unlock()
	if isNews(before, seen.Report) {
		a.syncNow.raise()
	}
}

func isNews(before, now protocol.Report) bool {
	now.Metrics, now.Log = before.Metrics, before.Log
	return !reflect.DeepEqual(before, now)
}

// report completes the last observation, and keeps it within the limits of the protocol.
func (a *agent) report() protocol.Report {
	a.mu.Lock()
	r := a.observed
	a.mu.Unlock()
	s := a.store.get()
	r.Received, r.Rejection = s.Received, clip(s.Rejection)
	if s.Wanted != nil {
		r.AllowedCIDRs = s.Wanted.Network.AllowedCIDRs
	}

	metrics := a.System.Metrics()
	maps.Copy(metrics, r.Metrics)
	r.Metrics = metrics
	r.Conditions = slices.Clone(r.Conditions)
	for i, c := range r.Conditions {
		r.Conditions[i].Message = clip(c.Message)
	}
	r.Log = slices.Clone(r.Log[max(0, len(r.Log)-protocol.MaxLogLines):])
	for i, line := range r.Log {
		r.Log[i] = clip(line)
	}
	return r
}

func clip(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), protocol.MaxTextBytes)], "")
}
