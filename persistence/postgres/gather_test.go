package postgres

import (
	"testing"

	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

func TestALoneClientWaitsOnlyAFewTimesAfterABurst(t *testing.T) {
	for burst, want := range map[int]int{1: 0, 3: 0, 5: 2, 1000: 5} {
		expected, waits := expectedCommits(0, burst), 0
		for range 100 {
			if expected = expectedCommits(expected, 1); sqlstore.GroupToAwait(expected, 0, maxGroup) > 0 {
				waits++
			}
		}
		if waits != want {
			t.Errorf("after %d concurrent commits, a lone client waits %d times, want %d", burst, waits, want)
		}
	}
}
