package main

import (
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/internal/platform/observability"
	"github.com/lotuscloud/hcp/internal/services"
)

// metricsPage is every metric that hcpd has.
func metricsPage() []byte {
	var b strings.Builder
	fmt.Fprintf(&b, generated, "internal/platform/observability")
	b.WriteString("# Metrics\n\n" +
		"hcpd serves metrics at `GET /metrics` on the admin listener, in the Prometheus text format, along with the standard `go_*` and\n" +
		"`process_*` series. A labeled counter appears with its first event, which `rate` and `increase` miss, so alert on the counters\n" +
		"that are initialized to 0. Histograms have the usual `_bucket`, `_sum` and `_count` series.\n" +
		"No label contains a VM or a tenant-supplied value, so cardinality depends only on the number of routes, job kinds, reasons and clusters.\n\n" +
		"See [Traces, logs and health](observability.md) for scraping and dashboards, and [Alerts](alerts.md) for runbooks.\n\n" +
		"| Metric | Kind | Labels | Description |\n|---|---|---|---|\n")
	for _, m := range observability.NewObserver("", nil, services.Metrics()...).Catalogue() {
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", m.Name, m.Kind, strings.Join(m.Labels, ", "), m.Help)
	}
	b.WriteString("\nThe `cluster` label is the cluster's ID; `hcp_cluster_info` maps it to the name. The `code` label is an [error code](../errors.md).\n\n" +
		"Every node reports these metrics for the whole installation, so aggregate them with `max` instead of `sum`: `hcp_jobs`,\n" +
		"`hcp_job_oldest_age_seconds`, `hcp_jobs_needing_attention`, `hcp_provider_up`, `hcp_cluster_info`, `hcp_cluster_maintenance`,\n" +
		"`hcp_outbox_lag_seconds`, `hcp_system_health` and `hcp_system_attention`. A node that cannot read them from the database omits them\n" +
		"and sets `hcp_status_up` to 0. All other metrics are per node. A cluster's owner reports `hcp_provider_inventory_age_seconds`, and\n" +
		"so do the other nodes while the scans fail; aggregate it with `min`.\n\n" +
		"`hcp_system_attention` has one series for each reason and severity that `hcpctl system status` reports. The status is reused for\n" +
		"20 times as long as it took to read, up to two minutes, so that scrapes stay cheap on a large database.\n\n" +
		"`hcp_provider_errors_total` counts a failed hypervisor task once, under the operation that began it. It does not count \"not found\"\n" +
		"from an operation that looks up or removes a VM, snapshot or volume.\n\n" +
		"`hcp_store_commits_total` divided by `hcp_store_groups_total` is the number of commits per flush, which normally rises with load.\n" +
		"If latency rises while this ratio stays near 1, the disk is slow.\n")
	return []byte(b.String())
}
