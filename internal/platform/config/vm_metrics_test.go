package config

import (
	"strings"
	"testing"
	"time"
)

func TestVMMetricsIntervalDefaultsByMode(t *testing.T) {
	for args, want := range map[string]time.Duration{"": 30 * time.Second, "--dev": 5 * time.Second, "--dev --vm-metrics.interval 30s": 30 * time.Second} {
		c, err := Load(Default(t.TempDir()), strings.Fields(args), nil, func(string) {})
		if err != nil || c.VMMetrics.Interval != want {
			t.Errorf("%q: got %s, %v; want %s", args, c.VMMetrics.Interval, err, want)
		}
	}
}
