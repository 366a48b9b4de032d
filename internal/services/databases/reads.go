package databases

import (
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// Logs is the result of the read logs.
type Logs struct {
	Lines []LogLine `json:"logs,omitempty" doc:"The last 100 lines of each member, as of its last report"`
}

// LogLine is a line that an engine has logged.
type LogLine struct {
	Member string `json:"member" doc:"The member's name"`
	Text   string `json:"text" doc:"The line"`
}

func readLogs(ctx context.Context, d Database, see kind.Sight) (logs Logs, _ error) {
	for _, m := range d.Status.Private.Group.Members {
		lines, err := kind.Instance[*servicevms.Hub](see.Services).Log(ctx, d.ID, m.Name)
		if err != nil {
			return Logs{}, err
		}
		for _, text := range lines {
			logs.Lines = append(logs.Lines, LogLine{m.Name, text})
		}
	}
	return logs, nil
}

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
