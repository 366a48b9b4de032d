package e2e

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// A retry left the manifest of an interrupted delete in place. That named other snapshots, so the next restore of the
// store took the whole backup for a failed one. The simulated target cannot show this, because it reuses snapshot IDs.
func TestARetryReplacesAManifestWithoutDisksInRestic(t *testing.T) {
	l, folder := startScheduleLab(t), t.TempDir()
	done(t, l.node.Ops.Post("/v1/ops/providers", "", fields{"name": "nas", "driver": "backup-folder", "endpoint": folder}))
	done(t, l.node.Ops.Post("/v1/ops/flavors", "", fields{"name": "one", "vcpus": 1, "memory_mib": 256, "disk_gib": 1}))
	l.Made(t, "web", harness.With("flavor", "one"))
	ok(t, l.plane.Sims[0].Control.Fail(t.Context(), simapi.OpReadExport, "400", 1))
	failed := l.Ends(t, harness.Accepted(t, l.request("b", fields{"vm": "web"})).JobID, time.Minute)
	retry, restoreStore := "/jobs/"+string(failed.ID)+"/retry", l.saveStore()
	l.does(l.post(retry, nil))
	runRestic(t, l.backupUser, folder, "forget", "latest")

	restoreStore()
	l.does(l.post(retry, nil))
	want := l.backup("b")

	restoreStore()
	l.fails(l.Delete("/backups/b"), "database_restored")
	l.until("the backup of the second retry is verified", func() string {
		got := l.backup("b")
		return map[bool]string{false: got.TakenAt}[got.Usable && got.VerifiedAt != "" && got.TakenAt == want.TakenAt]
	})
}
