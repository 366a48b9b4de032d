package observability

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lotuscloud/hcp/internal/platform/metric"
)

// serviceMetrics are those that the services declare.
type serviceMetrics struct {
	counters   map[string]*prometheus.CounterVec
	histograms map[string]*prometheus.HistogramVec
	gauges     []Metric
}

func newServiceMetrics(c *catalogue, families []metric.Family) serviceMetrics {
	m := serviceMetrics{counters: map[string]*prometheus.CounterVec{}, histograms: map[string]*prometheus.HistogramVec{}}
	for _, f := range families {
		switch f.Kind {
		case metric.Counter:
			m.counters[f.Name] = c.counter(f.Name, f.Help, f.Labels...)
		case metric.Histogram:
			m.histograms[f.Name] = c.histogram(f.Name, f.Help, seconds, f.Labels...)
		default:
			m.gauges = append(m.gauges, Metric(f))
		}
	}
	return m
}

// Add increases a counter that was given to NewObserver. Adding 0 initializes a series.
func (o *Observer) Add(f metric.Family, n float64, labels ...string) {
	o.services.counters[f.Name].WithLabelValues(labels...).Add(n)
}

// Observe records a duration in a histogram that was given to NewObserver.
func (o *Observer) Observe(f metric.Family, took time.Duration, labels ...string) {
	o.services.histograms[f.Name].WithLabelValues(labels...).Observe(took.Seconds())
}
