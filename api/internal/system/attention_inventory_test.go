package system

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// OB4: the system status did not name a cluster whose inventory scans all failed.
func TestOnlyALastingInventoryFailureIsReported(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for since, want := range map[time.Time]int{{}: 0, now.Add(-time.Minute): 0, now.Add(-time.Hour): 1} {
		if got := staleInventory(hcp.Cluster{Name: "lab", StaleSince: since}, now); len(got) != want {
			t.Errorf("stale since %v: got %+v, want %d warnings", since, got, want)
		}
	}
}
