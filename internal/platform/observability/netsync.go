package observability

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lotuscloud/hcp/internal/providers/backend"
)

type syncMetrics struct {
	scans, repairs, failures *prometheus.CounterVec
	differing, orphans       *prometheus.GaugeVec
}

func newSyncMetrics(c *catalogue) syncMetrics {
	gauge := func(name, help string) *prometheus.GaugeVec {
		c.all = append(c.all, Metric{name, "gauge", help, []string{"service"}})
		v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, []string{"service"})
		c.registry.MustRegister(v)
		return v
	}
	m := syncMetrics{
		scans:     c.counter("hcp_provider_drift_scans_total", "completed comparisons of the database with the network, DNS or object storage provider; initialized to 0", "service"),
		repairs:   c.counter("hcp_provider_drift_repairs_total", "objects that drift repair restored or removed at the network, DNS or object storage provider; initialized to 0", "service"),
		failures:  c.counter("hcp_provider_sync_failures_total", "failed attempts to update an object at the network, DNS or object storage provider outside of a job; initialized to 0", "service"),
		differing: gauge("hcp_provider_drifted_objects", "objects that differed in this node's last comparison with the network, DNS or object storage provider, including orphans and those with a running job"),
		orphans:   gauge("hcp_provider_orphans", "objects at the network, DNS or object storage provider that have this installation's mark and no record in the database; only the leader counts them"),
	}
	for _, t := range backend.Types() {
		if t.AllowsMany { // Only a single provider is synced.
			continue
		}
		service := string(t.Service)
		m.scans.WithLabelValues(service)
		m.repairs.WithLabelValues(service)
		m.failures.WithLabelValues(service)
		m.differing.WithLabelValues(service)
		m.orphans.WithLabelValues(service)
	}
	return m
}

// DriftScanned counts a comparison of the database with a provider.
func (o *Observer) DriftScanned(service string, differing int) {
	o.sync.differing.WithLabelValues(service).Set(float64(differing))
	o.sync.scans.WithLabelValues(service).Inc()
}

// DriftRepaired counts an object that drift repair restored or removed.
func (o *Observer) DriftRepaired(service string) { o.sync.repairs.WithLabelValues(service).Inc() }

// SyncFailed counts a failed attempt to update an object outside of a job.
func (o *Observer) SyncFailed(service string) { o.sync.failures.WithLabelValues(service).Inc() }

// SetOrphans sets the number of a provider's objects that the database has no record of.
func (o *Observer) SetOrphans(service string, n int) {
	o.sync.orphans.WithLabelValues(service).Set(float64(n))
}
