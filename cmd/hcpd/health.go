package main

import (
	"context"
	"io"

	"github.com/lotuscloud/hcp/internal/platform/observability"
)

// checkResults runs the checks of /readyz for the metrics.
func (a *admin) checkResults(ctx context.Context) (results []observability.Check) {
	ctx, cancel := context.WithTimeout(ctx, readinessTimeout)
	defer cancel()
	for _, c := range a.checks() {
		results = append(results, observability.Check{Name: c.name, IsRequired: !c.isLoose, IsPassing: c.ask(ctx) == nil})
	}
	return results
}

// status reads the system status for the metrics. It drops the subjects, whose number has no bound.
func (p *plane) status(ctx context.Context) (observability.Status, error) {
	status, leftovers, err := p.api.Status(ctx)
	if err != nil {
		p.log.Debug("failed to read the system status for the metrics", "err", err)
		return observability.Status{}, err
	}
	attention := map[observability.Problem]int{}
	for _, a := range status.Attention {
		attention[observability.Problem{Reason: a.Reason, Severity: string(a.Severity)}] += max(a.Count, 1)
	}
	samples, err := p.services.Measure(ctx)
	return observability.Status{Attention: attention, Leftovers: leftovers, Samples: append(samples, p.api.MeasureHealth()...)}, err
}

func droppedLogLines(stderr io.Writer) int64 {
	if o, ownsProcess := stderr.(*daemonOutput); ownsProcess {
		return o.Dropped()
	}
	return 0
}
