package config

import "time"

// VMMetrics configures the collection of the VMs' CPU, memory, disk and network usage.
type VMMetrics struct {
	Disabled   bool
	Interval   time.Duration
	MaxSamples int
}

func defaultVMMetrics(isDev bool) VMMetrics {
	m := VMMetrics{Interval: 30 * time.Second, MaxSamples: 3_000_000}
	if isDev {
		m.Interval = 5 * time.Second
	}
	return m
}

func vmMetricsSettings() []Setting {
	return []Setting{
		period("vm_metrics.interval", "interval between collections of a cluster's VM metrics; the default is 5s with --dev",
			func(c *Config) *time.Duration { return &c.VMMetrics.Interval }),
		count("vm_metrics.max_samples", "samples of VM metrics that this node keeps; each VM gets an equal share, from 1 to 30",
			func(c *Config) *int { return &c.VMMetrics.MaxSamples }),
		onOff("vm_metrics.disabled", "do not collect VM metrics from this node's clusters; their network traffic is then not metered",
			func(c *Config) *bool { return &c.VMMetrics.Disabled }),
	}
}
