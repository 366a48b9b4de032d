package main

import (
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/internal/observability"
)

// metricsPage is every metric that hcpd has.
func metricsPage() []byte {
	var b strings.Builder
	fmt.Fprintf(&b, generated, "internal/observability")
	b.WriteString("# Metrics\n\n" +
		"hcpd serves metrics at `GET /metrics` on the admin listener, in the Prometheus text format, along with the standard `go_*` and\n" +
		"`process_*` series. A labeled series appears after its first event. Histograms have the usual `_bucket`, `_sum` and `_count` series.\n" +
		"No label contains a VM or a tenant-supplied value, so cardinality depends only on the number of routes, job kinds and clusters.\n\n" +
		"See [Traces, logs and health](observability.md) for scraping and dashboards, and [Alerts](alerts.md) for runbooks.\n\n" +
		"| Metric | Kind | Labels | Description |\n|---|---|---|---|\n")
	for _, m := range observability.NewObserver("", nil).Catalogue() {
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", m.Name, m.Kind, strings.Join(m.Labels, ", "), m.Help)
	}
	b.WriteString("\nThe `cluster` label is the cluster's ID; `hcp_cluster_info` maps it to the name. The `code` label is an [error code](../errors.md).\n\n" +
		"These metrics come from the database and are the same on every node, so aggregate them with `max` instead of `sum`: `hcp_jobs`,\n" +
		"`hcp_job_oldest_age_seconds`, `hcp_provider_up`, `hcp_cluster_info` and `hcp_outbox_lag_seconds`. All other metrics are per node.\n\n" +
		"`hcp_store_commits_total` divided by `hcp_store_groups_total` is the number of commits per flush, which normally rises with load.\n" +
		"If latency rises while this ratio stays near 1, the disk is slow.\n")
	return []byte(b.String())
}
