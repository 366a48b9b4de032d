package observability

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/metric"
)

// Observer is told what happens; it counts that, and hands it to the tracer.
type Observer struct {
	Registry  *prometheus.Registry
	catalogue catalogue
	tracer    *Tracer // nil: nothing is traced
	limited   *prometheus.CounterVec

	services serviceMetrics
	sync     syncMetrics

	requests, replays, quotaDenials, placements, auditLost *prometheus.CounterVec
	jobs, attention, retries, providerErrs, sweeps         *prometheus.CounterVec
	responses, outcomes                                    *prometheus.CounterVec
	latency, jobTime, jobWait, stepTime, calls, activation *prometheus.HistogramVec
}

// NewObserver makes the registry with the runtime's own figures and HCP's. tracer may be nil.
func NewObserver(version string, tracer *Tracer, ofServices ...metric.Family) *Observer {
	o := &Observer{Registry: prometheus.NewRegistry(), tracer: tracer}
	o.catalogue.registry = o.Registry
	c := &o.catalogue
	o.requests = c.counter("hcp_http_requests_total", "API requests by route, method, status and error code", "route", "method", "status", "code")
	o.responses = c.counter("hcp_http_responses_total", "API responses by status class, such as 5xx; initialized to 0", "class")
	o.latency = c.histogram("hcp_http_request_duration_seconds", "duration of API requests", seconds, "route", "method")
	o.replays = c.counter("hcp_idempotent_replays_total", "requests that received the stored response for their Idempotency-Key")
	o.quotaDenials = c.counter("hcp_quota_denials_total", "requests rejected by a quota, by quota scope", "scope")
	o.limited = c.counter("hcp_limit_rejections_total", "requests rejected by a request limit, by limit and by whose share was used up", "limit", "scope")
	o.placements = c.counter("hcp_placement_rejections_total", "placement targets rejected for create requests that could not be placed, by reason", "reason")
	o.auditLost = c.counter("hcp_audit_write_failures_total", "audit log rows that could not be written")
	o.jobs = c.counter("hcp_jobs_finished_total", "finished jobs by kind, result and error code", "kind", "result", "code")
	o.outcomes = c.counter("hcp_job_outcomes_total", "finished jobs by outcome: succeeded, failed, cancelled, or rejected for capacity or quota; initialized to 0", "outcome")
	o.attention = c.counter("hcp_jobs_attention_total", "jobs that finished needing manual intervention; initialized to 0 so that the first increase is visible", "kind")
	o.jobTime = c.histogram("hcp_job_duration_seconds", "time from accepting a job to finishing it", jobSeconds(), "kind", "result")
	o.jobWait = c.histogram("hcp_job_queue_wait_seconds", "time a job spent queued behind other jobs on the same VM", jobSeconds(), "kind")
	o.stepTime = c.histogram("hcp_job_step_duration_seconds", "duration of a job step, including retries", jobSeconds(), "kind", "step")
	o.retries = c.counter("hcp_job_step_retries_total", "retries of job steps", "kind", "step")
	o.calls = c.histogram("hcp_provider_request_duration_seconds", "duration of hypervisor calls", seconds, "cluster", "op")
	o.providerErrs = c.counter("hcp_provider_errors_total", "failed hypervisor calls and tasks, by error code", "cluster", "op", "code")
	o.sweeps = c.counter("hcp_reconcile_runs_total", "inventory scans of a cluster; result is ok or an error code", "cluster", "result")
	o.activation = c.histogram("hcp_actor_activation_seconds", "time taken to load an actor's state from the database", seconds, "type")
	o.services = newServiceMetrics(c, ofServices)
	o.sync = newSyncMetrics(c)
	o.initSeries()
	build := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "hcp_build_info", Help: "the version of hcpd; always 1"}, []string{"version"})
	build.WithLabelValues(version).Set(1)
	c.all = append(c.all, Metric{"hcp_build_info", "gauge", "the version of hcpd; always 1", []string{"version"}})
	o.Registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), build)
	return o
}

// initSeries creates series at 0, because rate and increase miss the events that a series first appears with.
func (o *Observer) initSeries() {
	o.InitJobKinds(hcp.JobKinds())
	for _, outcome := range []string{"succeeded", "failed", "cancelled", "rejected"} {
		o.outcomes.WithLabelValues(outcome)
	}
	for _, class := range []string{"2xx", "3xx", "4xx", "5xx"} {
		o.responses.WithLabelValues(class)
	}
	o.jobTime.WithLabelValues(string(hcp.JobCreate), string(hcp.JobSucceeded))
}

// InitJobKinds does what initSeries does, for more kinds of jobs.
func (o *Observer) InitJobKinds(kinds []hcp.JobKind) {
	for _, kind := range kinds {
		o.attention.WithLabelValues(string(kind))
	}
}

// Request is one API call that was answered.
type Request struct {
	ID         hcp.RequestID
	TraceID    string
	ParentSpan string // the caller's own span; empty: it has none
	Route      string // route id; "" when none matched
	Method     string
	Status     int
	Err        *hcp.Error // nil when the answer is no error
	Replayed   bool       // it is what the call's key had made before
	IsUnnoted  bool       // the row that it owes the audit log is not written
	Began      time.Time
	Duration   time.Duration

	Sampling     hcp.TraceSampling
	Scheme       string
	Path         string // without the query, which can hold a console ticket
	PathTemplate string // such as /v1/projects/{project}/vms; empty if no route matched
	Source       string // client address
}

