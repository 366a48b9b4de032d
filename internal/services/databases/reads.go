package databases

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// Metrics is the result of the read metrics.
type Metrics struct {
	Samples []Sample `json:"metrics,omitempty" doc:"The metrics of each member that reports"`
}

// Sample is the value of one metric.
type Sample struct {
	Member string `json:"member" doc:"The member's name"`
	Name   string `json:"name" doc:"The metric"`
	Value  int64  `json:"value" doc:"Its value"`
	At     string `json:"reported_at" doc:"When the member reported it"`
}

func readMetrics(ctx context.Context, d Database, see kind.Sight) (metrics Metrics, _ error) {
	view, err := servicevms.Look(ctx, see.Store, d.ID, see.Now)
	for _, m := range view.Members {
		for _, name := range slices.Sorted(maps.Keys(m.Metrics)) {
			if m.IsHeard() {
				metrics.Samples = append(metrics.Samples, Sample{m.Name, name, m.Metrics[name], formatTime(m.ReportedAt)})
			}
		}
	}
	return metrics, err
}
