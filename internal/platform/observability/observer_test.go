package observability

import (
	"context"
	"maps"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/codes"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
)

// counters returns a counter's values by their label values, which are sorted by label name.
func counters(t *testing.T, o *Observer, name string) map[string]float64 {
	t.Helper()
	families, err := o.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.Metric {
			var labels []string
			for _, l := range m.Label {
				labels = append(labels, l.GetValue())
			}
			values[strings.Join(labels, " ")] = m.GetCounter().GetValue()
		}
	}
	return values
}

type failedTask struct {
	error
	op string
}

func (f failedTask) Unwrap() error   { return f.error }
func (f failedTask) BegunBy() string { return f.op }

// OB1, OB8: a failed task was no provider error, and the "not found" of a healthy delete was one.
func TestProviderErrorsInMetricsAndSpans(t *testing.T) {
	absent := hcp.Errorf(hcp.CodeNotFound, "missing", "not found")
	for name, c := range map[string]struct {
		op   string
		err  error
		want map[string]float64
	}{
		"failed task":           {"poll", failedTask{hcp.Errorf(hcp.CodeNoCapacity, "no_room", "full"), "start"}, map[string]float64{"cl_1 NO_CAPACITY start": 1}},
		"absent VM":             {"get", absent, nil},
		"volume already gone":   {"poll", failedTask{absent, "delete_volume"}, nil},
		"start of an absent VM": {"start", absent, map[string]float64{"cl_1 NOT_FOUND start": 1}},
		"failed lookup":         {"get", hcp.Errorf(hcp.CodeProviderTimeout, "timeout", "late"), map[string]float64{"cl_1 PROVIDER_TIMEOUT get": 1}},
	} {
		o, find := traced(t)
		o.ProviderCalled(correlate.With(context.Background(), correlate.OfJob(job())), "cl_1", c.op, at(1), at(2), c.err)
		if got := counters(t, o, "hcp_provider_errors_total"); !maps.Equal(got, c.want) {
			t.Errorf("%s: counted %v, want %v", name, got, c.want)
		}
		if status := find("provider " + c.op).Status; (status.Code == codes.Error) != (c.want != nil) {
			t.Errorf("%s: the span has the status %v", name, status)
		}
	}
}

// OB3: the counters of the failure alerts appeared with their first burst, so their rate was 0.
func TestTheCountersOfAlertsStartAtZero(t *testing.T) {
	o := NewObserver("", nil)
	want := map[string]float64{"succeeded": 0, "failed": 0, "cancelled": 0, "rejected": 0}
	if got := counters(t, o, "hcp_job_outcomes_total"); !maps.Equal(got, want) {
		t.Errorf("the job outcomes start as %v", got)
	}
	if _, has := counters(t, o, "hcp_http_responses_total")["5xx"]; !has {
		t.Error("there is no series for 5xx before the first one")
	}
	o.JobEnded(hcp.Job{State: hcp.JobSucceeded})
	o.JobEnded(hcp.Job{State: hcp.JobCancelled})
	o.JobEnded(hcp.Job{State: hcp.JobFailed, Error: &hcp.Fault{Code: hcp.CodeNoCapacity}})
	o.JobEnded(hcp.Job{State: hcp.JobFailed, Error: &hcp.Fault{Code: hcp.CodeProviderTimeout}})
	o.JobEnded(hcp.Job{State: hcp.JobNeedsAttention, Error: &hcp.Fault{Code: hcp.CodeInternal}})
	want = map[string]float64{"succeeded": 1, "failed": 2, "cancelled": 1, "rejected": 1}
	if got := counters(t, o, "hcp_job_outcomes_total"); !maps.Equal(got, want) {
		t.Errorf("counted %v, want %v", got, want)
	}
}

// OB7: a job of 61 seconds fell into a bucket that ended at 300, and one of two hours into none.
func TestJobDurationsHaveNarrowBuckets(t *testing.T) {
	for _, took := range []time.Duration{11 * time.Second, 61 * time.Second, 301 * time.Second, 2 * time.Hour} {
		o, end := NewObserver("", nil), at(0).Add(took)
		o.JobEnded(hcp.Job{Kind: hcp.JobCreate, State: hcp.JobSucceeded, CreatedAt: at(0), StartedAt: end, FinishedAt: end,
			Steps: []hcp.Step{{Name: "create", StartedAt: at(0), FinishedAt: end}}})
		families, err := o.Registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		narrow := map[string]bool{}
		for _, f := range families {
			for _, b := range f.Metric[0].GetHistogram().GetBucket() {
				if b.GetCumulativeCount() == 1 && b.GetUpperBound() <= 1.5*took.Seconds() {
					narrow[f.GetName()] = true
				}
			}
		}
		if !narrow["hcp_job_duration_seconds"] || !narrow["hcp_job_step_duration_seconds"] || !narrow["hcp_job_queue_wait_seconds"] {
			t.Errorf("only these have a bucket within 50%% of %v: %v", took, narrow)
		}
	}
}

// OB10: long polls led the panel of the slowest routes.
func TestLatencyPanelsExcludeLongPolls(t *testing.T) {
	for at, expr := range expressions(t) {
		if strings.Contains(expr, "hcp_http_request_duration_seconds") && !strings.Contains(expr, `route!~".*(wait|`) {
			t.Errorf("%s includes long polls: %s", at, expr)
		}
	}
}
