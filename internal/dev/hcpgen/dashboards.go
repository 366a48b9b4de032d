package main

import (
	"encoding/json"
	"fmt"
)

// dashboard is a page of Grafana; its panels stand three in a row.
type dashboard struct {
	uid, title string
	panels     []panel
}

// panel is one graph. Each query is an expression and what its lines are called.
type panel struct {
	title, unit string // a unit of Grafana's
	queries     [][2]string
}

// name puts the cluster's name beside figures by its id.
const name = ` * on (cluster) group_left (name) max by (cluster, name) (hcp_cluster_info)`

// orZero draws 0 instead of an empty panel, but only while a node can report.
const orZero = ` or on () 0 * max(hcp_status_up == 1)`

// shortRoutes excludes the routes whose duration the caller chooses.
const shortRoutes = `{route!~".*(wait|watch|stream|connect).*|ops.images.file"}`

// perMinute is a counter's events per minute over five minutes, summed by labels.
func perMinute(labels, counter string) string { return increase(labels, counter, 5) + " / 5" }

// increase is a counter's events in the last minutes, summed by labels. PromQL's increase misses the events
// that a series first appears with. A new series therefore counts with its whole value, if its node was
// already scraped at the start of the window or has started since.
func increase(labels, counter string, minutes int) string {
	return fmt.Sprintf(`sum by (%[1]s) (%[2]s unless %[2]s offset %[3]dm and on (job, instance) `+
		`(hcp_build_info offset %[3]dm or time() - process_start_time_seconds < %[4]d) or increase(%[2]s[%[3]dm]))`,
		labels, counter, minutes, 60*minutes)
}