// Answered counts one API call.
func (o *Observer) Answered(r Request) {
	switch r.Method {
	case "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS":
	default:
		r.Method = "_OTHER" // anybody can make up methods, and a series stays for ever
	}
	o.requests.WithLabelValues(r.Route, r.Method, strconv.Itoa(r.Status), string(codeOf(r.Err))).Inc()
	o.responses.WithLabelValues(strconv.Itoa(r.Status/100) + "xx").Inc()
	o.latency.WithLabelValues(r.Route, r.Method).Observe(r.Duration.Seconds())
	if r.Replayed {
		o.replays.WithLabelValues().Inc()
	}
	if r.IsUnnoted {
		o.auditLost.WithLabelValues().Inc()
	}
	if r.Err != nil {
		o.refused(r.Err)
	}
	o.tracer.answered(r)
}

func (o *Observer) refused(e *hcp.Error) {
	if limit, is := e.Details["limit"].(string); is && (e.Code == hcp.CodeRateLimited || e.Code == hcp.CodeUnavailable) {
		scope, _ := e.Details["scope"].(string)
		o.limited.WithLabelValues(limit, scope).Inc()
	}
	switch e.Code {
	case hcp.CodeQuotaExceeded:
		scope, _ := e.Details["scope"].(string)
		o.quotaDenials.WithLabelValues(scope).Inc()
	case hcp.CodeNoCapacity, hcp.CodeUnavailable:
		places, _ := e.Details["reasons"].(map[string]int)
		if len(places) == 0 && e.Code == hcp.CodeNoCapacity { // the claim was refused: another call took the room meanwhile
			places = map[string]int{e.Reason: 1}
		}
		for reason, n := range places {
			o.placements.WithLabelValues(reason).Add(float64(n))
		}
	}
}

func codeOf(e *hcp.Error) hcp.Code {
	if e == nil {
		return ""
	}
	return e.Code
}

// Commanded traces a command that an actor has answered.
func (o *Observer) Commanded(c hcp.Command, a hcp.Answer, began, ended time.Time) {
	o.tracer.commanded(c, a, began, ended)
}

// JobEnded counts a job and its steps.
func (o *Observer) JobEnded(j hcp.Job) {
	kind, result := string(j.Kind), string(j.State)
	code := ""
	if j.Error != nil {
		code = string(j.Error.Code)
	}
	o.jobs.WithLabelValues(kind, result, code).Inc()
	o.outcomes.WithLabelValues(outcomeOf(j.State, hcp.Code(code))).Inc()
	if j.State == hcp.JobNeedsAttention {
		o.attention.WithLabelValues(kind).Inc()
	}
	o.jobTime.WithLabelValues(kind, result).Observe(j.FinishedAt.Sub(j.CreatedAt).Seconds())
	if !j.StartedAt.IsZero() {
		o.jobWait.WithLabelValues(kind).Observe(j.StartedAt.Sub(j.CreatedAt).Seconds())
	}
	for _, s := range j.Steps {
		if from, to := spanOfStep(s, j.FinishedAt); !from.IsZero() {
			o.stepTime.WithLabelValues(kind, s.Name).Observe(to.Sub(from).Seconds())
		}
		if s.Attempts > 1 {
			o.retries.WithLabelValues(kind, s.Name).Add(float64(s.Attempts - 1))
		}
	}
	o.tracer.jobEnded(j)
}

// outcomeOf separates the failures that an operator must look into from those that callers caused.
func outcomeOf(state hcp.JobState, code hcp.Code) string {
	switch {
	case state == hcp.JobSucceeded:
		return "succeeded"
	case state == hcp.JobCancelled, code == hcp.CodeCancelled:
		return "cancelled"
	case code == hcp.CodeNoCapacity, code == hcp.CodeQuotaExceeded:
		return "rejected"
	}
	return "failed"
}

// spanOfStep is from when to when a step was done, its undo aside; zero times: it was not.
func spanOfStep(s hcp.Step, end time.Time) (from, to time.Time) {
	switch {
	case s.StartedAt.IsZero():
		return from, to
	case s.Ended != nil:
		to = s.Ended.At
	case !s.FinishedAt.IsZero():
		to = s.FinishedAt
	default:
		to = end
	}
	return s.StartedAt, to
}

// ProviderCalled counts one call to a hypervisor; ctx names the work it was for.
func (o *Observer) ProviderCalled(ctx context.Context, cluster hcp.ClusterID, op string, began, ended time.Time, err error) {
	o.calls.WithLabelValues(string(cluster), op).Observe(ended.Sub(began).Seconds())
	failedOp := op
	if task, is := errors.AsType[taskFailure](err); is {
		failedOp = task.BegunBy()
	}
	if isExpectedAbsence(failedOp, err) {
		err = nil
	}
	if err != nil {
		o.providerErrs.WithLabelValues(string(cluster), failedOp, string(hcp.CodeOf(err))).Inc()
	}
	o.tracer.called(ctx, cluster, op, began, ended, err)
}

// taskFailure is the error of a poll that found its hypervisor task failed.
type taskFailure interface {
	error
	// BegunBy returns the operation that began the task.
	BegunBy() string
}

// isExpectedAbsence reports whether err is "not found" from an operation that checks whether
// something exists, or that removes it.
func isExpectedAbsence(op string, err error) bool {
	switch op {
	case "get", "describe", "snapshots", "volumes", "delete", "delete_snapshot", "delete_volume", "detach_volume", "unmark":
		return hcp.IsCode(err, hcp.CodeNotFound)
	}
	return false
}

// Activated counts one actor that has read what the store has of it.
func (o *Observer) Activated(typ string, took time.Duration) {
	o.activation.WithLabelValues(typ).Observe(took.Seconds())
}

// Swept counts one look at all machines of a cluster.
func (o *Observer) Swept(cluster hcp.ClusterID, err error) {
	result := "ok"
	if err != nil {
		result = string(hcp.CodeOf(err))
	}
	o.sweeps.WithLabelValues(string(cluster), result).Inc()
}
