package vmmetrics

import (
	"io"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// ContentType is the media type of what WritePrometheus writes.
const ContentType = "text/plain; version=0.0.4; charset=utf-8"

// family is one metric. value returns nil for a VM that does not have it.
type family struct {
	name, help string
	typ        dto.MetricType
	value      func(*VM) *float64
}

// families has gauges for every driver, and counters for those whose hypervisor keeps totals.
func families() []family {
	gauge := func(name, help string, value func(*v1.VMSample) *float64) family {
		return family{name, help, dto.MetricType_GAUGE, func(vm *VM) *float64 {
			if vm.Current == nil {
				return nil
			}
			return value(vm.Current)
		}}
	}
	counter := func(name, help string, value func(namedCounters) *float64) family {
		return family{name, help, dto.MetricType_COUNTER, func(vm *VM) *float64 { return value(vm.counters) }}
	}
	return []family{
		{"hcp_vm_metrics_available", "Whether a VM that is running, or may be, has a current sample.", dto.MetricType_GAUGE, availability},
		{"hcp_vm_vcpus", "Configured vCPUs.", dto.MetricType_GAUGE, func(vm *VM) *float64 { return new(float64(vm.VCPUs)) }},
		{"hcp_vm_memory_size_bytes", "Configured memory.", dto.MetricType_GAUGE,
			func(vm *VM) *float64 { return new(float64(vm.MemoryMiB) * (1 << 20)) }},
		gauge("hcp_vm_cpu_utilization_ratio", "CPU usage, where 1 means that all vCPUs are busy.", cpuRatio),
		gauge("hcp_vm_memory_used_bytes", "Memory in use, as the hypervisor reports it.",
			func(s *v1.VMSample) *float64 { return s.MemoryBytes }),
		gauge("hcp_vm_disk_read_bytes_per_second", "Rate of reads from all disks.",
			func(s *v1.VMSample) *float64 { return s.DiskReadBytesPerSecond }),
		gauge("hcp_vm_disk_written_bytes_per_second", "Rate of writes to all disks.",
			func(s *v1.VMSample) *float64 { return s.DiskWrittenBytesPerSecond }),
		gauge("hcp_vm_network_received_bytes_per_second", "Rate of incoming traffic on all NICs.",
			func(s *v1.VMSample) *float64 { return s.NetworkReceivedBytesPerSecond }),
		gauge("hcp_vm_network_sent_bytes_per_second", "Rate of outgoing traffic on all NICs.",
			func(s *v1.VMSample) *float64 { return s.NetworkSentBytesPerSecond }),
		counter("hcp_vm_cpu_seconds_total", "CPU time, summed over the vCPUs.", func(c namedCounters) *float64 { return c.CPUSeconds }),
		counter("hcp_vm_disk_read_bytes_total", "Bytes read from all disks.", func(c namedCounters) *float64 { return c.DiskReadBytes }),
		counter("hcp_vm_disk_written_bytes_total", "Bytes written to all disks.", func(c namedCounters) *float64 { return c.DiskWrittenBytes }),
		counter("hcp_vm_network_received_bytes_total", "Bytes received on all NICs.", func(c namedCounters) *float64 { return c.NetworkReceivedBytes }),
		counter("hcp_vm_network_sent_bytes_total", "Bytes sent on all NICs.", func(c namedCounters) *float64 { return c.NetworkSentBytes }),
	}
}

func availability(vm *VM) *float64 {
	switch vm.Status {
	case v1.MetricsNotRunning:
		return nil
	case v1.MetricsCurrent:
		return new(1.0)
	}
	return new(0.0)
}

func cpuRatio(s *v1.VMSample) *float64 {
	if s.CPUPercent == nil {
		return nil
	}
	return new(*s.CPUPercent / 100)
}

// WritePrometheus writes the VMs in the Prometheus text format. Counters carry the time of their sample, so that rate()
// is right at any scrape interval. Gauges do not, so that Prometheus marks them stale as soon as they disappear.
func WritePrometheus(w io.Writer, vms []*VM) error {
	labels := make([][]*dto.LabelPair, len(vms))
	for i, vm := range vms {
		labels[i] = []*dto.LabelPair{{Name: new("vm_id"), Value: new(string(vm.ID))},
			{Name: new("vm_name"), Value: &vm.Name}, {Name: new("zone"), Value: &vm.Zone}}
	}
	for _, f := range families() {
		out := &dto.MetricFamily{Name: &f.name, Help: &f.help, Type: &f.typ}
		for i, vm := range vms {
			switch value := f.value(vm); {
			case value == nil:
			case f.typ == dto.MetricType_COUNTER:
				out.Metric = append(out.Metric, &dto.Metric{Label: labels[i], Counter: &dto.Counter{Value: value},
					TimestampMs: new(vm.Current.Time.UnixMilli())})
			default:
				out.Metric = append(out.Metric, &dto.Metric{Label: labels[i], Gauge: &dto.Gauge{Value: value}})
			}
		}
		if len(out.Metric) == 0 {
			continue
		}
		if _, err := expfmt.MetricFamilyToText(w, out); err != nil {
			return err
		}
	}
	return nil
}
