package load

import (
	"fmt"
	"strings"
	"testing"
)

const regionZones = 6

// capacityModel extrapolates measured costs to a region.
type capacityModel struct {
	nodeCPU, databaseCPU, roundTrips float64 // These are per create, with CPU time in milliseconds.
	quota, publisher, sealer         float64 // These are the serial limits in creates per second.
}

func (m capacityModel) table() string {
	var b strings.Builder
	b.WriteString("| Creates/s per zone | Creates/s in the region | `hcpd` cores | PostgreSQL cores | Round trips/s " +
		"| Quota rows | Event publisher | Audit sealer |\n|---|---|---|---|---|---|---|---|\n")
	for _, perZone := range []float64{1, 10, 50, 100} {
		rate := perZone * regionZones
		fmt.Fprintf(&b, "| %.0f | %.0f | %.2f | %.2f | %.0f | %.1f%% | %.1f%% | %.1f%% |\n", perZone, rate, rate*m.nodeCPU/1000,
			rate*m.databaseCPU/1000, rate*m.roundTrips, 100*rate/m.quota, 100*rate/m.publisher, 100*rate/m.sealer)
	}
	return b.String()
}

func TestTheCapacityModelCoversSixZones(t *testing.T) {
	table := capacityModel{nodeCPU: 4, databaseCPU: 2, roundTrips: 5, quota: 600, publisher: 1200, sealer: 6000}.table()
	if want := "| 50 | 300 | 1.20 | 0.60 | 1500 | 50.0% | 25.0% | 5.0% |\n"; !strings.Contains(table, want) {
		t.Errorf("the table lacks %q:\n%s", want, table)
	}
}
