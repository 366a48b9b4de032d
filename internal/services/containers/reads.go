package containers

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// Revisions is the result of the read revisions.
type Revisions struct {
	Items []Revision `json:"revisions,omitempty" doc:"The revisions that are kept, newest first"`
}

// Revision is what tenants see of one.
type Revision struct {
	Number    int    `json:"number" doc:"Its number"`
	Percent   int    `json:"percent" doc:"Its share of the requests"`
	Replicas  int    `json:"replicas" doc:"The number of its healthy replicas"`
	CreatedAt string `json:"created_at" doc:"When it was deployed"`
	Image     string `json:"image" doc:"Its image"`
	Digest    string `json:"digest,omitempty" doc:"The digest that the image had"`
	Source    string `json:"source,omitempty" doc:"The ID of a function's source"`
	Problem   string `json:"problem,omitempty" doc:"Why it has failed, or does not run as it should"`
}

func readRevisions(ctx context.Context, a app, see kind.Sight) (all Revisions, _ error) {
	view, err := servicevms.Look(ctx, see.Store, a.status.Environment, see.Now)
	reported := statusOf(view.Leader()).Revisions
	for _, r := range slices.Backward(a.status.Private.Revisions) {
		all.Items = append(all.Items, Revision{
			Number:    r.Number,
			Percent:   a.status.Private.Split[r.Number],
			Replicas:  reported[r.key()].Ready,
			CreatedAt: r.CreatedAt.UTC().Format(time.RFC3339),
			Image:     r.Image,
			Digest:    r.Digest,
			Source:    r.Template.Source,
			Problem:   cmp.Or(servicevms.Printable(reported[r.key()].Problem.Message), r.Failure),
		})
	}
	return all, err
}

// Logs is the result of the read logs.
type Logs struct {
	Lines []LogLine `json:"logs,omitempty" doc:"The last 1,000 lines, oldest first"`
}

// LogLine is a line of a replica's standard output or standard error.
type LogLine struct {
	Sequence int64  `json:"sequence" doc:"A number that rises by one with each line"`
	Time     string `json:"time" doc:"When it was written"`
	Replica  string `json:"replica" doc:"The replica, whose name starts with r and the number of its revision, or hcp for a line of HCP's"`
	Text     string `json:"text" doc:"The line, which is cut at 2 KiB"`
}

func readLogs[S, T any](ctx context.Context, o kind.Object[S, T], see kind.Sight) (logs Logs, _ error) {
	lines, err := kind.Instance[Node](see.Services).Telemetry.Lines(ctx, o.ID)
	for _, l := range lines {
		logs.Lines = append(logs.Lines, LogLine{l.Sequence, l.Time.Format("2006-01-02T15:04:05.000Z"), cmp.Or(l.Replica, "hcp"), l.Text})
	}
	return logs, err
}

// Metrics is the result of the read metrics.
type Metrics struct {
	Samples []Sample `json:"metrics,omitempty" doc:"The metrics, if the active gateway has reported them within a minute"`
}

// Sample is the value of one metric.
type Sample struct {
	Name  string `json:"name" doc:"The metric. One that is no gauge counts from the start of the gateway"`
	Value int64  `json:"value" doc:"Its value"`
	At    string `json:"reported_at" doc:"When the gateway reported it"`
}

func currentMetrics(ctx context.Context, id string, see kind.Sight) (map[string]int64, time.Time, error) {
	metrics, at, err := kind.Instance[Node](see.Services).Telemetry.Metrics(ctx, id)
	if see.Now.Sub(at).Abs() > time.Minute {
		return nil, time.Time{}, err
	}
	return metrics, at, err
}

func readMetrics[S, T any](ctx context.Context, o kind.Object[S, T], see kind.Sight) (all Metrics, _ error) {
	metrics, at, err := currentMetrics(ctx, o.ID, see)
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		all.Samples = append(all.Samples, Sample{servicevms.Printable(name), metrics[name], at.Format(time.RFC3339)})
	}
	return all, err
}

func appMetrics() (all []kind.Metric) {
	add := func(name, reported string, isRate bool) {
		sample := func(ctx context.Context, m resource.Meta, see kind.Sight) ([]kind.Sample, error) {
			metrics, at, err := currentMetrics(ctx, m.ID, see)
			return []kind.Sample{{Value: float64(metrics[reported]), At: at}}, err
		}
		all = append(all, kind.Metric{Name: name, IsRate: isRate, Sample: sample})
	}
	for _, name := range []string{workload.MetricReplicas, workload.MetricRunning, workload.MetricWaiting} {
		add(name, name, false)
	}
	for _, name := range []string{workload.MetricRequests, workload.MetricErrors, workload.MetricRejected} {
		add(name+"_per_second", name, true)
	}
	return all
}
