package observability

import "github.com/prometheus/client_golang/prometheus"

type syncMetrics struct {
	repairs, failures *prometheus.CounterVec
	orphans           *prometheus.GaugeVec
}

func newSyncMetrics(c *catalogue) syncMetrics {
	orphans := Metric{"hcp_provider_orphans", "gauge",
		"objects at the network or DNS provider that have this installation's mark and no record in the database; only the leader counts them", []string{"service"}}
	m := syncMetrics{
		repairs:  c.counter("hcp_provider_drift_repairs_total", "objects that drift repair restored or removed at the network or DNS provider; initialized to 0", "service"),
		failures: c.counter("hcp_provider_sync_failures_total", "failed attempts to update an object at the network or DNS provider outside of a job; initialized to 0", "service"),
		orphans:  prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: orphans.Name, Help: orphans.Help}, orphans.Labels),
	}
	c.all = append(c.all, orphans)
	c.registry.MustRegister(m.orphans)
	for _, service := range []string{"network", "dns"} {
		m.repairs.WithLabelValues(service)
		m.failures.WithLabelValues(service)
		m.orphans.WithLabelValues(service)
	}
	return m
}

// DriftRepaired counts an object that drift repair restored or removed.
func (o *Observer) DriftRepaired(service string) { o.sync.repairs.WithLabelValues(service).Inc() }

// SyncFailed counts a failed attempt to update an object outside of a job.
func (o *Observer) SyncFailed(service string) { o.sync.failures.WithLabelValues(service).Inc() }

// SetOrphans sets the number of a provider's objects that the database has no record of.
func (o *Observer) SetOrphans(service string, n int) {
	o.sync.orphans.WithLabelValues(service).Set(float64(n))
}