// dashboards are written to deploy/observability/dashboards. A test finds each metric in
// the registry, and has promtool read each expression.
func dashboards() []dashboard {
	return []dashboard{
		{"hcp-overview", "HCP: overview", []panel{
			{"Nodes", "short", [][2]string{{`max(hcp_members)`, "members"}, {`sum(hcp_member_ready)`, "ready"}}},
			{"Reachable clusters", "short", [][2]string{{`sum(max by (cluster) (hcp_provider_up))`, "up"}, {`count(max by (cluster) (hcp_provider_up))`, "known"}}},
			{"Jobs needing attention, last 24 hours", "short", [][2]string{{`sum by (kind) (increase(hcp_jobs_attention_total[1d])) > 0` + orZero, "{{kind}}"}}},
			{"System health (0 ok, 1 warning, 2 critical)", "short", [][2]string{{`max(hcp_system_health)`, "health"}}},
			{"Problems in the system status", "short", [][2]string{{`max by (reason, severity) (hcp_system_attention)` + orZero, "{{reason}} {{severity}}"}}},
			{"Failed readiness checks", "short", [][2]string{{`sum by (check) (1 - hcp_readiness_check)`, "{{check}}"}, {`sum(1 - hcp_status_up)`, "status unknown"}}},
			{"Requests per second", "reqps", [][2]string{{increase("status", "hcp_http_requests_total", 5) + " / 300" + orZero, "{{status}}"}}},
			{"Active jobs", "short", [][2]string{{`sum by (state) (max by (kind, state) (hcp_jobs))` + orZero, "{{state}}"}}},
			{"Finished jobs per minute", "short", [][2]string{{perMinute("result", `hcp_jobs_finished_total`) + orZero, "{{result}}"}}},
			{"VM creation time", "s", quantiles("hcp_job_duration_seconds_bucket", `{kind="vm.create",result="succeeded"}`)},
			{"Quota and capacity rejections per hour", "short", [][2]string{{increase("scope", "hcp_quota_denials_total", 60) + orZero, "{{scope}} quota"},
				{increase("reason", "hcp_placement_rejections_total", 60) + orZero, "placement: {{reason}}"}}},
			{"VMs with drift", "short", [][2]string{{`sum by (field) (hcp_reconcile_drift)` + orZero, "{{field}}"}}},
		}},
		{"hcp-jobs", "HCP: jobs", []panel{
			{"Active jobs by kind", "short", [][2]string{{`sum by (kind) (max by (kind, state) (hcp_jobs))` + orZero, "{{kind}}"}}},
			{"Age of the oldest job", "s", [][2]string{{`max by (kind) (hcp_job_oldest_age_seconds)` + orZero, "{{kind}}"}}},
			{"Failed jobs per minute, by code", "short", [][2]string{{perMinute("kind, code", `hcp_jobs_finished_total{result!="succeeded"}`) + orZero, "{{kind}} {{code}}"}}},
			{"Job duration, p95", "s", [][2]string{{`histogram_quantile(0.95, sum by (le, kind) (rate(hcp_job_duration_seconds_bucket[5m])))`, "{{kind}}"}}},
			{"Time in the VM's queue, p95", "s", [][2]string{{`histogram_quantile(0.95, sum by (le, kind) (rate(hcp_job_queue_wait_seconds_bucket[5m])))`, "{{kind}}"}}},
			{"VM creation step duration, p95", "s", [][2]string{{`histogram_quantile(0.95, sum by (le, step) (rate(hcp_job_step_duration_seconds_bucket{kind="vm.create"}[5m])))`, "{{step}}"}}},
			{"Step retries per minute", "short", [][2]string{{perMinute("kind, step", `hcp_job_step_retries_total`) + orZero, "{{kind}} {{step}}"}}},
			{"Jobs with leftover resources", "short", [][2]string{{`max by (kind) (hcp_jobs_needing_attention) > 0` + orZero, "{{kind}}"}}},
		}},
		{"hcp-providers", "HCP: hypervisors", []panel{
			{"Reachability", "short", [][2]string{{`max by (cluster) (hcp_provider_up)` + name, "{{name}}"}}},
			{"Circuit breaker open", "short", [][2]string{{`max by (cluster) (hcp_provider_breaker_open)` + name, "{{name}}"}}},
			{"Time since the last inventory scan", "s", [][2]string{{`min by (cluster) (hcp_provider_inventory_age_seconds)` + name, "{{name}}"}}},
			{"Provider call duration, p95", "s", [][2]string{{`histogram_quantile(0.95, sum by (le, op) (rate(hcp_provider_request_duration_seconds_bucket[5m])))`, "{{op}}"}}},
			{"Provider calls per second", "ops", [][2]string{{`sum by (cluster) (rate(hcp_provider_request_duration_seconds_count[5m]))` + name, "{{name}}"}}},
			{"Errors per minute", "short", [][2]string{{perMinute("op, code", `hcp_provider_errors_total`) + orZero, "{{op}} {{code}}"}}},
			{"Operations in progress", "short", [][2]string{{`sum by (cluster) (hcp_provider_at_work)` + name, "{{name}}"}}},
			{"Queued operations", "short", [][2]string{{`sum by (cluster) (hcp_provider_queue)` + name, "{{name}}"}}},
			{"Failed inventory scans per minute", "short", [][2]string{{perMinute("cluster", `hcp_reconcile_runs_total{result!="ok"}`) + name + orZero, "{{name}}"}}},
		}},
		{"hcp-api", "HCP: API", []panel{
			{"Requests per second", "reqps", [][2]string{{increase("route", "hcp_http_requests_total", 5) + " / 300" + orZero, "{{route}}"}}},
			{"Errors per minute, by code", "short", [][2]string{{perMinute("code", `hcp_http_requests_total{code!=""}`) + orZero, "{{code}}"}}},
			{"Server error rate", "percentunit", [][2]string{{`sum(rate(hcp_http_responses_total{class="5xx"}[5m])) / (sum(rate(hcp_http_responses_total[5m])) > 0)` + orZero, "5xx"}}},
			{"Response time", "s", quantiles("hcp_http_request_duration_seconds_bucket", shortRoutes)},
			{"Slowest routes, p95", "s", [][2]string{{`topk(10, histogram_quantile(0.95, sum by (le, route) (rate(hcp_http_request_duration_seconds_bucket` + shortRoutes + `[5m]))))`, "{{route}}"}}},
			{"Idempotent replays per minute", "short", [][2]string{{`60 * sum(rate(hcp_idempotent_replays_total[5m]))`, "replays"}}},
		}},
		{"hcp-store", "HCP: database and actors", []panel{
			{"Commits per second", "ops", [][2]string{{`sum by (instance) (rate(hcp_store_commits_total[5m]))`, "{{instance}}"}}},
			{"Commits per flush", "short", [][2]string{{`rate(hcp_store_commits_total[5m]) / (rate(hcp_store_groups_total[5m]) > 0)` + orZero, "{{instance}}"}}},
			{"Flushes outside group commit, per second", "ops", [][2]string{{`rate(hcp_store_other_flushes_total[5m])`, "{{instance}}"}}},
			{"Rejected commits per minute", "short", [][2]string{{`60 * rate(hcp_store_refusals_total[5m])`, "{{instance}}"}, {`60 * rate(hcp_lease_epoch_conflicts_total[5m])`, "{{instance}}, fenced"}}},
			{"Event publishing lag", "s", [][2]string{{`max(hcp_outbox_lag_seconds)`, "oldest"}}},
			{"Audit write failures per hour", "short", [][2]string{{`3600 * sum(rate(hcp_audit_write_failures_total[1h]))`, "lost"}}},
			{"Actors", "short", [][2]string{{`sum by (type) (hcp_actors)`, "{{type}}"}}},
			{"Mailbox depth", "short", [][2]string{{`sum by (type) (hcp_actor_mailbox_depth)`, "{{type}}"}}},
			{"Restarts and quarantine", "short", [][2]string{{`sum by (type) (increase(hcp_actor_restarts_total[5m]))`, "{{type}} restarts"}, {`sum by (type) (hcp_actors_quarantined)`, "{{type}} quarantined"}}},
			{"Dropped log lines per minute", "short", [][2]string{{`60 * rate(hcp_log_lines_dropped_total[5m])`, "{{instance}}"}}},
		}},
	}
}

