package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// A restored store deleted a late volume, although its owner may have written to it after the backup.
func TestARestoredStoreKeepsALateVolume(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	shell := newShell(t, w)
	w.P.Made(t, "web")
	ok(t, w.Sim.Hang(t.Context(), simapi.OpCreateVolume, 1))
	ok(t, w.Sim.Fail(t.Context(), simapi.OpCreateVolume, "400", 1))
	id := harness.Accepted(t, w.P.Post("/vms/web/volumes", "", fields{"name": "data", "size_gib": 1})).JobID
	awaitCall(t, w.Sim, simapi.OpCreateVolume)
	w.Kill()
	w.Restart()
	w.P.Ends(t, id, time.Minute)
	shell.backUpStore()
	shell.restoreStore()
	shell.leaveObserveMode()
	release(t, w, simapi.OpCreateVolume)

	harness.Eventually(t, 2*time.Minute, "the late volume is listed and kept", func() string {
		if web := w.P.VM(t, "web"); len(web.Volumes) != 1 || web.Activity != "" || web.LastJob.Kind == hcp.JobDeleteVolume {
			return fmt.Sprintf("%+v after %+v", web.Volumes, web.LastJob)
		}
		return ""
	})
	if stored := storedVolumes(t, w); stored != "1" {
		t.Errorf("the hypervisor has the volumes %q, want the late one", stored)
	}
}
