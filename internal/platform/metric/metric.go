// Package metric declares the Prometheus metrics of services, without linking a client library.
// observability.Observer records them.
package metric

// Family is a metric with all its series.
type Family struct {
	Name   string
	Kind   string // one of the constants below
	Help   string
	Labels []string
}

// The kinds of families.
const (
	Counter   = "counter"
	Histogram = "histogram" // of durations in seconds
	Gauge     = "gauge"     // It is read when the metrics are scraped.
)

// Sample is the value of a gauge. Labels has a value for each label of its family.
type Sample struct {
	Family Family
	Value  float64
	Labels []string
}