func quantiles(metric, selector string) [][2]string {
	q := func(share string) string {
		return `histogram_quantile(` + share + `, sum by (le) (rate(` + metric + selector + `[5m])))`
	}
	return [][2]string{{q("0.5"), "p50"}, {q("0.95"), "p95"}, {q("0.99"), "p99"}}
}

// json is the form that Grafana imports.
func (d dashboard) json() ([]byte, error) {
	type object = map[string]any
	source := object{"type": "prometheus", "uid": "${source}"}
	panels := []object{}
	for i, p := range d.panels {
		targets := []object{}
		for j, q := range p.queries {
			targets = append(targets, object{"refId": string(rune('A' + j)), "datasource": source, "expr": q[0], "legendFormat": q[1]})
		}
		panels = append(panels, object{"id": i + 1, "type": "timeseries", "title": p.title, "datasource": source, "targets": targets,
			"gridPos":     object{"x": i % 3 * 8, "y": i / 3 * 8, "w": 8, "h": 8},
			"fieldConfig": object{"defaults": object{"unit": p.unit, "min": 0}, "overrides": []object{}}})
	}
	b, err := json.MarshalIndent(object{
		"uid": d.uid, "title": d.title, "tags": []string{"hcp"}, "schemaVersion": 39, "editable": true, "refresh": "30s",
		"time": object{"from": "now-6h", "to": "now"}, "panels": panels,
		"links":      []object{{"type": "dashboards", "title": "HCP", "tags": []string{"hcp"}, "asDropdown": true, "keepTime": true}},
		"templating": object{"list": []object{{"name": "source", "label": "Prometheus", "type": "datasource", "query": "prometheus"}}},
	}, "", "  ")
	return append(b, '\n'), err
}
