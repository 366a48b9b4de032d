package backups

import (
	"context"

	"github.com/lotuscloud/hcp/internal/platform/metric"
)

var unprotectedVMs = metric.Family{
	Name:   "hcp_vms_without_recent_backup",
	Kind:   metric.Gauge,
	Help:   "VMs without a recent good backup; 0 without a backup target",
	Labels: []string{"scheduled"},
}

// Metrics returns the metrics of the service.
func Metrics() []metric.Family { return []metric.Family{unprotectedVMs} }

// Measure reads the gauges of Metrics.
func (s Service) Measure(ctx context.Context) ([]metric.Sample, error) {
	vms, err := s.Unprotected(ctx, 0)
	bySchedule := map[bool]float64{}
	for _, vm := range vms {
		bySchedule[vm.Schedule != ""]++
	}
	return []metric.Sample{
		{Family: unprotectedVMs, Value: bySchedule[false], Labels: []string{"false"}},
		{Family: unprotectedVMs, Value: bySchedule[true], Labels: []string{"true"}},
	}, err
}
