package kind

import (
	"context"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/platform/metric"
)

// Metric is a quantity of a kind's resources. Tenants know it as KIND.NAME.
type Metric struct {
	Name string // ends with its unit, if it has one.
	// IsRate says that the samples are totals, and that the metric is their increase per second.
	IsRate bool
	// Sample returns one sample for each member to which the metric applies, also if its value is unknown. It has no effect.
	Sample func(context.Context, resource.Meta, Sight) ([]Sample, error)
}

// ErrNoSuchMetric is what Metric.Sample returns for a resource that never has the metric, and that alarms therefore leave out.
var ErrNoSuchMetric = errors.New("the resource does not have this metric")

// Sample is the current value of a metric.
type Sample struct {
	Member string // is empty if the value is that of the whole resource.
	Value  float64
	At     time.Time // is zero if the value is unknown.
	// VM replaces Value and At with those of this VM's metric of the same name.
	VM *hcp.Known
}

// UnhealthyResources is the Prometheus metric for the health of all kinds, and of VMs.
var UnhealthyResources = metric.Family{
	Name:   "hcp_unhealthy_resources",
	Kind:   metric.Gauge,
	Help:   "VMs and other resources whose health is not ok; only the first active node by name reports it",
	Labels: []string{"kind", "health", "reason"},
}
