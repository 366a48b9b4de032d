package services_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
)

func TestTheMetricsOfADatabaseAreThoseOfItsMembers(t *testing.T) {
	t.Parallel()
	w := newDatabaseWorld(t)
	const nextHeartbeat = 20 * time.Second
	for _, a := range w.agents {
		a.Report.Metrics = map[string]map[string]int64{
			"m1": {"connections": 30, "usable_connections": 200},
			"m2": {"connections": 0, "usable_connections": 200, contract.MetricLagBytes: 4096},
		}[a.Member]
		w.must(w.report(a, -nextHeartbeat))
	}
	sampled := func(after time.Duration) map[string]string {
		all := map[string]string{}
		for _, m := range w.kind.Metrics {
			samples, err := m.Sample(t.Context(), w.owner().Meta, kind.Sight{Store: w.Store, Now: clock.Real().Now().Add(after)})
			if errors.Is(err, kind.ErrNoSuchMetric) != (m.Name == contract.MetricLagSeconds) {
				t.Errorf("%s: %v", m.Name, err)
			}
			for _, s := range samples {
				switch {
				case s.VM != nil:
					all[m.Name] += " vm"
				case s.At.IsZero():
					all[m.Name] += " -"
				default:
					all[m.Name] += fmt.Sprint(" ", s.Value)
				}
			}
		}
		return all
	}
	current, silent := sampled(nextHeartbeat), sampled(time.Hour)
	wanted := map[string]string{"connections": " 30 0 -", "connections_percent": " 15 0 -", contract.MetricLagBytes: " 0 4096 -"}
	for name, want := range wanted {
		if current[name] != want || silent[name] != " - - -" {
			t.Errorf("%s is%s, want%s; of silent members it is%s", name, current[name], want, silent[name])
		}
	}
	if got := current["cpu_percent"]; got != " vm vm vm" {
		t.Errorf("cpu_percent is%s", got)
	}
}
