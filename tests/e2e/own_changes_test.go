package e2e

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// S11: after two resizes, the observation from before the first was reported as drift.
func TestConsecutiveResizesAreNoDrift(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{Env: map[string]string{"HCP_PROVIDER__INVENTORY_INTERVAL": "1h"}})
	w.P.Made(t, "web")
	harness.Eventually(t, time.Minute, "the VM is observed", func() string {
		if w.P.VM(t, "web").Observed == nil {
			return "no observation"
		}
		return ""
	})
	for _, gib := range []int{5, 6, 7} {
		resize := harness.Accepted(t, w.P.Post("/vms/web/resize", "", map[string]int{"disk_gib": gib}))
		w.P.Succeeds(t, resize.JobID, time.Minute)
		if drift := w.P.VM(t, "web").Drift; len(drift) > 0 {
			t.Errorf("after the resize to %d GiB: %+v", gib, drift)
		}
	}
}
