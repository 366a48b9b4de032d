package observability

import (
	"cmp"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// Metric describes one family; docs/operators/metrics.md lists them all.
type Metric struct {
	Name   string
	Kind   string // counter, gauge or histogram
	Help   string
	Labels []string
}

// catalogue makes each metric once, and remembers it.
type catalogue struct {
	registry *prometheus.Registry
	all      []Metric
}

var seconds = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 1800}

// jobSeconds adds buckets for work that takes minutes, up to the default deadlines of a job and its rollback.
func jobSeconds() []float64 {
	more := []float64{15, 20, 25, 40, 50, 75, 90, 120, 150, 180, 240, 360, 480, 600, 900, 1200, 2700, 3600, 5400, 7200, 10800}
	return slices.Sorted(slices.Values(slices.Concat(seconds, more)))
}

func (c *catalogue) counter(name, help string, labels ...string) *prometheus.CounterVec {
	c.all = append(c.all, Metric{name, "counter", help, labels})
	v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	c.registry.MustRegister(v)
	if len(labels) == 0 {
		v.WithLabelValues() // 0 is news, too
	}
	return v
}

func (c *catalogue) histogram(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	c.all = append(c.all, Metric{name, "histogram", help, labels})
	v := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}, labels)
	c.registry.MustRegister(v)
	return v
}

// Catalogue lists every metric of HCP's own, by name.
func (o *Observer) Catalogue() []Metric {
	all := slices.Concat(o.catalogue.all, figures(), o.services.gauges)
	slices.SortFunc(all, func(a, b Metric) int { return cmp.Compare(a.Name, b.Name) })
	return all
}
